"""What a prediction may not say."""

from __future__ import annotations

import pytest
from scenario.formula.predictions import MORE, Prediction
from scenario.functions.function_call import STATES
from scenario.functions.function_table import BY_THE_FORMULA, CALLS


def test_what_no_sls_applies_is_added() -> None:
    own = {call.function for call in CALLS if call.kind == STATES} - set(BY_THE_FORMULA)
    # `halvm.grown` is in hadb.cluster.grow.
    assert own == {f"{one['state']}.{one['fun']}" for one in MORE} | {"halvm.grown"}


@pytest.mark.parametrize(("state", "wrong"), [
    ({"result": None, "changes": {"a": 1}, "comment": "would"}, 0),
    ({"result": False, "changes": {}, "comment": "refused"}, 0),
    ({"result": True, "changes": {"a": 1}, "comment": "done"}, 1),
    ({"result": False, "changes": {}, "comment": "State 'a.d' was not found in SLS 'x'\nReason: 'a.d' is not available.\n"}, 1),
    ({"result": False, "changes": {}, "comment": "An exception occurred in this state: Traceback ..."}, 1),
])  # fmt: skip
def test_a_prediction_neither_crashes_nor_claims_a_change(state: dict, wrong: int) -> None:
    prediction = Prediction.__new__(Prediction)
    prediction.nodes = {"db1": {"a_|-b_|-c_|-d": state}}
    assert len(prediction.wrong()) == wrong


def test_an_error_instead_of_states_is_told() -> None:
    prediction = Prediction.__new__(Prediction)
    prediction.nodes = {"db1": ["Rendering SLS failed"]}
    with pytest.raises(AssertionError, match="Rendering SLS failed"):
        prediction.wrong()
