"""An outage reaches a person, and ordinary work does not."""

import json
import shutil
import subprocess
import time
from pathlib import Path

import lab
import monitored_shop as shop
import pytest
from checks import check, wait_until

pytestmark = [pytest.mark.lab(shop.Shop()), pytest.mark.full]


def in_zone(zone, *command):
    """The exit code, and both outputs."""
    result = subprocess.run(
        [lab.SCRIPT, "exec", zone, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    print(result.stdout + result.stderr)
    return result.returncode, result.stdout + result.stderr


def deploy(status, *options):
    chain, key = lab.DIRECTORY / "app.pem", lab.DIRECTORY / "app.key"
    if not chain.exists():
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100 -subj /CN=app.test".split()
            + ["-addext", "subjectAltName=DNS:app.test", "-out", chain, "-keyout", key],
            capture_output=True,
            check=True,
        )
    variables = [f"STATUS={status}", f"CHAIN={chain}", f"KEY={key}"]
    file = str(Path(__file__).with_name("answering.yml"))
    return in_zone("c", "env", *variables, "tercet", "deploy", "-c", file, *options, "app")


def in_task(script):
    for zone in lab.DATA_ZONES:
        for container in lab.docker(zone, "ps", "-q", "--filter", "name=app_web").split():
            lab.docker(zone, "exec", container, "sh", "-c", script)


def codes():
    return [each["code"] for each in lab.status()["problemDetails"]]


@pytest.fixture
def app(receivers):
    code, output = deploy(200)
    check(code == 0 and "5xx" not in output, "a version that works is deployed without a warning")
    yield
    print(lab.tercet("status"))
    lab.tercet("remove", "app", "-y")


def test_stops_listening(receivers, app):
    """The application closes its port, and its container keeps running."""
    in_task("busybox killall nc")
    began = time.monotonic()
    alert = receivers.await_alert("service_down", since=began)
    check(alert["at"] - began < 60 and "app/web" in alert["summary"], "it names the service within a minute")
    lab.tercet("restart", "app/web")
    receivers.check_single(alert)


def test_only_errors(receivers, app):
    """A version answers only 500. It has no visitor, no health check and no uptime label."""
    code, output = deploy(500)
    check("5xx" in output and "tercet rollback app/web" in output, "the deploy says so, with the remedy")
    check(code == 0, "its exit code stays")
    alert = receivers.await_alert("service_errors", since=time.monotonic())
    for zone in "abc":
        status = lab.tercet("status", "--check", "--manager", zone, exit_codes=(6,))
        check("[service_errors]" in status and "Visitors may get errors" in status, f"the status of {zone} says so")
    check("5xx" not in deploy(404)[1], "the next version is not blamed for those errors, or for a 404")
    receivers.check_single(alert)


def test_hung_host(receivers, app):
    """The application accepts requests, and answers none."""

    def state():
        checks = json.loads(lab.tercet("uptime", "--json"))["checks"]
        return [each["state"] for each in checks if each["url"] == "https://app.test/"]

    wait_until("the host is watched without a label", lambda: state() == ["up"])
    in_task("echo hang >/tmp/status")
    alert = receivers.await_alert("host_down", since=time.monotonic())
    in_task("echo 200 >/tmp/status")
    receivers.check_single(alert)


def test_damaged_log_store(receivers):
    """The witness's log store is overwritten in part, and then put back."""
    configuration = str(lab.DIRECTORY / "cluster/c/tercetd.yaml")
    command = [lab.program("tercetd"), "--check", "-c", configuration]
    check(in_zone("c", *command)[0] == 0, "the check passes beside a running manager")
    lab.run("stop", "c")
    check(in_zone("c", *command)[0] == 0, "and on an intact store")
    (store,) = (lab.DIRECTORY / "c").rglob("raft.sqlite")
    intact = shutil.copytree(store.parent, lab.DIRECTORY / "intact", dirs_exist_ok=True)
    with store.open("r+b") as file:
        file.seek(4096)
        file.write(b"\x55" * 16384)
    for log in store.parent.glob("raft.sqlite-wal"):
        log.write_bytes(b"")
    before = {each.name: each.read_bytes() for each in store.parent.glob("raft.*")}
    code, output = in_zone("c", *command)
    check(code == 1 and "is damaged" in output and "is valid" not in output, "the check fails with the cause")
    check(before == {each.name: each.read_bytes() for each in store.parent.glob("raft.*")}, "it changes no file")
    alert = receivers.await_alert("node_lost")
    check(in_zone("c", lab.program("tercetd"), "-c", configuration)[0] == 1, "the manager does not start")
    wait_until("the status has the cause", lambda: "log_store_damaged" in codes())
    status = " ".join(lab.tercet("status", "--check", exit_codes=(6,)).split())
    print(status)
    check("rejoins by itself" not in status and "tercet machine remove c" in status, "and the right remedy")
    for each in intact.glob("raft.*"):
        shutil.copy(each, store.parent)
    shop.start_managers(["c"])
    shop.wait_until_healthy()
    receivers.check_single(alert)


@pytest.mark.lab(shop.Shop(), reusable=False)
def test_halt_on_full_disk(receivers):
    """The witness's log is on a small disk, which fills while the manager runs."""
    (store,) = (lab.DIRECTORY / "c").rglob("raft.sqlite")
    directory, copy = store.parent, lab.DIRECTORY / "moved"

    def move_log(command):
        # A halted manager may have ended already.
        lab.run("stop", "c", exit_codes=(0, 1))
        script = f"cp -a {directory} {copy} && {command} {directory} && cp -a {copy}/. {directory} && rm -r {copy}"
        check(in_zone("c", "sh", "-c", script)[0] == 0, "the log is moved")

    def has_halted():
        # SQLite reuses its files' space, so one entry may not need any.
        lab.tercet("node", "label", "a", f"filler={time.time()}", "--detach", "--manager", "a")
        return "node_lost" in codes()

    move_log("mount -t tmpfs -o size=64m,mode=700 small")
    shop.start_managers(["c"])
    shop.wait_until_healthy()
    in_zone("c", "dd", "if=/dev/zero", f"of={directory}/filler", "bs=4k")
    wait_until("the manager halts", has_halted, 60)
    wait_until("the status has the cause", lambda: "log_store_refused" in codes())
    (message,) = (each["message"] for each in lab.status()["problemDetails"] if each["code"] == "log_store_refused")
    check("has halted" in message and "is full" in message, f"it names the full disk: {message}")
    in_zone("c", "rm", f"{directory}/filler")
    move_log("umount")
    shop.start_managers(["c"])
    lab.tercet("node", "label", "a", "--remove", "filler")
    shop.wait_until_healthy()


def test_ordinary_work(receivers, app):
    """A deploy, a switchover, maintenance with restarts, and pauses within the tolerance."""
    lab.tercet("cluster", "settings", "tolerance=5s")
    deploy(204)
    lab.tercet("db", "promote", "shop")
    shop.wait_until_healthy()
    restart = f"{lab.SCRIPT} stop $TERCET_NODE && sleep 10 && {lab.SCRIPT} manager $TERCET_NODE start"
    print(lab.tercet_outside("maintain", "--settle", "1s", "--run", restart))
    shop.wait_until_healthy()
    for zone in lab.DATA_ZONES:
        lab.run("pause", zone, "--for", "4")
        shop.wait_until_healthy()
    lab.run("cut", "all", "--for", "4")
    shop.wait_until_healthy()
    # Alerts are sent in order, so this one shows that no other is on its way.
    shop.deploy(REPORT="exit 3")
    lab.tercet("job", "run", "shop/report", exit_codes=(1,))
    alert = receivers.await_alert("job_failed")
    shop.deploy()
    lab.tercet("job", "run", "shop/report")
    receivers.check_single(alert)
    lab.tercet("cluster", "settings", f"tolerance={round(lab.tolerance_seconds() * 1000)}ms")
