"""The Plone example with its monitoring.yml."""

import json
import os
import time

import lab
import shop
import stack
from checks import check, wait_until
from client import Visitor
from receivers import URL, fetch


def start(receivers):
    receivers.start()
    os.environ.update(OTLP_ENDPOINT=URL, PLONE_URL=f"http://{lab.address('a')}/")
    stack.start(overrides=["monitoring.yml"])


def repair(_):
    stack.wait_until_healthy()


def trace(receivers):
    """One trace runs from Traefik through Plone to its SQL queries, and Traefik's metrics are found."""
    # A search is never cached.
    Visitor("a").get_uncached("/search")

    def path_to_sql():
        spans = {each["spanId"]: each for each in receivers.spans()}
        for span in spans.values():
            if span["all"].get("db.system") == "postgresql":
                path = [span]
                while parent := spans.get(path[0].get("parentSpanId")):
                    path.insert(0, parent)
                if path[0]["all"]["service.name"] == "traefik" and "parentSpanId" not in path[0]:
                    return [f"{each['all']['service.name']}: {each['name']}" for each in path]
        return None

    wait_until("a query descends from a request to Traefik", path_to_sql)
    check(path_to_sql()[-2].startswith("backend: GET"), " → ".join(path_to_sql()))
    targets = json.loads(fetch(f"http://{lab.address('c')}:7480/v1/targets")[1])
    check([each["labels"]["service"] for each in targets] == ["plone/traefik"] * 2, "both Traefiks are targets")
    for each in targets:
        text = lab.run("exec", "a", "curl", "--silent", "--noproxy", "*", f"http://{each['targets'][0]}/metrics")
        check("traefik_config_reloads_total" in text, f"{each['targets'][0]} has Traefik's metrics")
    passwords = [os.environ[f"PLONE_{name}"] for name in ("DB_PASSWORD", "ADMIN_PASSWORD", "BACKUP_PASSPHRASE")]
    check(not any(each.encode() in body for each in passwords for body in receivers.bodies), "no password is exported")


def out_of_memory(receivers):
    """The kernel kills a backend: one alert names the cause."""
    (container,) = stack.containers("b", "backend")
    # Plone needs three times as much.
    lab.run("exec", "b", "docker", "update", "--memory", "64m", "--memory-swap", "64m", container, exit_codes=(0, 1))
    alert = receivers.await_alert("out_of_memory", since=time.monotonic())
    check("plone/backend on node b was killed: out of memory" in alert["summary"], "it names service, node and cause")
    check(shop.metric('tercet_service_oom_kills_total{service="plone/backend"') == 1, "the kill is counted")
    stack.wait_until_healthy()
    receivers.check_single(alert)


CASES = {"plone-trace": trace, "plone-oom": out_of_memory}
