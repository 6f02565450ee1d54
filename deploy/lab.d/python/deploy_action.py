# mypy: ignore-errors
"""Behaves as kitconcept/docker-stack-deploy, with which cookieplone's projects deploy. Needs docker_clients' sshd."""

import lab
from checks import check
from docker_clients import WORK, Client
from timing import within

USER = "plone"
docker = Client("29", user=USER)


def add_user():
    """Only the zone's own /etc gets it."""
    options = ["--no-log-init", "--home-dir", "/", "--password", "*", "--groups", "docker", "--shell", "/bin/bash"]
    lab.run("exec", docker.manager, "useradd", *options, USER)


def run(stack, file, **variables):
    """The images are local, so no registry is asked."""
    name = lab.run("exec", "c", str(WORK / "bin/ssh"), "-n", f"{USER}@{lab.address(docker.manager)}", "whoami")
    check(name.strip() == USER, "ssh answers whoami with the user's name")
    options = ["--with-registry-auth", "--resolve-image=never", "-c", file]
    docker("stack", "deploy", *options, stack, variables={"STACK_NAME": stack, **variables})
    for service in docker("stack", "services", "--quiet", stack).split():
        within(480, f"service {service} has settled", lambda service=service: has_settled(service), interval=5)


def has_settled(service):
    update = docker("service", "inspect", "--format", "{{with .UpdateStatus}}{{.State}}{{end}}", service).strip()
    # The action gives up at once.
    assert update != "paused" and not update.startswith("rollback"), f"the update of {service} is {update}"
    replicas = docker("service", "ls", "--filter", f"id={service}", "--format", "{{.Replicas}}")
    running, desired = replicas.split()[0].split("/")
    return running == desired and update in ("", "completed")
