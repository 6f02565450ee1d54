"""A purge removes the page under a site's own VCL, or the status says that it cannot."""

import http.client
import secrets
import time
from contextlib import closing

import lab
import pytest
from stack_caches import WORDPRESS, deploy_cache, edition_in, problems, reload_cache
from three_zones import ThreeZones, remove
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]

TERCET = 'include "./tercet-xkey.vcl"; include "./tercet.vcl";'
# The origin is the same Varnish, and gives each fetch a new edition. It adds the ID `late` to a page in a 304.
NODE_RULES = """vcl 4.1;
import std;
backend origin { .host = "%(address)s"; .port = "6081"; }
sub vcl_recv { if (req.http.X-Origin) { return (synth(700)); } }
sub vcl_backend_fetch { set bereq.http.X-Origin = "yes"; }
sub vcl_synth {
  if (resp.status == 700) {
    set resp.status = 200;
    set resp.body = "Varnish revalidates no empty page";
    set resp.http.Cache-Control = "s-maxage=3600";
    set resp.http.X-Edition = std.random(0, 1000000000);
    set resp.http.ETag = {""1""};
    set resp.http.X-Ids-Involved = "#early#";
    if (req.http.If-None-Match) {
      set resp.status = 304;
      set resp.http.X-Ids-Involved = "#early##late#";
    }
    return (deliver);
  }
}
%(tercet)s
%(site)s
"""
REDIRECT = 'sub vcl_recv { if (req.http.host == "two.example") { return (synth(301)); } }'
BY_DEVICE = """
sub vcl_recv {
  if (req.http.host == "two.example" && req.http.User-Agent ~ "Mobile") { set req.url = "/mobile" + req.url; }
}
"""


def varnishadm(*command):
    folder = lab.DIRECTORY / "a/varnish"
    lab.run("exec", "a", "varnishadm", "-t", "60", "-T", "127.0.0.1:6082", "-S", str(folder / "secret"), *command)


@pytest.fixture
def load():
    """Gives the Varnish of node a other rules, until the test ends."""

    def load_rules(site="", tercet=TERCET):
        name = f"rules_{secrets.token_hex(4)}"
        file = lab.DIRECTORY / f"a/varnish/{name}.vcl"
        file.write_text(NODE_RULES % {"address": lab.address("a"), "tercet": tercet, "site": site})
        varnishadm("vcl.load", name, str(file))
        varnishadm("vcl.use", name)

    yield load_rules
    varnishadm("vcl.use", "boot")


def ask(port, method, path, headers):
    with closing(http.client.HTTPConnection(lab.address("a"), port, timeout=10)) as connection:
        connection.request(method, path, headers={"Host": "one.example"} | headers)
        response = connection.getresponse()
        return response, response.read().decode()


def edition(path, headers=None):
    return ask(6081, "GET", path, headers or {})[0].headers["X-Edition"]


def cached(path, headers=None):
    first = edition(path, headers)
    assert edition(path, headers) == first
    return first


def purge(path, headers=None):
    assert ask(7480, "PURGE", path, headers or {})[0].status == 200


def test_header_at_the_zone_endpoint(load):
    load(WORDPRESS)
    before = cached("/post")
    regex = {"X-Purge-Method": "regex"}
    literal = cached("/p.*")
    response, text = ask(7480, "PURGE", "/p.*", regex)
    assert response.status == 422
    assert "X-Purge-Method" in text and "purge.headers" in text
    within(10, "the URL itself is purged", lambda: edition("/p.*") != literal)
    assert edition("/post") == before

    file = lab.DIRECTORY / "cluster/a/tercetd.yaml"
    file.write_text(file.read_text().replace("purge: {", "purge: {headers: [X-Purge-Method], "))
    lab.run("stop", "a")
    lab.run("start", "a")
    within(30, "the purge is accepted", lambda: ask(7480, "PURGE", "/p.*", regex)[0].status == 200)
    within(30, "the page is gone", lambda: edition("/post") != before)
    assert "regex" not in lab.tercet("log")


def test_rewriting_and_hashing(load):
    load("""
        sub vcl_recv { set req.http.host = regsub(req.http.host, ":[0-9]+$", ""); }
        sub vcl_recv { set req.url = std.querysort(req.url); }
        sub vcl_hash { hash_data(req.http.X-Forwarded-Proto); }
    """)
    visitor = {"Host": "one.example:8443", "X-Forwarded-Proto": "https"}
    before = cached("/list?b=2&a=1", visitor)
    lab.tercet("purge", "https://one.example:8443/list?b=2&a=1")
    assert edition("/list?b=2&a=1", visitor) != before


