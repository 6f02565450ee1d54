"""Planned switchovers and restarts under an application that repeats nothing."""

import http.client
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import cluster
import lab
import pytest
import servers
from checks import check, say
from ledger import APP, FRONT, NODES, Client, Ledger, count_sessions, database, request, wait_until_settled
from timing import within


@contextmanager
def clients():
    paths = [(APP, "/read/0.1"), (APP, "/write"), (APP, "/nested"), (FRONT, "/forward"), (FRONT, "/ok")]
    started = [Client(zone, port, path) for zone in NODES for port, path in paths]
    try:
        within(20, "each client has made requests", lambda: all(len(each.seconds) > 2 for each in started))
        yield started
    finally:
        for each in started:
            each.stops.set()
        for each in started:
            each.join()


def count_entries():
    connection = http.client.HTTPConnection(lab.address("a"), APP, timeout=40)
    connection.request("GET", "/read/0")
    return int(connection.getresponse().read())


# For ten minutes after another test has used `db-replica`, the secondary's restart would hold requests too.
@pytest.mark.full
@pytest.mark.lab(Ledger(), first=True)
def test_no_request_fails(running_lab):
    """Through switchovers, a restart and a drain. The other service is not held."""
    entries, rounds, output = count_entries(), [], ""
    earlier = len(waits())
    with clients() as running:
        for command in "promote ledger", "promote ledger", "db restart ledger", "promote ledger", "drain":
            primary = database()["primary"]
            marks = [len(each.seconds) for each in running]
            result = cluster.tercet(*command.split(), *([primary] if command == "drain" else []))
            output += result.stdout + result.stderr
            if command == "drain":
                cluster.tercet("activate", primary)
            wait_until_settled()
            longest = {each.name: max(each.seconds[mark:]) for each, mark in zip(running, marks, strict=True)}
            other = max(seconds for name, seconds in longest.items() if name.startswith("/ok"))
            rounds.append((max(longest.values()), other))
            failed = sum(len(each.errors) for each in running)
            say(f"{command}: longest request {rounds[-1][0]:.2f} s, other service {other:.2f} s, {failed} failed")
    errors = [error for each in running for error in each.errors]
    check(not errors, f"none of {sum(len(each.seconds) for each in running)} requests failed {errors[:10]}")
    writes = sum(len(each.seconds) for each in running if each.path == "/write")
    check(count_entries() == entries + writes, f"each of {writes} writes is stored once, with its whole body")
    check(any(other < held / 2 for held, other in rounds), "the other service did not wait")
    check("holding requests to ledger/app" in output and "ledger/front" not in holds(output), "only app was held")
    say("running requests finished within (ms): " + ", ".join(waits()))
    check(len(waits()) == earlier + 5, "each stop is logged, and none ran into the limit")


def waits():
    """The milliseconds for which each stop on this lab has waited, if it did not reach the limit."""
    logs = "".join(servers.manager_log(zone) for zone in lab.DATA_ZONES)
    return re.findall(r"requests to ledger/app are held .*finished within (\d+) ms", logs)


def holds(output):
    return "".join(line for line in output.splitlines() if "holding requests" in line)


@contextmanager
def long_hold(*command):
    """Yields once a write that outlasts the limit keeps the command's stop waiting."""
    with ThreadPoolExecutor() as pool:
        zone = database()["primary"]
        before = count_sessions(zone)
        slow = pool.submit(request, zone, APP, "/read/20", "POST")
        within(10, "the slow request runs", lambda: count_sessions(zone) > before)
        result = pool.submit(cluster.tercet, *command, exit_codes=(0, 1))
        within(10, "requests are held", lambda: "holding requests" in database()["summary"])
        yield slow, result


@pytest.mark.full
@pytest.mark.lab(Ledger())
def test_limit(running_lab):
    """A write that does not finish delays a switchover by 10 s, and the operator is told."""
    primary = database()["primary"]
    with long_hold("promote", "ledger") as (slow, promotion):
        check(cluster.ask(primary, "/primary")[0] == 200 and database()["writable"], "the old primary still serves")
        check(request("a", FRONT, "/ok") == 200 and not promotion.done(), "the other service answers meanwhile")
        check(request("a", APP, "/read/0") == 200, "a held request succeeds")
        output = promotion.result().stdout + promotion.result().stderr
        check(promotion.result().returncode == 0 and "1 still ran on" in output, f"promote warns:\n{output}")
        check(slow.result() == 500, "the slow request has lost its transaction")
    check(any("stopped waiting" in problem for problem in lab.status()["problems"]), "the status has the warning")


@pytest.mark.full
@pytest.mark.lab(Ledger(), reusable=False)
def test_manager_killed(running_lab):
    """The secondary's manager dies during a hold: its HAProxy ends the hold, and the primary stays."""
    state = database()
    manager = servers.manager(state["secondary"])
    with long_hold("promote", "ledger") as (slow, _):
        servers.send(signal.SIGKILL, manager)
        began = time.monotonic()
        status = request(state["secondary"], APP, "/read/0")
        seconds = time.monotonic() - began
        check(status == 200 and 1 < seconds < 6, f"a request was held until the hold expired ({seconds:.2f} s)")
        check(slow.result() == 200, "the running request has succeeded")
    check(database()["primary"] == state["primary"], "the switchover was abandoned")
