# mypy: ignore-errors
"""Faults of deploy/lab that last for a block, and the record of containers that should outlast them."""

from contextlib import contextmanager

import lab
from checks import Failure


@contextmanager
def during(fault, repair):
    """Both are arguments of deploy/lab, such as 'cut a' and 'heal'."""
    lab.run(*fault.split())
    try:
        yield
    finally:
        lab.run(*repair.split())


def running_containers():
    """Each with its start time, which a restart changes."""
    found = set()
    for zone in lab.DATA_ZONES:
        if ids := lab.docker(zone, "ps", "--quiet").split():
            # Exit code 1: a container has just been removed.
            inspect = ["docker", "inspect", "--format", f"{zone}{{{{.Name}}}} {{{{.State.StartedAt}}}}", *ids]
            found |= set(filter(None, lab.run("exec", zone, *inspect, exit_codes=(0, 1)).splitlines()))
    return found


def check_still_running(containers):
    if stopped := containers - running_containers():
        raise Failure(f"these containers were stopped: {sorted(stopped)}")
