"""Each incident gives one alert, and one notice of its end."""

import time

import lab
import monitored_shop as shop
import pytest
from checks import check, wait_until

pytestmark = pytest.mark.lab(shop.Shop())


def check_status_of_lost(zone):
    other = "b" if zone == "a" else "a"

    def head():
        text = lab.tercet("status", "--check", "--manager", other, exit_codes=(6,))
        return text.split("\n\n")[0].splitlines()[1:]

    def causes():
        return [line for line in head() if line.startswith("!")]

    lost = f"! node {zone} in zone {zone} is lost [node_lost]"
    wait_until("the status has one cause", lambda: causes() == [lost])
    served = f"Visitors can be served through {other}:"
    wait_until("it names the zone that serves", lambda: any(line.startswith(served) for line in head()))
    lines = head()
    print("\n".join(lines))
    effects = {line.split()[-1] for line in lines if line.startswith("  - ")}
    check({"[manager_unreachable]", "[database_not_replicated]"} <= effects, "the effects are below the cause")
    check(lines[0] == lost and any(line.startswith("  Next: ") for line in lines), "so is the next step")


def test_zone_cut(receivers):
    """The primary's zone is cut off: one alert and one cause in the status name it, and the failover has a trace."""
    zone = shop.database()["primary"]
    alert = receivers.await_alert("node_lost", since=lab.cut(zone))
    check(f"in zone {zone} is unreachable" in alert["summary"] and "failed over" in alert["summary"], "it names both")
    wait_until("the node is lost", lambda: "lost" in [each["health"] for each in lab.status()["nodes"]])
    check_status_of_lost(zone)
    lab.run("heal")
    shop.wait_until_healthy()
    receivers.check_single(alert)
    steps = [each["name"] for each in receivers.await_trace("failover shop")]
    check("promote" in steps and "serve without a secondary" in steps, f"it has its steps as spans: {steps}")


@pytest.mark.full
def test_leader_change(receivers):
    """A job fails, the leader is restarted, and the job succeeds."""
    shop.deploy(REPORT="echo no disk; exit 3")
    lab.tercet("job", "run", "shop/report", exit_codes=(1,))
    alert = receivers.await_alert("job_failed", since=time.monotonic())
    check("exit code 3" in alert["summary"] and "no disk" not in alert["summary"], "it has the code, and no output")
    shop.deploy()
    leader = lab.status()["leader"]["name"]
    lab.run("stop", leader)
    shop.start_managers([leader])
    lab.tercet("job", "run", "shop/report")
    receivers.check_single(alert)


@pytest.mark.full
def test_rollback(receivers):
    """A broken update is rolled back."""
    shop.deploy(SHOP_VERSION="broken", exit_codes=(3,))
    alert = receivers.await_alert("rollback")
    shop.deploy(SHOP_VERSION="2")
    receivers.check_single(alert)
    shop.deploy()


@pytest.mark.full
def test_crash_loop(receivers):
    """A service keeps crashing."""
    service = "{image: example/shop:1, command: [sh, -c, 'echo oops; exit 7'], deploy: {restart_policy: {delay: 1s}}}"
    shop.deploy_text("crash", f"services: {{app: {service}}}", "--detach")
    alert = receivers.await_alert("crash_loop")
    check("crash/app" in alert["summary"] and "exit code 7" in alert["summary"], "it names service and cause")
    check(shop.metric('tercet_service_restarts_total{service="crash/app"') >= 3, "the restarts are counted")
    lab.tercet("remove", "crash", "-y")
    receivers.check_single(alert)


@pytest.mark.full
def test_quorum(receivers):
    """Two managers are killed: the third reports it."""
    for zone in lab.DATA_ZONES:
        lab.run("kill", zone)
    alert = receivers.await_alert("quorum_lost", since=time.monotonic())
    check(alert["summary"] == "manager c in zone c has no quorum: it cannot reach a and b", "it names them")
    shop.start_managers(lab.DATA_ZONES)
    shop.wait_until_healthy()
    receivers.check_single(alert)
