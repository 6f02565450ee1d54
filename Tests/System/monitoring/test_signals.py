"""Metrics, logs, traces and uptime."""

import json
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

import lab
import monitored_shop as shop
import pytest
from checks import Failure, check, wait_until
from receivers import URL, fetch

PROMETHEUS = lab.ROOT / "deploy/prometheus"


def promtool(*arguments, text=None):
    result = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True, check=False)
    check(result.returncode == 0, f"promtool {' '.join(arguments[:2])} {result.stderr.strip()}")


def query(expression):
    answer = json.loads(fetch(f"http://{lab.address('a')}:9090/api/v1/query?query={quote(expression)}")[1] or "{}")
    return [float(each["value"][1]) for each in answer.get("data", {}).get("result", [])]


def start_prometheus(directory):
    """In zone a, with the shipped configuration."""
    text = (PROMETHEUS / "prometheus.yml").read_text().replace("15s", "1s")
    for index, zone in enumerate("abc"):
        text = text.replace(f"10.0.{index + 1}.10", lab.address(zone))
    (directory / "prometheus.yml").write_text(text.replace("alerts.yml", str(PROMETHEUS / "alerts.yml")))
    options = f"--config.file={directory}/prometheus.yml --storage.tsdb.path={directory}/data"
    lab.run("exec", "a", "sh", "-c", f"prometheus {options} >{directory}/log 2>&1 & echo $! >{directory}/pid")
    wait_until("Prometheus is ready", lambda: fetch(f"http://{lab.address('a')}:9090/-/ready")[0] == 200)


@pytest.mark.lab(shop.Shop(), first=True)
def test_metrics():
    """Prometheus scrapes the managers and finds the tasks; promtool accepts metrics and rules; tercet top."""
    requests = 'tercet_service_requests_total{service="shop/web",code="%s"'
    before = [shop.metric(requests % code) for code in ("2xx", "4xx")]
    shop.visit(50)

    def counted():
        return [shop.metric(requests % code) - old for code, old in zip(("2xx", "4xx"), before, strict=True)]

    # Varnish's probes add to the first.
    wait_until("requests are counted once, by status class", lambda: counted()[0] >= 40 and counted()[1] == 10)
    promtool("check", "metrics", text=shop.exposition("a"))
    promtool("check", "rules", str(PROMETHEUS / "alerts.yml"))
    promtool("test", "rules", str(Path(__file__).with_name("alerts.test.yml")))
    with tempfile.TemporaryDirectory() as name:
        try:
            start_prometheus(Path(name))
            wait_until("it scrapes three managers", lambda: query('sum(up{job="tercet"})') == [3])
            wait_until("and the tasks, by discovery", lambda: query('answer{service="shop/talker"}') == [42, 42])
            shares = 'tercet_task_memory_bytes / tercet_task_memory_limit_bytes{service="shop/talker"}'
            wait_until("memory is shown against its limit", lambda: [0 < x < 1 for x in query(shares)] == [True] * 2)
            wait_until("each node has its disk space", lambda: query("count(tercet_disk_free_bytes > 0)") >= [3])
        finally:
            with suppress(Failure, OSError):
                lab.run("exec", "a", "kill", "-KILL", (Path(name) / "pid").read_text().strip())

    def total(service):
        services = json.loads(lab.tercet("top", "--json"))["services"]
        return next(each["total"] for each in services if each["name"] == service)

    talker = total("shop/talker")
    check(talker["memoryLimitBytes"] == 64 << 20 and talker["cpuLimitCores"] == 1, "tercet top adds the tasks up")
    wait_until("and measures the health checks' processor time", lambda: total("shop/web").get("cpuCores", 0) > 0)
    lab.show("exec", "c", "tercet", "top", "--tasks")


def check_no_secret(receivers):
    sent = b"".join(receivers.bodies) + "".join(shop.exposition(zone) for zone in "abc").encode()
    check([each for each in shop.SECRETS if each.encode() in sent] == [], "no secret was exported")


@pytest.mark.lab(shop.Shop(), first=True)
def test_telemetry(receivers):
    """oteltest decodes logs, metrics and the traces of a deploy and a backup. Secrets are masked."""

    def lines():
        return [each for each in receivers.logs() if each["all"]["service.name"] == "talker"]

    wait_until("container logs arrive", lambda: len(lines()) >= 4)
    tasks = {task["id"]: task for each in json.loads(lab.tercet("ps", "--json"))["services"] for task in each["tasks"]}
    first = [each for each in lines() if each["all"]["log.iostream"] == "stdout"]
    check(
        {each["body"]["stringValue"] for each in first} == {f"key=*** variable=*** endpoint={URL}"},
        "the service got its OTEL variables, and its secrets are masked",
    )
    latest = first[-1]["all"]
    zone = tasks[latest["service.instance.id"]]["zone"]
    check((latest["service.namespace"], latest["cloud.availability_zone"]) == ("shop", zone), "with stack, task, zone")

    def managers():
        return {each["all"]["host.name"] for each in receivers.logs() if each["all"]["service.name"] == "tercetd"}

    wait_until("all managers' logs arrive", lambda: managers() == set("abc"))

    def found(name):
        return [each for each in receivers.items("Metrics", "metrics") if each["name"] == name]

    wait_until("counters arrive", lambda: any(each["sum"]["isMonotonic"] for each in found("tercet_export_sent_total")))
    wait_until("histograms arrive", lambda: found("tercet_export_duration_seconds"))
    point = found("tercet_export_duration_seconds")[-1]["histogram"]["dataPoints"][0]
    check(sum(map(int, point["bucketCounts"])) == int(point["count"]) > 0, "their buckets add up")
    wait_until("gauges arrive", lambda: found("tercet_raft_has_leader")[-1]["gauge"]["dataPoints"][0]["asDouble"] == 1)
    steps = {each["name"] for each in receivers.await_trace("deploy shop")}
    check({"roll out shop/web", "start shop/web.1", "start shop/web.2"} <= steps, "the deploy has its steps as spans")
    lab.tercet("backup", "create", "shop")
    steps = [each["name"] for each in receivers.await_trace("backup shop")]
    check(len(steps) > 1, f"so has the backup: {steps}")
    check_no_secret(receivers)


