"""Response times, requests in flight and slow requests, in the commands, the metrics and the dashboard."""

import json
import re
import shlex
from contextlib import ExitStack

import cluster
import lab
import pytest
import slow_site as site
from checks import Failure, check, step, wait_until
from dashboard_page import Page, start_server
from monitored_shop import metric

pytestmark = pytest.mark.full


def top(name):
    (load,) = (each for each in json.loads(lab.tercet("top", "--json"))["services"] if each["name"] == f"site/{name}")
    return load


def wait_for_top(claim, name, condition):
    def holds():
        load = top(name)
        if not condition(load):
            raise Failure(str(load))
        return True

    wait_until(claim, holds, seconds=40)


def records(name, flag):
    return [json.loads(line) for line in lab.tercet("logs", f"site/{name}", flag, "--json").splitlines()]


def documented_commands():
    """The examples in the manual's section on a slow site, for this lab's stack."""
    manual = (lab.ROOT / "deploy/docs/troubleshooting.md").read_text()
    section = manual.split("\n## The site is slow\n")[1].split("\n#")[0]
    return [shlex.split(line.replace("shop/", "site/")) for line in re.findall(r"^    \$ tercet (.*)", section, re.M)]


@pytest.mark.lab(site.SlowSite(), first=True)
def test_slow_service():
    """The manual's commands find the service whose requests take 3 s, after many fast ones, and then its path."""
    show_services, show_requests = documented_commands()[:2]
    for _ in range(300):
        site.get("a", "web", "/")

    def slow_services():
        table = lab.tercet(*show_services)
        # The first time in a row is the median.
        medians = {name: int(time) for name, time in re.findall(r"^(site/\w+) .*? (\d+) ms", table, re.M)}
        if medians.keys() != {"site/web", "site/api"} or max(medians.values()) < 2850:
            raise Failure(table)
        return [name for name, median in medians.items() if median >= 2850]

    with site.visitors(4, "b", "web", "/wait/3?token=hidden"), site.visitors(1, "a", "api", "/"):
        wait_until("top shows 3 s for web alone", lambda: slow_services() == ["site/web"], seconds=30)
        wait_for_top("so does the mean in JSON", "web", lambda load: load["responseMilliseconds"] >= 2850)
    wait_until("the slow path is listed", lambda: "slow request: 200 GET" in lab.tercet(*show_requests))
    slow = records("web", "--slow-requests")
    check({(each["path"], each["node"], each["cause"]) for each in slow} == {("/wait/3", "a", "slow")}, "by its task")
    check(all(each["durationMilliseconds"] >= 2990 and each["task"] for each in slow), "with its time")
    check(not [each for each in records("web", "--failed-requests") if each["cause"] == "slow"], "it has not failed")
    series = 'tercet_service_request_duration_seconds_%s{service="site/web"'
    within_2_s, total = series % "bucket" + r'\S*le="2(?:\.0)?"', series % "count"
    wait_until(
        "the histogram has each slow request once",
        lambda: metric(total) - metric(within_2_s) == len(records("web", "--slow-requests")),
    )


@pytest.mark.lab(site.SlowSite())
def test_percentiles_of_two_nodes():
    """Most requests are fast and enter at a; a sixth are slow and enter at b. No mean of percentiles gives this."""
    with site.visitors(2, "a", "web", "/"), site.visitors(3, "b", "web", "/wait/0.7"):
        wait_for_top(
            "the median is a fast request, and the 95th percentile a slow one",
            "web",
            lambda load: load.get("medianMilliseconds", 999) < 150 and load.get("p95Milliseconds", 0) >= 660,
        )


@pytest.mark.lab(site.SlowSite())
def test_stall():
    """A stall shows before any request ends, also after HAProxy's reload and tercetd's restart."""

    def is_stalled(load):
        return load.get("requestsInFlight") == 5 and "medianMilliseconds" not in load

    with site.visitors(2, "a", "web", "/"), site.visitors(3, "b", "web", "/"), site.stall():
        wait_for_top("five requests are in flight", "web", is_stalled)
        check(metric('tercet_service_requests_in_flight{service="site/web"') == 5, "the metrics agree")
        step("another stack's port reloads HAProxy")
        site.deploy("other", {"services": {"web": site.service("b", ports=["8103:8000"])}})
        wait_for_top("they are still in flight", "web", is_stalled)
        step("tercetd is down on the node that records")
        lab.run("kill", "a")
        site.get("a", "web", "/wait/1.1")
        lab.run("start", "a")
        wait_until("all nodes are ready", cluster.are_nodes_ready)
        wait_for_top("they are still in flight", "web", is_stalled)
    wait_for_top("none is in flight afterwards", "web", lambda load: load["requestsInFlight"] == 0)
    lab.tercet("remove", "other", "-y")


