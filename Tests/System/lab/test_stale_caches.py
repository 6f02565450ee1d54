"""A stack's cache is emptied after an update, and replaced if it cannot be flushed."""

import shutil

import lab
import pytest
from shop_cluster import new_path, stack_file
from three_zones import ThreeZones, are_current, attempt, bash, build_host_image, deploy, remove, running
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]

VARNISH = """
  varnish:
    image: example/host:1
    command: varnishd -F -n /tmp/varnish -f /rules/site.vcl -a :80 -T :6082 -S /secret -s malloc,32m -j none
    volumes: ["/usr:/usr:ro", "%(rules)s:/rules:ro", "${TERCET_LAB}/cache-secret:/secret:ro"]
    deploy: %(deploy)s
"""
# Each release has a page that names its own script, and no other script.
WEB = """
  web:
    image: example/host:1
    command: [sh, -c, "cd /tmp && echo app.%(release)s.js > index.html && touch app.%(release)s.js && exec %(server)s"]
    volumes: ["/usr:/usr:ro"]
    stop_signal: SIGINT
    healthcheck: {test: [CMD, curl, -fs, "http://127.0.0.1:8000/"], interval: 1s, start_period: 60s}
    deploy: {update_config: {order: start-first, monitor: 1s}, rollback_config: {monitor: 1s}, labels: %(labels)s}
"""
PURGE_RULE = 'sub vcl_recv { if (req.method == "PURGE") { return (purge); } }'
# Varnish makes up the pages itself, each fetch with a new edition.
EDITIONS = f"""vcl 4.1;
import std;
backend default none;
sub vcl_recv {{ if (req.method == "PURGE" && req.url == "/refused") {{ return (synth(403)); }} }}
{PURGE_RULE}
sub vcl_backend_error {{
  set beresp.status = 200;
  set beresp.ttl = 1h;
  set beresp.http.x-edition = std.random(0, 1000000000);
  return (deliver);
}}
"""
BEFORE_WEB = """vcl 4.1;
%s
backend web { .host = "web"; .port = "8000"; }
sub vcl_backend_response { set beresp.ttl = 1h; set beresp.uncacheable = beresp.status != 200; }
"""


def rules_directory(rules):
    directory = new_path("rules")
    directory.mkdir()
    (directory / "site.vcl").write_text(rules)
    shutil.copy(lab.ROOT / "deploy/varnish/tercet.vcl", directory)
    build_host_image()
    return directory


def purger(stack):
    return f"x-purger: {{cache: varnish, sites: [{stack}.example]}}\n"


def await_caches(stack, count):
    def caches():
        return [each for each in lab.status()["caches"] if each["name"].startswith(stack)]

    within(60, f"the caches of {stack} are current", lambda: are_current(caches(), count))


def deploy_editions(stack, replicas=1, settings=""):
    varnish = VARNISH % {"rules": rules_directory(EDITIONS), "deploy": f"{{replicas: {replicas}, {settings}}}"}
    deploy(stack, stack_file(purger(stack) + "services:" + varnish))
    await_caches(stack, replicas)


def in_each_cache(stack, arguments):
    """Returns the output of curl in each running Varnish container."""
    request = f"curl -sS -m 10 -H 'Host: {stack}.example' {arguments}"
    script = f"for id in $(docker ps -q -f name={stack}_varnish); do docker exec $id {request}; echo; done"
    return [line for zone in lab.DATA_ZONES for line in bash(zone, script).split()]


def editions(stack, path="/page"):
    return set(in_each_cache(stack, "-o /dev/null -w '%header{x-edition}' http://127.0.0.1" + path))


def tasks(stack):
    return set(running(f"{stack}_varnish"))


def tercet(*arguments):
    return attempt("c", "tercet", *arguments)


def stale_problems():
    return [each["message"] for each in lab.status().get("problemDetails", []) if each["code"] == "cache_stale"]


