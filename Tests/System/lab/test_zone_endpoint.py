"""Purges and the caches' health check at the zone endpoint."""

import json
from contextlib import contextmanager

import lab
import pytest
from shop_caches import HOST, cache_new_page, curl, endpoint, lookup, lookups
from shop_cluster import firewall, new_path
from three_zones import ThreeZones, bash
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())

BALANCER = f"""
defaults
  mode http
  timeout connect 2s
  timeout client 5s
  timeout server 5s
listen pages
  bind 127.0.0.1:6990
  balance roundrobin
  option httpchk GET /cache
  http-response set-header X-Zone %s
  server a {lab.address("a")}:6081 check port 7480 inter 200ms
  server b {lab.address("b")}:6081 check port 7480 inter 200ms
"""


@pytest.mark.parametrize(
    "origin, prefix",
    [
        pytest.param("a", "", id="plain"),
        pytest.param("c", f"/VirtualHostBase/http/{HOST}:80/shop/VirtualHostRoot", id="zope", marks=pytest.mark.full),
    ],
)
def test_purge_request(origin, prefix):
    """PURGE at one endpoint makes the page a miss in both zones."""
    path = cache_new_page()
    assert curl(origin, "--request", "PURGE", f"{endpoint('a')}{prefix}{path}") == "200"
    for zone in lab.DATA_ZONES:
        within(10, f"zone {zone} has purged the page", lambda zone=zone: lookup(zone, path) == "MISS")


def test_other_network():
    """A client from a network that may not purge is refused, with one URL or a batch."""
    path = cache_new_page()
    # An address of zone c that no list of networks has (RFC 5737).
    outsider = "192.0.2.7"

    def route(verb):
        bash("c", f"ip address {verb} {outsider}/32 dev lo")
        for zone in lab.DATA_ZONES:
            bash(zone, f"ip route {verb} {outsider} via {lab.address('c')}")

    route("add")
    batch = json.dumps({"urls": [f"http://{HOST}{path}"], "bans": ["obj.status == 200"]})
    for zone in "abc":
        assert curl("c", "--interface", outsider, "--request", "PURGE", f"{endpoint(zone)}{path}") == "403"
        assert curl("c", "--interface", outsider, "--data", batch, f"{endpoint(zone)}/v1/purge") == "403"
    assert lookups(path) == ["HIT", "HIT"]
    route("delete")


@contextmanager
def balancer():
    file = new_path("balancer")
    file.write_text(BALANCER)
    bash("c", f"haproxy -D -f {file} -p {file}.pid")
    yield
    bash("c", f"kill $(cat {file}.pid)")


@pytest.mark.full
def test_stale_cache_is_left_out():
    """A load balancer that asks /cache leaves out a Varnish that serves but cannot be purged, until it is purged."""
    path, answers = cache_new_page(), []

    def zones():
        """Those that answer ten visitors."""
        url = f"http://127.0.0.1:6990{path}"
        answers[:] = [curl("c", url, show="%header{x-zone} %header{x-cache}") for _ in range(10)]
        return {each[:1] for each in answers}

    with balancer():
        within(10, "visitors are sent to both zones", lambda: zones() == {"a", "b"})
        with firewall("b", "input priority 0", "tcp dport 6083 drop"):
            lab.tercet("purge", "--no-wait", f"http://{HOST}{path}")
            # The lab tolerates ten seconds.
            within(25, "visitors are sent to zone a alone", lambda: zones() == {"a"})
            assert lookup("b", path) == "HIT"
        within(25, "visitors are sent to zone b again", lambda: "b" in zones())
        assert next(each for each in answers if each.startswith("b")) == "b MISS"
