"""An application's purge is carried out whole or fails, and a visitor's purge is refused."""

import os
import shutil
import subprocess
import time
from pathlib import Path

import lab
import pytest
from shop_cluster import new_path
from stack_caches import WORDPRESS, caches_of, curl_inside, deploy_cache, edition_in, problems, run_inside
from three_zones import ThreeZones, are_current, attempt, remove
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]

LABEL = '{tercet.cache: "6082"}'
TERCET = 'include "/rules/tercet.vcl";'
REGEX = "X-Purge-Method: regex"
TAGS = 'sub vcl_backend_error { set beresp.http.xkey = regsub(bereq.url, "^/", ""); }'
# Pages that Varnish makes up are not in the index of vmod xkey. Without a flush rule, only this rule removes them.
XKEY = """
sub vcl_recv {
  if (req.url == "/.tercet/flush") { return (synth(404)); }
  if (req.method == "PURGE" && req.http.xkey) {
    ban("obj.http.xkey == " + req.http.xkey);
    return (synth(200, "Invalidated"));
  }
}
"""
MAGENTO = """
sub vcl_recv {
  if (req.method == "PURGE") {
    if (!req.http.X-Magento-Tags-Pattern) { return (synth(400)); }
    ban("obj.http.xkey ~ " + req.http.X-Magento-Tags-Pattern);
    return (synth(200));
  }
}
"""
NO_CREDENTIALS = """
sub vcl_recv { if (req.http.Authorization || req.http.Cookie || req.http.X-Api-Key) { return (synth(403)); } }
"""
PRIVATE_ACL = """
acl private { "10.0.0.0"/8; "172.16.0.0"/12; }
sub vcl_recv {
  if (req.method == "PURGE" || req.method == "BAN") {
    if (client.ip !~ private) { return (synth(403)); }
    return (purge);
  }
}
"""
PUBLISHED = """    ports: ["8097:80"]
secrets: {site: {file: %s}}
"""
CLIENTS = {"plone": os.environ.get("TERCET_PLONE", "/opt/tercet-plone"), "wagtail": "/opt/tercet-wagtail"}


def purge(stack, path, *headers):
    """The status and the text of the purger's answer."""
    within(30, "the purger answers", lambda: curl_inside(stack, "-w '%{http_code}' http://purger/healthz") == "200")
    options = " ".join(f"-H '{each}'" for each in headers)
    text = run_inside(stack, f"curl -sS -m 5 -X PURGE {options} -w '%{{http_code}}' 'http://purger{path}'")
    return int(text[-3:]), text[:-3]


@pytest.mark.parametrize("application", ["wordpress", "xkey", "magento"])
def test_header_without_a_list(application):
    """Exactly the named page goes, and the VCL gets no credential."""
    rules, path, header = {
        "wordpress": (WORDPRESS, "/po.*", REGEX),
        "xkey": (XKEY, "/", "xkey: post"),
        "magento": (MAGENTO, "/", "X-Magento-Tags-Pattern: ((^|,)post(,|$))"),
    }[application]
    deploy_cache(application, NO_CREDENTIALS + TAGS + rules)
    post, other, caches = edition_in(application), edition_in(application, "/other"), caches_of(application)
    assert purge(application, path, header, "Authorization: Basic YTpi", "Cookie: a=b", "X-Api-Key: c")[0] == 200
    within(10, "the page is gone", lambda: edition_in(application) != post)
    within(10, "the cache is current", lambda: are_current(caches_of(application), 1))
    assert edition_in(application, "/other") == other
    assert caches_of(application)[0]["name"] == caches[0]["name"]
    assert not problems("purge_ineffective") + problems("cache_stale")
    remove(application)


def test_key_from_elsewhere():
    """The VCL has no flush rule, and gets the keys of a command and of a zone endpoint."""
    deploy_cache("keyed", TAGS + XKEY)
    post, tagged, other = (edition_in("keyed", each) for each in ("/post", "/tagged", "/other"))
    lab.tercet("purge", "--key", "post")
    assert edition_in("keyed") != post
    lab.run("exec", "a", "curl", "-fsS", "-m", "5", "-X", "PURGE", "-H", "xkey: tagged", f"{lab.address('a')}:7480/")
    within(10, "the tagged page is gone", lambda: edition_in("keyed", "/tagged") != tagged)
    assert edition_in("keyed", "/other") == other
    remove("keyed")


