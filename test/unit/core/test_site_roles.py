"""The rules by which two sites change their roles, under any order of steps, crashes and a link that comes and goes."""

from dataclasses import dataclass, field

from hypothesis import given, settings
from hypothesis import strategies as st

from hadb_core.database import db_roles
from hadb_core.database.db_roles import Role, Seen, Term


@dataclass
class Site:
    """``log`` has the terms' rows and the clients' commits; a server that has crashed starts as its role says."""

    id: int
    role: Role
    is_open: bool
    log: list = field(default_factory=lambda: [Term(1, 7)])
    is_asked: bool = False

    @property
    def term(self):
        return max(one for one in self.log if isinstance(one, Term))

    def decide(self, other):
        seen = Seen(self.term, other and other.term, self.is_asked * (16 - self.id))
        if due := db_roles.due(self.role, seen, self.id):
            self.role, self.is_asked = due[1], False

    def conform(self):
        self.is_open &= self.role.is_writer
        if db_roles.owes_row(self.role, self.term):
            self.log.append(self.role.term)
        self.is_open = self.role.is_writer


STEPS = ("decide", "decide alone", "conform", "crash", "ask", "replicate", "write")


@settings(derandomize=True, max_examples=500, deadline=None)
@given(st.lists(st.tuples(st.sampled_from(STEPS), st.booleans()), min_size=40, max_size=150))
def test_without_force_never_two_sites_write_and_the_writer_has_every_commit(steps):
    pair = Site(7, Role(Term(1, 7), True, True), True), Site(9, Role(Term(1, 7), False), False)
    commits = []
    for number, (step, which) in enumerate(steps):
        site, other = pair[which], pair[not which]
        if step.startswith("decide"):
            site.decide(other if step == "decide" else None)
        elif step == "conform":
            site.conform()
        elif step == "crash":
            site.is_open = site.role.is_writer
        elif step == "ask":
            site.is_asked |= site.is_open
        elif step == "replicate" and not site.role.is_writer and not site.is_open:
            site.log += other.log[len(site.log) :][:1]
        elif step == "write" and site.is_open:
            commits.append(number)
            site.log.append(number)
        assert not all(one.is_open for one in pair)
        assert all(set(commits) <= set(one.log) for one in pair if one.is_open)


def test_a_standby_does_not_take_over_by_a_row_that_a_later_promotion_has_overtaken():
    standby, handed = Role(Term(1, 7), False), Term(2, 9)
    assert db_roles.due(standby, Seen(handed, None), 9) is None
    assert db_roles.due(standby, Seen(handed, Term(3, 7)), 9)[1] == Role(Term(3, 7), False)
    assert db_roles.due(standby, Seen(handed, handed), 9)[1].is_writer


def test_of_two_writers_with_one_number_neither_gives_way():
    assert db_roles.due(Role(Term(1, 7), True, True), Seen(Term(1, 7), Term(1, 9)), 7) is None