@pytest.mark.lab(shop.Shop(), first=True)
def test_uptime(receivers):
    """A site is up, then down from one, two and all zones; heartbeats and one alert follow."""
    wait_until("it is up from three zones", lambda: [each["zone"] for each in shop.uptime()["zones"]] == list("abc"))
    days = (shop.uptime()["certificateExpiresMilliseconds"] / 1000 - time.time()) / 86400
    check(99 < days <= 100, "the certificate's end is known")
    shop.refused.add("b")
    wait_until("it is down from one zone", lambda: shop.uptime()["summary"] == "down from zone b")
    lab.show("exec", "c", "tercet", "uptime")
    wait_until("heartbeats say so", lambda: receivers.heartbeats[-1]["msg"] == "down from zone b: status 503")
    check(receivers.heartbeats[-1]["status"] == "up" and not receivers.notices("firing"), "which is no outage")
    shop.refused.add("c")
    alert = receivers.await_alert("site_down", since=time.monotonic())
    check(alert["summary"] == f"{shop.SITE} is down from zones b, c: status 503", "the alert names URL and reason")
    shop.refused.add("a")
    wait_until("it is down for everyone", lambda: shop.uptime()["summary"] == "down for everyone")
    wait_until("heartbeats say down", lambda: receivers.heartbeats[-1]["status"] == "down")
    shop.refused.clear()
    receivers.check_single(alert)
    check(receivers.heartbeats[-1]["status"] == "up" and "ping" in receivers.heartbeats[-1], "and up again")


def resident_mib(zone):
    return shop.metric("process_resident_memory_bytes", zone) / 2**20


def flood(lines_a_second, seconds):
    """Starts a service in zone a that logs lines of 100 bytes."""
    batch = f"busybox yes {'x' * 99} | head -n {lines_a_second // 10}"
    loop = f"for i in $$(busybox seq {seconds * 10}); do {batch} & busybox sleep 0.1; done; exec busybox sleep 600"
    service = {"image": "example/shop:1", "command": ["sh", "-c", loop], "stop_grace_period": "1s"}
    service["deploy"] = {"placement": {"constraints": ["node.zone == a"]}}
    shop.deploy_text("flood", json.dumps({"services": {"flood": service}}))


def open_incidents():
    alerts = json.loads(lab.tercet("alert", "ls", "--open", "--json"))["alerts"]
    return {each["id"] for each in alerts if each["kind"] not in ("receiver_failing", "disk_filling")}


# Its late alerts would reach the next test.
@pytest.mark.full
@pytest.mark.lab(shop.Shop(), reusable=False)
def test_bad_receivers(receivers):
    """Receivers that are down, slow or answer 429 hold up no intent and no failover. Buffers are bounded."""
    incidents = set()
    for replicas, mode in enumerate(["down", "slow", "busy"], 3):
        receivers.mode = mode
        receivers.refusals.clear()
        wait_until(f"the managers find the receivers {mode}", lambda: len(receivers.refusals) >= 6)
        # The receivers keep failing, so a step that waited for them would never end.
        lab.tercet("scale", f"shop/web={replicas}", "--timeout", "30s")
        primary = shop.database()["primary"]
        # The manager first: it would restart Postgres, and a primary that still streams has 30 s of grace.
        lab.run("kill", primary)
        lab.run("postgres", primary, "crash")

        def has_moved(old=primary):
            database = shop.database()
            return database["writable"] and database.get("primary") == lab.other(old)

        wait_until("the database fails over", has_moved, 30)
        wait_until("an alert opens", open_incidents)
        incidents |= open_incidents()
        lab.run("start", primary)
        shop.wait_until_healthy(apart_from="receiver_failing")
        # The next failover would become part of an alert that is still open.
        wait_until("the alert is resolved", lambda: not open_incidents())

    def attempts():
        return [at for at, source, path in receivers.refusals if source == lab.address("c") and path == "/v1/metrics"]

    # The delay from the earlier modes may be 40 s.
    wait_until("the witness has sent its metrics three times", lambda: len(attempts()) >= 3, 90)
    times = attempts()
    check(min(b - a for a, b in zip(times, times[1:], strict=False)) > 2.9, "Retry-After is honoured")
    before = resident_mib("a")
    flood(20_000, 15)
    dropped = 'tercet_export_dropped_total{destination="logs"}'
    wait_until("log lines are dropped and counted", lambda: shop.metric(dropped, "a") > 150_000, 120)
    check(resident_mib("a") - before < 30, f"the manager has grown by {resident_mib('a') - before:.0f} MiB")
    lab.tercet("remove", "flood", "-y")
    receivers.counts_only, receivers.mode = True, "up"

    def reported():
        return {each["id"] for each in receivers.notices("resolved")}

    wait_until("the three incidents are reported late", lambda: len(incidents) >= 3 and incidents <= reported(), 120)
    shop.deploy()
    shop.wait_until_healthy()
    check_no_secret(receivers)