@pytest.mark.lab(site.SlowSite())
def test_long_responses():
    """Downloads and streams are not slow, however long they last."""
    with site.visitors(3, "a", "api", "/download/2"), site.visitors(1, "b", "api", "/events/1.5"):
        wait_for_top(
            "they begin at once, and only a stream without a header is in flight",
            "api",
            lambda load: load.get("p95Milliseconds", 999) < 500 and load["requestsInFlight"] <= 1,
        )
    site.get("a", "api", "/wait/1.1")
    wait_until("a later slow request is recorded", lambda: records("api", "--slow-requests"))
    check([each["path"] for each in records("api", "--slow-requests")] == ["/wait/1.1"], "and nothing else is")


def deploy_store():
    """A volume with a backup, one without, and a cache that never answers."""
    backup = {"repository": "/var/backups/tercet", "schedule": "@yearly", "drill": "never"}
    files = site.service("b", volumes=["/usr:/usr:ro", "data:/data", "scratch:/scratch"])
    site.deploy("store", {"services": {"files": files}, "volumes": {"data": {"x-backup": backup}, "scratch": {}}})
    cache = site.service("b")
    cache["deploy"]["labels"] = {"tercet.cache": "6082"}
    site.deploy("edge", {"services": {"varnish": cache}}, "--detach")


def check_no_ids(page):
    tasks = [task["id"] for each in json.loads(lab.tercet("ps", "--json"))["services"] for task in each["tasks"]]
    text = page.text("body")
    shown = [each for each in [*tasks, lab.status()["cluster"], "controller/", "operator/"] if each in text]
    check(tasks and not shown, f"the page shows no internal ID {shown}")


@pytest.mark.lab(site.SlowSite(), reusable=False)
def test_dashboard_in_trouble():
    """The page has backups and caches, shows a stall while it lasts, and says what a lost zone hides."""
    deploy_store()
    with ExitStack() as stack:
        page = Page(stack, start_server(stack))
        stack.enter_context(site.visitors(4, "b", "web", "/"))
        stack.enter_context(site.visitors(1, "a", "api", "/"))
        wait_until("a volume has a backup", lambda: re.search(r"volume store/data\s+succeeded", page.text("#backups")))
        check(re.search(r"volume store_scratch\s+not backed up", page.text("#backups")), "another has none")
        wait_until("a stack's cache is listed", lambda: re.search(r"edge/varnish\.1\s+b\s+unre", page.text("#caches")))
        check(re.search(r"own\s+a\s+reachable\s+none", page.text("#caches")), "and so is a node's")
        wait_until("it plots the latency", lambda: re.search(r"median \d+ ms · p95 \d", page.text("#plots")))
        check_no_ids(page)

        with site.stall():
            wait_until("the table has the stall", lambda: re.search(r"site/web.*–\s+–\s+4\s", page.text("#services")))
            page.choose("traffic-service", "site/web")
            stalled = re.compile(r"median – · p95 –.*In flight\s+4\s", re.S)
            wait_until("so has the plot", lambda: stalled.search(page.text("#plots")))
            page.screenshot("stall")
        wait_until("the latency returns with its end", lambda: re.search(r"median \d", page.text("#plots")))

        page.choose("log-service", "site/web")
        wait_until("the log has a's line", lambda: "listening" in page.text("#logs"))
        check(page.text("#log-gaps") == "", "and lacks nothing")
        lab.cut("a")
        wait_until("the log says what it lacks", lambda: "lines of node a are missing" in page.text("#log-gaps"))
        check("No lines" not in page.text("#logs"), "it does not pass for empty")
        wait_until("so do the plots", lambda: "Node a does not answer" in page.text("#traffic-gaps"))
        wait_until("a's cache is unreachable", lambda: re.search(r"own\s+a\s+unreachable", page.text("#caches")))
        wait_until("the zone is lost", lambda: "Zone a" in page.text(".zone.lost"))
        check_no_ids(page)
        page.screenshot("zone-lost")
        lab.run("heal")
        wait_until("the log is whole again", lambda: page.text("#log-gaps") == "", 120)
        page.check_console()
