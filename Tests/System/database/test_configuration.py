"""Parameters that Postgres refuses or that slow it down, and its certificate."""

import time

import lab
import pytest
import servers
from certificates import check_own_certificate
from checks import check
from drill import case, check_seconds
from timing import within


def check_refused(drill, name, value):
    message = drill.deploy(exit_code=1, work_mem="9MB", **{name: value})
    check(name in message, f"deploy fails and names {name}: {message.strip()}")


def wait_for_work_mem(value):
    within(10, f"work_mem is {value}", lambda: all(servers.setting(zone, "work_mem") == value for zone in "ab"))


@pytest.mark.full
@case(parameters={"work_mem": "8MB"}, shared=True)
def test_unknown_parameter(drill):
    """An unknown parameter or an invalid value is refused, and a failover still works."""
    check_refused(drill, "maintenance_work_mem", "plenty")
    check_refused(drill, "wal_keep_segments", "8")
    drill.check_undisturbed()
    drill.check_failover(lab.cut("a"), 3)
    drill.recover()
    wait_for_work_mem("8MB")
    drill.deploy(work_mem="10MB")
    wait_for_work_mem("10MB")


@pytest.mark.full
@case(parameters={"work_mem": "8MB"})
def test_fails_at_start(drill):
    """A value that fails only at start is refused, and both servers still start."""
    check_refused(drill, "shared_preload_libraries", "missing")
    drill.check_undisturbed()
    for zone in "ba":
        drill.crash(zone)
    drill.recover()
    wait_for_work_mem("8MB")
    check(all(servers.setting(zone, "shared_preload_libraries") == "" for zone in "ab"), "no library is preloaded")


@pytest.mark.full
@case(parameters={"archive_mode": "on", "archive_command": "true"})
def test_hanging_archive(drill):
    """A hanging archive_command does not hold up a switchover."""
    drill.deploy(archive_command="sleep 600")
    within(10, "a has the command", lambda: servers.setting("a", "archive_command") == "sleep 600")
    servers.query("a", "SELECT pg_switch_wal()")
    within(10, "archive_command hangs", lambda: servers.processes("a", "--full", "^sleep 600$"))
    began = time.monotonic()
    check_seconds(drill.switch_over(), 2, "writes go on")
    # The archiver gets 10 s before the old primary is stopped by force.
    check_seconds(time.monotonic() - began, 20, "a is the secondary")
    drill.check_copies()


@case(shared=True)
def test_own_certificate():
    """The postgres user does not hold the manager's key."""
    check_own_certificate()
