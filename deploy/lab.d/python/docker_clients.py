# mypy: ignore-errors
"""Docker's own clients as a CI job uses them: from zone c, over ssh to a manager. Needs 'deploy/install swarm'."""

import json
import re
import subprocess
import threading
from contextlib import contextmanager
from dataclasses import dataclass

import lab
from checks import Failure, check, say, wait_until

WORK = lab.DIRECTORY / "ssh"
SOCKET = "unix:///run/tercet/swarm.sock"
PROGRAMS = {"debian": "/usr/bin/docker", "29": "/opt/tercet-docker-29/bin/docker"}


def start_sshd():
    """One server in each data zone, with keys of its own and the manual's forced command. They end with the lab."""
    (WORK / "bin").mkdir(parents=True)
    for key in "host", "client":
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", WORK / key], check=True)
    forced = re.search(r'restrict,command=".*"', (lab.ROOT / "deploy/docs/guide/access.md").read_text())[0]
    (WORK / "authorized_keys").write_text(f"{forced} {(WORK / 'client.pub').read_text()}")
    (WORK / "known_hosts").write_text(f"* {(WORK / 'host.pub').read_text()}")
    (WORK / "ssh_config").write_text(
        f"IdentityFile {WORK}/client\nIdentitiesOnly yes\nIdentityAgent none\n"
        f"UserKnownHostsFile {WORK}/known_hosts\nBatchMode yes\n"
    )
    # Docker runs the first `ssh` on the path, and has no option for its configuration.
    (WORK / "bin/ssh").write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F {WORK}/ssh_config "$@"\n')
    (WORK / "bin/ssh").chmod(0o755)
    for zone in lab.DATA_ZONES:
        (WORK / f"sshd_{zone}").write_text(
            f"ListenAddress {lab.address(zone)}\nHostKey {WORK}/host\nAuthorizedKeysFile {WORK}/authorized_keys\n"
            "PermitRootLogin forced-commands-only\nPasswordAuthentication no\nStrictModes no\nPidFile none\n"
        )
        server = f"/usr/sbin/sshd -f {WORK}/sshd_{zone} -E {WORK}/sshd_{zone}.log"
        lab.run("exec", zone, "bash", "-c", f"mkdir -p /run/sshd && {server}")
        wait_until(f"Docker reaches {zone} over ssh", lambda zone=zone: Client("debian", zone)("node", "ls"), 20)


@dataclass
class Client:
    version: str
    manager: str = "a"
    user: str = "root"

    def command(self, *arguments, variables=None, seconds=300):
        settings = {
            "DOCKER_HOST": f"ssh://{self.user}@{lab.address(self.manager)}",
            "DOCKER_CONFIG": WORK / "docker",
            "PATH": f"{WORK}/bin:/usr/bin:/bin",
            **(variables or {}),
        }
        command = [lab.SCRIPT, "exec", "c", "env", *(f"{name}={value}" for name, value in settings.items())]
        return [*command, "timeout", str(seconds), PROGRAMS[self.version], *map(str, arguments)]

    def attempt(self, *arguments, **options):
        command = self.command(*arguments, **options)
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def __call__(self, *arguments, **options):
        """Returns both outputs."""
        result = self.attempt(*arguments, **options)
        if result.returncode != 0:
            words = " ".join(map(str, arguments))
            raise Failure(f"'docker {words}' ended with {result.returncode}:\n{result.stdout[-900:]}{result.stderr}")
        return result.stdout + result.stderr

    def deploy(self, stack, *files, **variables):
        """Returns when the stack has converged. The images are local, so no registry is asked."""
        # Only newer clients can wait.
        waits = ["--detach=false"] if self.version == "29" else []
        options = ["--prune", "--with-registry-auth", "--resolve-image", "never", *waits]
        self("stack", "deploy", *options, *(f"--compose-file={file}" for file in files), stack, variables=variables)
        say(f"Docker {self.version} has deployed {stack}")
        if waits:
            check(is_served(stack), "the client has waited for every task")
        wait_until_converged(stack)


def services(stack):
    """Empty if there is no such stack."""
    listed = json.loads(lab.tercet("ps", "--json"))["services"]
    return {each["name"].partition("/")[2]: each for each in listed if each["name"].startswith(f"{stack}/")}


def is_served(stack):
    def current(service):
        return [task for task in service["tasks"] if task["wanted"] and task["phase"] in ("well", "serving")]

    return all(len(current(each)) >= each["wanted"] for each in services(stack).values())


def wait_until_converged(stack):
    def is_converged():
        return all(each["converged"] or each.get("job") for each in services(stack).values())

    wait_until(f"{stack} has converged", is_converged, 240)


def fingerprint(stack):
    """Equal before and after a deployment that changes nothing."""
    return {
        name: (each["revision"], each["wanted"], sorted(task["id"] for task in each["tasks"]))
        for name, each in services(stack).items()
    }


@contextmanager
def under_load(request, clients=2):
    """Fails if any request does."""
    stopping, results = threading.Event(), []

    def repeat():
        while not stopping.wait(0.05):
            try:
                request()
                results.append(None)
            except (Failure, OSError) as failure:
                results.append(failure)

    threads = [threading.Thread(target=repeat, daemon=True) for _ in range(clients)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        for thread in threads:
            thread.join()
    errors = [each for each in results if each]
    check(len(results) > 10 and not errors, f"none of {len(results)} requests failed {errors[:3] or ''}")


def go_through_lifecycle(docker, stack, files, service, wait_until_served, request):
    """Deploys, deploys again, updates, scales, rolls back and removes. STACK_PARAM is the service's image tag."""
    docker.deploy(stack, *files)
    wait_until_served()
    before = fingerprint(stack)
    check(not {"db", "purger"} & set(before), "the replaced services are not deployed")
    docker.deploy(stack, *files)
    check(fingerprint(stack) == before, "a second deployment changes nothing")

    def tags():
        return [task["image"].rpartition(":")[2] for task in services(stack)[service]["tasks"]]

    with under_load(request):
        docker.deploy(stack, *files, STACK_PARAM="2")
        check(tags() == ["2"] * 2, "both tasks have the new image")
        docker("service", "scale", f"{stack}_{service}=3")
        check(is_served(stack) and tags() == ["2"] * 3, "the client has waited for a third task")
        docker("service", "rollback", f"{stack}_{service}")
        wait_until_converged(stack)
        wait_until("Docker's rollback has undone the scale", lambda: tags() == ["2"] * 2)
        lab.tercet("rollback", f"{stack}/{service}")
        wait_until_converged(stack)
        check(tags() == ["latest"] * 2, "Tercet's rollback has restored the image")
    docker("stack", "rm", stack)
    check(not services(stack), "the services are removed")
    check([each["writable"] for each in lab.status()["databases"]] == [True], "the database is still there")