def test_flush_replaces_the_tasks():
    """Without a flush rule the tasks are replaced, and the other site's tasks and purges are not concerned."""
    deploy_editions("news", replicas=2)
    deploy_editions("blog")
    pages, news, blog = editions("news"), tasks("news"), tasks("blog")
    assert editions("news") == pages

    lab.tercet("cache", "flush", "news", "--yes")
    assert editions("news").isdisjoint(pages)
    assert len(tasks("news") - news) == len(tasks("news")) == 2

    page = editions("blog")
    lab.tercet("purge", "http://blog.example/page")
    assert editions("blog") != page

    # The purge of /page is repeated in a moment.
    page, news = editions("blog", "/other"), tasks("news")
    assert set(in_each_cache("news", "-X PURGE -H 'xkey: front' -w '%{http_code}' http://purger/")) == {"200"}
    lab.tercet("purge", "--ban", "req.http.host == news.example && req.url ~ ^/")
    assert tasks("news").isdisjoint(news)
    await_caches("blog", 1)
    assert (tasks("blog"), editions("blog", "/other")) == (blog, page)
    assert stale_problems() == []
    remove("news", "blog")


def test_cache_that_cannot_be_replaced():
    """The command ends with the status' remedy, and later purges go on for both sites."""
    deploy_editions("single", settings="update_config: {order: stop-first}")
    deploy_editions("blog")
    kept = tasks("single")

    flush = tercet("cache", "flush", "single", "--yes")
    assert flush.returncode == 4
    assert "`tercet restart single/varnish`" in flush.stderr
    within(30, "the status has the problem", stale_problems)
    (problem,) = stale_problems()
    assert problem[problem.index("cache single") :] in flush.stderr

    for stack in "blog", "single":
        page = editions(stack)
        lab.tercet("purge", f"http://{stack}.example/page")
        assert editions(stack) != page
    assert tasks("single") == kept

    lab.tercet("restart", "single/varnish")
    await_caches("single", 1)
    within(10, "the problem ends", lambda: stale_problems() == [])
    remove("single", "blog")


def test_refused_url_replaces_nothing():
    deploy_editions("picky")
    kept = tasks("picky")
    refused = tercet("purge", "http://picky.example/refused")
    assert refused.returncode == 4
    assert "refused PURGE /refused" in refused.stderr
    page = editions("picky")
    lab.tercet("purge", "http://picky.example/page")
    assert editions("picky") != page
    assert tasks("picky") == kept
    remove("picky")


@pytest.mark.parametrize("cache", ["label", "purger"])
def test_release_renames_its_script(cache):
    stack = f"site{cache}"
    is_labelled = cache == "label"
    rules = rules_directory(BEFORE_WEB % ('include "/rules/tercet.vcl";' if is_labelled else PURGE_RULE))
    settings = '{replicas: 2, labels: {tercet.cache: "6082"}}' if is_labelled else "{replicas: 2}"

    def release(name, labels="{}"):
        web = WEB % {"release": name, "labels": labels, "server": "python3 -m http.server 8000"}
        varnish = VARNISH % {"rules": rules, "deploy": settings}
        deploy(stack, stack_file(("" if is_labelled else purger(stack)) + "services:" + varnish + web))

    def scripts():
        return in_each_cache(stack, "http://127.0.0.1/")

    release("one")
    await_caches(stack, 2)
    within(30, "both caches have the first page", lambda: scripts() == ["app.one.js"] * 2)
    release("two")
    assert scripts() == ["app.two.js"] * 2
    assert in_each_cache(stack, "-o /dev/null -w '%{http_code}' http://127.0.0.1/app.two.js") == ["200"] * 2
    lab.tercet("rollback", f"{stack}/web")
    assert scripts() == ["app.one.js"] * 2

    def flushes():
        """A flush is repeated for a minute, so a cache's pages do not show whether another one has followed."""
        return {line for line in lab.tercet("log").splitlines() if f"flush cache {stack}" in line}

    earlier, kept = flushes(), tasks(stack)
    assert earlier
    release("three", labels='{tercet.flush-after-update: "false"}')
    assert flushes() <= earlier and tasks(stack) == kept
    remove(stack)
