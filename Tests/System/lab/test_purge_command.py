"""`tercet purge`, also while a cache is away."""

import json

import cluster
import lab
import pytest
from drill import frozen
from shop_caches import HOST, cache, cache_new_page, kill, lookup, lookups, varnish_processes
from three_zones import ThreeZones, are_current, bash, whole
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())


def purge(path, *options):
    return cluster.tercet("purge", *options, f"http://{HOST}{path}")


def cut_and_purge(path):
    """Returns the purge's index in the log."""
    lab.cut("b")
    answer = {}

    def is_accepted():
        answer.update(json.loads(purge(path, "--no-wait", "--json").stdout))
        return True

    within(15, "the cluster purges without zone b", is_accepted)
    return answer["index"]


def test_purge():
    """The next request is a miss in both zones."""
    path = cache_new_page()
    purge(path)
    assert lookups(path) == ["MISS", "MISS"]
    cache(path)


@pytest.mark.full
def test_frozen_cache():
    """The command names the cache that is behind, which does not serve the old page afterwards."""
    path = cache_new_page()
    with frozen(*varnish_processes("b")):
        assert "cache b" in purge(path).stderr
        assert lookup("a", path) == "MISS"
    within(20, "both caches are current", lambda: are_current(lab.status()["caches"], 2))
    assert lookup("b", path) == "MISS"


@pytest.mark.full
def test_killed_cache():
    """The new process is purged as the old one was."""
    path = cache_new_page()
    kill(varnish_processes("b"))
    assert "cache b" in purge(path).stderr
    lab.run("start", "b")
    whole()
    assert lookup("b", path) == "MISS"
    cache(path)
    purge(path)
    assert lookup("b", path) == "MISS"


def test_cut_cache():
    """It catches up when it is back."""
    path = cache_new_page()
    index = cut_and_purge(path)
    lab.run("heal")
    whole()
    # Zone b itself may have answered, before it had heard of the purge.
    within(15, "the caches have the purge", lambda: all(each["position"] >= index for each in lab.status()["caches"]))
    assert lookup("b", path) == "MISS"


@pytest.mark.full
def test_order_after_cut():
    """A cache catches up in the order of the log."""
    count = 2500
    cut_and_purge("/order")
    pipeline = rf"""
        exec 3<>/dev/tcp/{lab.address("a")}/7480
        for page in $(seq 0 {count - 1}); do printf "PURGE /order/$page HTTP/1.1\r\nHost: one\r\n\r\n"; done >&3 &
        grep -a --line-buffered -m {count} -c 'HTTP/1.1 200' <&3
    """
    assert int(bash("a", pipeline)) == count
    lab.run("heal")
    whole()
    # Those that were not answered at once are purged again, and count where they came first.
    assert list(dict.fromkeys(logged_purges("b"))) == [f"/order/{page}" for page in range(count)]


def logged_purges(zone):
    """From Varnish's own log, without the second passes, which come when no fetch is under way."""
    query = 'ReqStart[3] eq "tercet" and ReqURL ~ "^/order/" and not ReqHeader:X-Tercet-Settle'
    log = bash(zone, f"varnishlog -d -g vxid -n {lab.DIRECTORY}/{zone}/varnish/work -q '{query}' -i ReqURL,Timestamp")
    # One request purges several URLs by restarts. Each pass purges the last URL that it logs.
    url = None
    for line in log.splitlines():
        match line.split()[1:3]:
            case ["ReqURL", logged]:
                url = logged
            case ["Timestamp", "Resp:" | "Restart:"]:
                yield url
