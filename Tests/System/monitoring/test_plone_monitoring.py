"""The Plone example with its monitoring.yml."""

import json
import os
from contextlib import suppress

import lab
import monitored_shop as shop
import pytest
import stack
from checks import Failure, check, wait_until
from client import Editor, Visitor, text_file
from receivers import URL, Monitored, fetch


class MonitoredPlone(Monitored):
    needs = ("site",)

    def start(self, receivers):
        receivers.start()
        os.environ.update(OTLP_ENDPOINT=URL, PLONE_URL=f"http://{lab.address('a')}/")
        stack.start(overrides=["monitoring.yml"])


pytestmark = [pytest.mark.full, pytest.mark.lab(MonitoredPlone())]


def test_plone_trace(receivers):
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
    names = "DB_PASSWORD", "ADMIN_PASSWORD", "BACKUP_PASSPHRASE"
    passwords = [os.environ[f"PLONE_{name}"] for name in names]
    check(not any(each.encode() in body for each in passwords for body in receivers.bodies), "no password is exported")


def test_plone_out_of_memory(receivers):
    """The kernel kills a backend: one alert names the cause."""
    (container,) = stack.containers("b", "backend")
    (task,) = [each for each in stack.tasks("backend") if each["zone"] == "b"]
    used = shop.metric(f'tercet_task_memory_bytes{{service="plone/backend",task="{task["id"]}"', "b")
    limit = str(int(used) + (20 << 20))
    lab.docker("b", "update", "--memory", limit, "--memory-swap", limit, container)

    def is_killed():
        # Traefik takes turns between the backends, and an upload of 20 MB needs several times that.
        with suppress(Failure):
            Editor("b").create("", "File", title="Large", file=text_file("x" * (20 << 20)))
        return container not in stack.containers("b", "backend")

    wait_until("an upload has exceeded the backend's memory limit", is_killed)
    alert = receivers.await_alert("out_of_memory")
    check("plone/backend on node b was killed: out of memory" in alert["summary"], "it names service, node and cause")
    check(shop.metric('tercet_service_oom_kills_total{service="plone/backend"') == 1, "the kill is counted")
    stack.wait_until_healthy()
    receivers.check_single(alert)
