"""One-off containers, ended tasks, and a stack's return from an export."""

import json

import cluster
import lab
import pytest
from checks import check, wait_until
from shop_cluster import Shop, fetch, new_path, remove, stack_file

pytestmark = pytest.mark.lab(Shop())


def deploy(stack, command, sections=None, **keys):
    service = {"image": "example/shop:1", "command": ["sh", "-c", command], "stop_grace_period": "0s", **keys}
    file = stack_file(json.dumps({"services": {"app": service}, **(sections or {})}))
    lab.tercet("deploy", "--detach", "--stack", stack, file)


def test_run():
    """The container has the service's environment and network, and its exit code is the command's."""
    line = """psql "$DATABASE_URL" -Atc 'SELECT current_user'; exit 7"""
    done = cluster.tercet("run", "shop/web", "--", "sh", "-c", line, exit_codes=(7,))
    check(done.stdout.split() == ["shop"], f"it has reached the database: {done}")


def test_ended_task():
    """A failed task's output and exit code outlast its container."""
    deploy("ended", "echo last words; exit 3", deploy={"restart_policy": {"condition": "none"}})

    def ended():
        return json.loads(lab.tercet("ps", "ended", "--all", "--json"))["ended"]

    wait_until("ps lists it", lambda: [(each["state"], each["exitCode"]) for each in ended()] == [("failed", 3)])
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "container", "prune", "--force")
    check("last words" in lab.tercet("logs", "ended/app"), "its output is kept")
    remove("ended")


def test_export_and_import():
    """An import brings back a removed stack with its secret, which the file does not show."""
    secret = new_path("secret")
    secret.write_text(f"the text of {secret.name}")
    sections = {"secrets": {"key": {"file": str(secret)}}}
    deploy("vault", "exec httpd -f -p 8080 -h /run/secrets", sections, secrets=["key"], ports=["8092:8080"])
    export = new_path("export")
    lab.tercet("cluster", "export", str(export))
    check(secret.read_bytes() not in export.read_bytes(), "the export is encrypted")
    remove("vault")
    services = json.loads(lab.tercet("ps", "--json"))["services"]
    check("vault" not in lab.tercet("secret", "ls") + str(services), "the stack and its secret are gone")
    wait_until("its container has stopped", lambda: "vault" not in lab.tercet("ps"))
    authority = str(lab.DIRECTORY / "cluster/authority")
    lab.tercet("cluster", "import", str(export), "--authority", authority, "--stack", "vault")
    wait_until("the secret is served", lambda: fetch("a", 8092, "/key")[1] == secret.read_text())
    remove("vault")