@pytest.mark.parametrize("hashed", ["cookie", "one_cookie", "language"])
def test_hashed_visitors(load, hashed):
    """Every visitor's copy goes, also under a rewritten URL, and other pages stay."""
    rule = {
        "cookie": "hash_data(req.http.Cookie);",
        "one_cookie": 'if (req.http.Cookie ~ "currency=") { hash_data(regsub(req.http.Cookie, "^.*currency=", "")); }',
        "language": "hash_data(req.http.Accept-Language);",
    }[hashed]
    load(f"sub vcl_recv {{ set req.url = std.querysort(req.url); return (hash); }} sub vcl_hash {{ {rule} }}")
    visitors = [{}, *({"Cookie": f"currency={each}", "Accept-Language": each} for each in ("de", "fr"))]
    path = f"/{hashed}?b=2&a=1"
    before, other = {cached(path, each) for each in visitors}, cached("/other", visitors[1])
    assert len(before) == len(visitors)
    lab.tercet("purge", f"http://one.example{path}")
    assert before.isdisjoint(edition(path, each) for each in visitors)
    assert edition("/other", visitors[1]) == other
    assert not problems("purge_ineffective")


def test_page_that_survives_is_reported(load):
    load('sub vcl_recv { if (req.http.User-Agent ~ "Mobile") { set req.url = "/mobile" + req.url; } }')
    within(15, "the status says so", lambda: "still cached" in problems("purge_ineffective"))
    load()
    within(15, "the problem ends", lambda: not problems("purge_ineffective"))


def test_corrected_rules(load):
    load(tercet="")
    before = cached("/meanwhile")
    load()
    lab.tercet("purge", "/meanwhile")
    assert edition("/meanwhile") != before


def test_id_from_a_304(load):
    load("""
        sub vcl_backend_response {
          if (!beresp.was_304) { set beresp.ttl = 1ms; set beresp.grace = 0s; set beresp.keep = 1h; }
          set beresp.http.X-Revalidated = beresp.was_304;
        }
    """)
    within(10, "it is revalidated", lambda: ask(6081, "GET", "/304", {})[0].headers["X-Revalidated"] == "true")
    before = cached("/304")
    lab.tercet("purge", "--key", "late")
    assert edition("/304") != before


def test_import(load):
    load()
    before = cached("/unrelated")
    for _ in range(500):
        purge("/", {"xkey": " ".join(secrets.token_hex(16) for _ in range(50))})
    # The last repeat comes a minute after its purge.
    end = time.monotonic() + 65
    within(90, "the repeats are over", lambda: edition("/unrelated") != before or time.monotonic() > end, interval=1)
    assert edition("/unrelated") == before


def test_ban_method():
    response, text = ask(7480, "BAN", "/news", {})
    assert response.status == 405
    assert "send PURGE" in text


def test_redirected_site():
    deploy_cache("moved", REDIRECT)
    within(15, "a problem names the site", lambda: "two.example" in problems("purge_ineffective"))
    remove("moved")


def test_changed_rules_behind_the_purger():
    """A purge for one site shows that the new VCL redirects the purges of the other."""
    directory = deploy_cache("changed", "")
    lab.tercet("purge", "http://one.example/first")
    reload_cache("changed", directory, REDIRECT)
    lab.tercet("purge", "http://one.example/second")
    within(20, "a problem names the site", lambda: "two.example" in problems("purge_ineffective"))
    reload_cache("changed", directory, "")
    within(20, "the problem ends", lambda: not problems("purge_ineffective"))
    remove("changed")


def test_proof_on_a_labelled_cache():
    tercet = 'include "/rules/tercet.vcl";'
    directory = deploy_cache("labelled", tercet + BY_DEVICE, labels='{tercet.cache: "6082"}')
    within(20, "a problem names the site", lambda: "two.example/ was still cached" in problems("purge_ineffective"))
    reload_cache("labelled", directory, tercet)
    within(20, "the problem ends", lambda: not problems("purge_ineffective"))
    remove("labelled")


def test_flush_of_one_stack():
    for stack in "staging", "live":
        deploy_cache(stack, "")
    staging, live = edition_in("staging"), edition_in("live")
    lab.tercet("cache", "flush", "staging", "--yes")
    assert edition_in("staging") != staging
    assert edition_in("live") == live
    lab.tercet("cache", "flush", "stagign", "--yes", exit_codes=(1, 2, 3))
    remove("staging", "live")
