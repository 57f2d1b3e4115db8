"""make cloud: a control plane beside the running lab, until Ctrl-C."""

import contextlib
import functools
import signal
import sys

from hadblab.errors import LabError
from scenario.cloud import plane
from scenario.lab import CHECKOUT, Lab

BOOT = "openstack server create --flavor tiny --image blank --no-network --wait first"
_READY = f"""
The cloud is up, with its logs in build/cloud. In another terminal, as root:
  export PATH={CHECKOUT}/build/cloud/bin:$PATH
  {BOOT}
  openstack server list
Then boot another one during `test/lab/lab salt-run hadb.switchover`, or after `test/lab/lab power db1 off`.
Ctrl-C ends the cloud, and leaves the lab running."""


def main() -> None:
    lab, say = Lab(), functools.partial(print, flush=True)
    if not any(map(lab.view, lab.nodes)):
        sys.exit(f"no cluster runs in the lab {lab.run.name}; `make demo` builds one")
    try:
        with contextlib.suppress(KeyboardInterrupt), plane.running(lab, CHECKOUT / "build/cloud", say):
            say(_READY)
            signal.pause()
    except (LabError, AssertionError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
