"""Varnish as a service of a stack."""

import shutil

import lab
import pytest
from checks import Failure
from shop_caches import HOST, cache_new_page, curl
from shop_cluster import containers, new_path, stack_file
from three_zones import ThreeZones, are_current, bash, build_host_image, deploy, remove
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())

LABELLED = """
services:
  varnish:
    image: example/host:1
    command: >-
      varnishd -F -n /tmp/varnish -f /rules/site.vcl -a public=:6081 -T 0.0.0.0:6082 -S /secret -s malloc,32m -j none
    volumes: ["/usr:/usr:ro", "%s:/rules:ro", "${TERCET_LAB}/cache-secret:/secret:ro"]
    deploy: {replicas: 2, labels: {tercet.cache: "6082"}}
"""
LABELLED_RULES = f"""vcl 4.1;
include "/rules/tercet.vcl";
backend web {{ .host = "{lab.address("a")}"; .port = "8080"; }}
"""
PURGER = """
x-purger: purger
services:
  purger:
    image: example/never-pulled
    environment: {PURGER_SERVICE_NAME: varnish, PURGER_PUBLIC_SITES: "['site.example']"}
  varnish:
    image: example/host:1
    command: varnishd -F -n /tmp/varnish -f /rules/site.vcl -a :80 -T none -s malloc,32m -j none
    volumes: ["/usr:/usr:ro", "%s:/rules:ro"]
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
"""
# Varnish makes up the pages itself, each fetch with a new edition.
PURGER_RULES = """vcl 4.1;
import std;
backend default none;
acl purge { "172.16.0.0"/12; }
sub vcl_recv {
  if (req.method == "PURGE") {
    if (client.ip !~ purge) { return (synth(405)); }
    return (purge);
  }
}
sub vcl_backend_error {
  set beresp.status = 200;
  set beresp.ttl = 1h;
  set beresp.http.x-edition = std.random(0, 1000000000);
  return (deliver);
}
"""


def deploy_varnish(stack, text, rules):
    directory = new_path("rules")
    directory.mkdir()
    (directory / "site.vcl").write_text(rules)
    shutil.copy(lab.ROOT / "deploy/varnish/tercet.vcl", directory)
    build_host_image()
    deploy(stack, stack_file(text % directory))


def test_labelled_service():
    """Its containers are purged with the other caches, and so is one that replaces them."""

    def current_caches():
        caches = lab.status()["caches"]
        if not are_current(caches, 4):
            raise Failure(str(caches))
        return {each["name"] for each in caches}

    def lookup():
        return curl("a", f"http://{address}:6081{path}", show="%header{x-cache}")

    path = cache_new_page()
    deploy_varnish("caches", LABELLED, LABELLED_RULES)
    within(20, "four caches are current", current_caches)
    (container,) = containers("a", "caches_varnish")
    template = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    address = lab.docker("a", "inspect", "--format", template, container).strip()
    within(10, "the page is in the container's cache", lambda: lookup() == "HIT")
    lab.tercet("purge", f"http://{HOST}{path}", "--wait")
    assert [lookup(), lookup()] == ["MISS", "HIT"]

    before = {each["name"] for each in lab.status()["caches"]}
    lab.docker("a", "kill", container)
    within(20, "another container has taken its place as a cache", lambda: current_caches() != before)
    remove("caches")


@pytest.mark.full
def test_purger_by_name():
    """PURGE http://purger from a container reaches both caches, also one that is cut off meanwhile."""
    deploy_varnish("purged", PURGER, PURGER_RULES)
    within(60, "both caches are healthy", are_healthy)
    first, second = editions("/first"), editions("/second")
    purge("/first")
    within(20, "both caches are purged", lambda: editions("/first").isdisjoint(first))
    assert editions("/second") == second

    lab.cut("b")
    purge("/second")
    assert editions("/second", "b") <= second, "zone b has not heard of it"
    lab.run("heal")
    within(60, "no zone serves the old page", lambda: editions("/second").isdisjoint(second))
    within(60, "both caches are healthy", are_healthy)
    remove("purged")


def are_healthy():
    status = lab.status()
    caches = [each for each in status["caches"] if each["name"].startswith("purged")]
    return are_current(caches, 2) and not any("purged" in each for each in status["problems"])


def curl_inside(zone, arguments):
    return bash(zone, f"docker exec $(docker ps -q -f name=purged_varnish) curl -fsS -m 5 -o /dev/null {arguments}")


def editions(path, zones=lab.DATA_ZONES):
    request = f"-H 'Host: site.example' -w '%header{{x-edition}}' http://127.0.0.1{path}"
    return {curl_inside(zone, request) for zone in zones}


def purge(path):
    request = f"-X PURGE -w '%{{http_code}}' http://purger{path}"
    within(30, "the purge is committed", lambda: curl_inside("a", request) == "200")
