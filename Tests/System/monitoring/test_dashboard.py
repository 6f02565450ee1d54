"""The dashboard's server, and its page in a browser."""

import json
import threading
from contextlib import ExitStack, suppress
from urllib.parse import urlsplit

import lab
import monitored_shop as shop
import pytest
from checks import Failure, check, wait_until
from dashboard_page import Page, start_server
from receivers import fetch

MARKUP = '<b id="injected">bold</b>'


def start_visitors(stack):
    stop = threading.Event()

    def visit():
        while not stop.wait(0.3):
            with suppress(Failure):  # A zone is cut.
                shop.visit(4)

    thread = threading.Thread(target=visit)
    thread.start()
    stack.callback(thread.join)
    stack.callback(stop.set)


def check_guards(url):
    base = f"http://{urlsplit(url).netloc}"
    check(fetch(url + "cluster")[0] == 200, "the printed URL works")
    wrong = [f"{base}/", f"{base}/cluster", url[:-2] + "/cluster"]
    wrong += [f"{base}/{digit * 32}/cluster" for digit in "0123456789abcdef"]
    check({fetch(each)[0] for each in wrong} == {403}, "nothing is served without the token")
    check(fetch(url + "cluster", headers={"Host": "example.org"})[0] == 403, "nor for another Host")
    check(fetch(url + "cluster", b"{}")[0] == 405, "nothing can be posted")


@pytest.mark.lab(shop.Shop())
def test_served():
    """The command serves the page and the cluster's state, only with the token."""
    with ExitStack() as stack:
        url = start_server(stack)
        check_guards(url)
        check('id="verdict"' in fetch(url)[1], "the page is served")
        wait_until("the state has the shop", lambda: "shop/web" in str(json.loads(fetch(url + "cluster")[1])))


@pytest.mark.full
@pytest.mark.lab(shop.Shop())
def test_dashboard(receivers):
    """The page when healthy, in a rollout and with a zone cut. Markup stays text."""
    with ExitStack() as stack:
        url = start_server(stack)
        check_guards(url)
        start_visitors(stack)
        page = Page(stack, url)
        browser = page.browser
        text = page.text

        lab.tercet("job", "run", "shop/report")
        lab.tercet("backup", "create", "shop")
        wait_until("it says healthy", lambda: text("#verdict") == "Healthy")
        check(all(f"Zone {zone}" in text("#zones") for zone in "abc") and "shop · primary" in text("#zones"), "zones")
        wait_until("it plots requests", lambda: text("#plots h3 span + span") not in ("", "0"))
        wait_until("jobs, backups", lambda: "succeeded" in text("#jobs") and "succeeded" in text("#backups"))
        check(shop.SITE in text("#uptime"), "uptime")
        page.screenshot("healthy")

        shop.deploy_text("markup", json.dumps({"services": {"app": markup_service()}}), "--detach")
        page.choose("log-service", "shop/talker")
        wait_until("markup in a log line is text", lambda: MARKUP in text("#logs"))
        wait_until("so is markup in a problem", lambda: MARKUP in text("#problems"))
        check(browser.execute_script("return document.querySelectorAll('#injected, img').length") == 0, "no element")
        lab.tercet("remove", "markup", "-y")

        shop.deploy("--detach", SHOP_VERSION="2", DELAY="8s")
        wait_until("it shows the rollout", lambda: "1 of 2 updated" in text("#rollouts"))
        page.choose("log-service", "shop/web")
        page.screenshot("rollout")
        shop.wait_until_healthy()

        zone = shop.database()["primary"]
        lab.cut(zone)
        wait_until("problems come first", lambda: f"node {zone} in zone {zone} is lost" in text("#problems"))
        wait_until("with effects and next step", lambda: "not replicated" in text(".cause ul") and text(".cause p"))
        wait_until("the zone is lost", lambda: f"Zone {zone}" in text(".zone.lost") and "down" in text(".zone.lost"))
        wait_until("the alert is listed", lambda: "firing" in text("#alerts"))
        page.screenshot("zone-cut")
        lab.run("heal")
        wait_until("it is healthy again", lambda: text("#verdict") == "Healthy", 120)
        loaded = browser.execute_script("return performance.getEntriesByType('resource').map((each) => each.name)")
        check(loaded and all(each.startswith(url) for each in loaded), "nothing is loaded from elsewhere")
        page.check_console()
    shop.deploy()
    wait_until("all is resolved", lambda: len(receivers.notices("resolved")) == len(receivers.notices("firing")))


def markup_service():
    """A service whose problem quotes its constraint."""
    return {"image": "example/shop:1", "deploy": {"placement": {"constraints": [f"node.labels.note == {MARKUP}"]}}}