def test_key_that_the_rules_ignore():
    """The VCL answers 200 and purges only the URL, so the cache is flushed."""
    deploy_cache("untagged", TAGS)
    before = edition_in("untagged")
    assert purge("untagged", "/", "xkey: post")[0] == 200
    within(10, "the page is gone", lambda: edition_in("untagged") != before)
    remove("untagged")


def test_labelled_cache_is_not_flushed():
    deploy_cache("labelled", TAGS + TERCET, labels=LABEL)
    # A new cache is flushed, and that flush is repeated after 5 s.
    first, end = edition_in("labelled"), time.monotonic() + 10
    within(20, "the first flush is over", lambda: edition_in("labelled") != first or time.monotonic() > end)
    post, tagged, other = (edition_in("labelled", each) for each in ("/post", "/tagged", "/other"))
    status, text = purge("labelled", "/post", REGEX)
    assert status == 422
    assert "x-purge-method" in text and "tercet.cache" in text
    within(10, "the URL itself is purged", lambda: edition_in("labelled") != post)
    assert purge("labelled", "/", "xkey: tagged")[0] == 200
    within(10, "the tagged page is gone", lambda: edition_in("labelled", "/tagged") != tagged)
    assert edition_in("labelled", "/other") == other
    remove("labelled")


@pytest.mark.parametrize("client", CLIENTS)
def test_real_client(client):
    """It gets 200 with and without tracing headers, also where an unknown header would fail its purge."""
    directory = deploy_cache(client, TERCET, labels=LABEL)
    script = shutil.copy(Path(__file__).with_name("purge_clients.py"), directory)
    python = f"{CLIENTS[client]}/bin/python"
    assert lab.run("exec", "a", python, script, client, f"http://{lab.address('a')}:7480").split() == ["200", "200"]
    assert purge(client, "/")[0] == 200
    before = edition_in(client)
    assert run_inside(client, f"{python} /rules/purge_clients.py {client} http://purger").split() == ["200", "200"]
    within(10, "the page is gone", lambda: edition_in(client) != before)
    remove(client)


def test_visitors_cannot_purge():
    """The VCL allows purges from private addresses, which every visitor has behind HAProxy."""
    site = new_path("site.pem")
    subject = ["-subj", "/CN=one.example", "-addext", "subjectAltName=DNS:one.example"]
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "-"]
    site.write_bytes(subprocess.check_output(["openssl", "req", "-x509", "-days", "90", *subject, *key]))

    def deploy(more_labels=""):
        labels = f'{{tercet.route: "one.example:80", tercet.route.certificate: "site,site"{more_labels}}}'
        deploy_cache("public", PRIVATE_ACL, labels=labels, more=PUBLISHED % site)
        within(30, "visitors get pages", lambda: statuses("GET") == {"200"})

    def statuses(method):
        """By route and by published port, on the task's node and on another."""
        return {
            attempt(
                "c", "curl", "-sk", "-m", "5", "-o", "/dev/null", "-w", "%{http_code}", "-X", method,
                "-H", "Host: one.example", "--connect-to", f"::{lab.address(zone)}:", url,
            ).stdout
            for zone in lab.DATA_ZONES
            for url in ("https://one.example/post", "http://one.example:8097/post")
        }  # fmt: skip

    deploy()
    before = edition_in("public")
    assert statuses("PURGE") == statuses("BAN") == {"405"}
    assert edition_in("public") == before
    assert purge("public", "/post")[0] == 200
    within(10, "the application's purge works", lambda: edition_in("public") != before)

    deploy(', tercet.allow-purge: "true"')
    within(30, "the label allows purges", lambda: statuses("PURGE") == statuses("BAN") == {"200"})
    remove("public")


def test_advice_of_a_separate_listener():
    try:
        deploy_cache("closed", 'sub vcl_recv { if (req.method == "PURGE") { return (synth(405)); } }')
        within(30, "the status advises a listener", lambda: "local.socket" in problems("purge_failed"))
        assert "range" not in problems("purge_failed")
    finally:
        remove("closed")
