"""Secrets and configs in containers."""

from contextlib import contextmanager

import cluster
import lab
import pytest
from shop_cluster import containers, logs
from three_zones import ThreeZones, bash, run, running
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())

# The stack is named after its directory.
WORK = lab.DIRECTORY / "vault"
FILE = str(WORK / "stack.yml")
# Every secret value starts with it.
MARKER = "s3cr3t-9f1c"
STACK = r"""
services:
  app:
    image: example/shop:1
    entrypoint: [busybox, sh, -c, "busybox grep -q bad /run/secrets/token || exec busybox sleep 600; exit 1"]
    user: "0"
    read_only: true
    stop_signal: SIGKILL
    environment: {API_TOKEN: %s-environment}
    secrets: [smtp, {source: token, uid: "103", gid: "104", mode: 0440}]
    configs: [{source: hello, mode: 0555}]
    deploy:
      placement: {constraints: [node.zone == b]}
      update_config: {failure_action: rollback, monitor: 2s}
      rollback_config: {monitor: 1s}
secrets: {token: {file: token}, smtp: {external: true}}
configs: {hello: {content: "#!/bin/sh\necho hello\n"}}
"""


def write(name, value):
    (WORK / name).write_text(f"{MARKER}-{value}")
    return str(WORK / name)


def inside(*command):
    return lab.docker("b", "exec", containers("b", "vault_app")[0], *command).strip()


def check_secret(name, value):
    assert inside("busybox", "cat", f"/run/secrets/{name}") == f"{MARKER}-{value}"


def deploy(exit_code=0):
    return cluster.tercet("deploy", FILE, "--timeout", "60s", exit_codes=(exit_code,))


@contextmanager
def vault():
    WORK.mkdir(exist_ok=True)
    (WORK / "stack.yml").write_text(STACK % MARKER)
    write("token", "one")
    lab.tercet("secret", "create", "smtp", write("smtp", "smtp"))
    deploy()
    yield
    lab.tercet("remove", "vault", "-y")
    lab.tercet("secret", "rm", "smtp")
    within(30, "the node has removed the files", lambda: not bash("b", "find /run/tercet -path '*/secrets-*' -type f"))


def test_secret_life_cycle():
    """Secrets reach containers on a tmpfs, roll out, roll back, and are found nowhere else."""
    with vault():
        assert inside("busybox", "stat", "-c", "%u:%g %a", "/run/secrets/token") == "103:104 440"
        assert inside("busybox", "stat", "-f", "-c", "%T", "/run/secrets/token") == "tmpfs"
        assert inside("/hello") == "hello"
        check_secret("smtp", "smtp")

        write("token", "two")
        plan = cluster.tercet("plan", FILE, exit_codes=(2,))
        assert "~ secret vault_token" in plan.stdout
        deploy()
        check_secret("token", "two")

        write("token", "bad")
        failed = deploy(exit_code=3)
        check_secret("token", "two")

        lab.tercet("secret", "create", "smtp", write("smtp", "new"), "--replace")
        check_secret("smtp", "new")

        assert MARKER not in f"{plan} {failed} {logs()}"
        for command in "status --json", "log", "ps --json", "secret ls --json":
            assert MARKER not in lab.tercet(*command.split())
        for zone in "abc":
            assert MARKER not in bash(zone, "ps -eww -o args")
            assert run("grep", "-rlF", MARKER, lab.DIRECTORY / zone / "tercet").returncode == 1


@pytest.mark.full
def test_secrets_after_reboot():
    """A task has them again after its machine has rebooted."""
    with vault():
        old = running("vault_app", "b")
        lab.run("crash", "b")
        lab.run("start", "b")
        within(60, "a new task runs", lambda: len(now := running("vault_app", "b")) == 1 and now != old)
        check_secret("token", "one")
