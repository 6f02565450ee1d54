"""Containers and Postgres outlive their managers."""

import subprocess
import time

import lab
import pytest
import servers
from drill import check_seconds
from sessions import connect_from, owner_parameters
from shop_cluster import fetch
from three_zones import ThreeZones, all_managers, desired, running, spread, whole
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())


def entries():
    with connect_from("c", owner_parameters("a") | {"target_session_attrs": "read-write"}) as session:
        return session.query("SELECT * FROM entries ORDER BY id")


def test_all_managers_killed():
    """Killing all three at once and starting them again changes nothing."""
    spread(4)
    before, tasks, postmasters, rows = whole(), running("shop_web"), servers.postmasters(), entries()
    all_managers("kill")
    assert running("shop_web") == tasks
    assert entries() == rows
    all_managers("start")

    after = whole()
    assert after["appliedIndex"] >= before["appliedIndex"]
    assert desired(after) == desired(before)
    assert after["databases"][0]["primary"] == before["databases"][0]["primary"]
    for old, new in zip(before["caches"], after["caches"], strict=True):
        assert old["position"] <= new["position"]
    assert running("shop_web") == tasks
    assert servers.postmasters() == postmasters
    assert entries() == rows


@pytest.mark.full
def test_sigterm():
    """tercetd ends with 0 within seconds."""
    spread()
    tasks, postmasters = running("shop_web"), servers.postmasters()
    lab.run("stop", "a")
    # Started here for its exit code. After a failure it ends with the lab.
    command = [lab.SCRIPT, "exec", "a", "tercetd", "--configuration", lab.DIRECTORY / "cluster/a/tercetd.yaml"]
    daemon = subprocess.Popen(command, stdin=subprocess.DEVNULL)
    # The cluster still counts as whole for a moment after a manager has stopped.
    within(60, "the new manager answers", lambda: fetch("a", 7480, "/metrics"))
    whole()

    began = time.monotonic()
    lab.run("stop", "a")
    check_seconds(time.monotonic() - began, 10, "it ends")
    assert daemon.wait(10) == 0
    assert running("shop_web") == tasks
    assert servers.postmasters() == postmasters
    lab.run("start", "a")
