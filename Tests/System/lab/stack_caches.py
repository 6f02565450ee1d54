"""A stack in zone a whose Varnish makes up its pages, and takes purges from `x-purger`."""

import secrets
import shutil

import lab
from shop_cluster import new_path, stack_file
from three_zones import are_current, bash, build_host_image, deploy
from timing import within

WORDPRESS = """
sub vcl_recv {
  if (req.method == "PURGE" && req.http.X-Purge-Method == "regex") { ban("req.url ~ " + req.url); return (synth(200)); }
}
"""
STACK = """
x-purger: {cache: varnish, sites: [one.example, two.example], headers: %s}
services:
  varnish:
    image: example/host:1
    command: varnishd -F -n /tmp/varnish -f /rules/site.vcl -a :80 -T :6082 -S /secret -s malloc,32m -j none
    volumes: ["/usr:/usr:ro", "/opt:/opt:ro", "%s:/rules:ro", "${TERCET_LAB}/cache-secret:/secret:ro"]
    deploy: {labels: %s, placement: {constraints: [node.zone == a]}}
"""
STACK_RULES = """vcl 4.1;
import std;
backend default none;
%s
sub vcl_recv {
  if (req.url == "/.tercet/flush") { ban("obj.status != 0"); return (synth(220)); }
  if (req.method == "PURGE") { return (purge); }
}
sub vcl_backend_error {
  set beresp.status = 200;
  set beresp.ttl = 1h;
  set beresp.http.x-edition = std.random(0, 1000000000);
  return (deliver);
}
"""


def problems(code):
    return " ".join(each["message"] for each in lab.status().get("problemDetails", []) if each["code"] == code)


def deploy_cache(stack, rules, headers="[]", labels="{}", more=""):
    """Returns the directory of its VCL. `more` continues the service, and then the file."""
    directory = new_path("rules")
    directory.mkdir()
    (directory / "site.vcl").write_text(STACK_RULES % rules)
    shutil.copy(lab.ROOT / "deploy/varnish/tercet.vcl", directory)
    build_host_image()
    text = STACK % (headers, directory, labels) + more
    deploy(stack, stack_file(text.replace(", headers: []", "")))
    within(60, "its cache is current", lambda: are_current(caches_of(stack), 1))
    return directory


def reload_cache(stack, directory, rules):
    """Changes the VCL while the task runs."""
    (directory / "site.vcl").write_text(STACK_RULES % rules)
    name = f"rules_{secrets.token_hex(4)}"
    varnishadm = f"docker exec $(docker ps -q -f name={stack}_varnish) varnishadm -t 60 -T 127.0.0.1:6082 -S /secret"
    bash("a", f"{varnishadm} vcl.load {name} /rules/site.vcl && {varnishadm} vcl.use {name}")


def caches_of(stack):
    return [each for each in lab.status()["caches"] if each["name"].startswith(stack)]


def run_inside(stack, command):
    return bash("a", f"docker exec $(docker ps -q -f name={stack}_varnish) {command}")


def curl_inside(stack, arguments):
    return run_inside(stack, f"curl -fsS -m 5 -o /dev/null {arguments}")


def edition_in(stack, path="/post"):
    return curl_inside(stack, f"-H 'Host: one.example' -w '%header{{x-edition}}' http://127.0.0.1{path}")
