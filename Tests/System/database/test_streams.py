"""Streams, TLS and unused ports in switchovers and updates."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager

import cluster
import lab
import pytest
from checks import check
from ledger import APP, NODES, TLS, Client, Ledger, connect, count_sessions, database, request, service
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(Ledger())]

SINGLE = 8083


@contextmanager
def visitors(port, path):
    started = [Client(zone, port, path) for zone in NODES]
    try:
        within(20, "each visitor has made requests", lambda: all(len(each.seconds) > 2 for each in started))
        yield started
    finally:
        for each in started:
            each.stops.set()
        for each in started:
            each.join()


@contextmanager
def streams(port):
    """An event stream and an undeclared stream through each node."""
    with ExitStack() as stack:
        for zone in NODES:
            for media_type in "text/event-stream", "text/plain":
                connection = stack.enter_context(closing(connect(zone, port)))
                connection.request("GET", f"/stream/{media_type}")
                check(connection.getresponse().read(5) == b"data:", f"{media_type} streams through {zone}")
        yield


def promote():
    result = cluster.tercet("promote", "ledger")
    return result.stdout + result.stderr


def check_served(clients):
    errors = [error for each in clients for error in each.errors]
    check(not errors, f"none of {sum(len(each.seconds) for each in clients)} requests failed {errors[:10]}")


def test_switchover_with_streams(running_lab):
    """Streams and a long poll are not waited for. A slow read, which looks like one, is repeated."""
    primary = database()["primary"]
    with ThreadPoolExecutor() as pool, visitors(APP, "/ok") as clients, streams(APP):
        request(primary, APP, "/read/0")
        poll = pool.submit(request, primary, APP, "/poll/20")
        read = pool.submit(request, primary, APP, "/read/10")
        within(10, "the slow read runs", lambda: count_sessions(primary) > 0)
        output = promote()
        check(not poll.done(), "the long poll outlasts the switchover")
        check(poll.result() == read.result() == 200, "the long poll and the slow read succeed")
    check("holding requests to ledger/app" in output and "stopped waiting" not in output, f"no limit:\n{output}")
    check_served(clients)
    longest = max(max(each.seconds) for each in clients)
    check(longest < 9, f"other visitors waited for {longest:.1f} s")


def test_switchover_with_tls(running_lab):
    """New connections are held. An open one cannot be, and the command says so."""
    with visitors(TLS, "/read/0.1") as clients, closing(connect("a", TLS)) as idle:
        idle.connect()
        output = promote()
    check_served(clients)
    check("not held: open TCP connections or direct traffic to ledger/app" in output, f"it is named:\n{output}")


@pytest.fixture
def deploy(running_lab):
    """Deploys a version of a service with one replica."""

    def run(version, *more_ports):
        web = service(SINGLE, *more_ports) | {
            "environment": {"VERSION": version},
            "stop_grace_period": "90s",
            "deploy": {"update_config": {"monitor": "1s"}},
        }
        file = lab.DIRECTORY / "single.yml"
        file.write_text(json.dumps({"services": {"web": web}}))
        result = cluster.tercet("deploy", "--stack", "single", str(file))
        return result.stdout + result.stderr

    yield run
    cluster.tercet("remove", "single", "--yes", "--detach")


def test_update_with_streams(deploy):
    """The only replica is replaced as soon as its write has finished, although it would wait for its streams."""
    deploy("1")
    with ThreadPoolExecutor() as pool, streams(SINGLE), closing(connect("b", SINGLE)) as write:
        pool.submit(request, "a", SINGLE, "/poll/60")
        write.request("POST", "/poll/10")
        check(request("b", SINGLE, "/ok") == 200, "a later request on the write's path has reached the task")
        began = time.monotonic()
        deploy("2")
        seconds = time.monotonic() - began
        status = write.getresponse().status
        check(status == 200, f"the long write has succeeded, with status {status}")
    check(seconds < 30 and request("a", SINGLE, "/ok") == 200, f"the new task serves after {seconds:.1f} s")


def test_unused_port(deploy):
    """A deploy and an update converge, and the port is a problem until it is removed."""
    message = "nothing listens on port 9000 (published as 9001)"
    for version in "1", "2":
        output = deploy(version, "9001:9000")
        check(message in output and request("a", SINGLE, "/ok") == 200, f"version {version} serves:\n{output}")
    problems = [each for each in lab.status()["problemDetails"] if each.get("subject") == "single/web"]
    check([each["code"] for each in problems] == ["port_closed"] and message in problems[0]["message"], f"{problems}")
    deploy("2")
    check(not any(message in each for each in lab.status()["problems"]), "the problem has ended")
