"""From a directory with a Dockerfile to a site on HTTPS, without a registry."""

import json

import pytest
from checks import check, wait_until
from machine_setups import FIRST

pytestmark = pytest.mark.full

DOCKERFILE = """
FROM scratch
COPY busybox /
COPY index.html /www/
CMD ["/busybox", "httpd", "-f", "-p", "8080", "-h", "/www"]
"""
COMPOSE = """
services:
  web:
    build: .
    stop_grace_period: 1s
    deploy:
      replicas: 2
      labels:
        tercet.route: www.example.org:8080
        tercet.route.directory: https://{issuer}:14000/dir
        tercet.route.authority: issuer
configs:
  issuer: {{file: /root/issuer.pem}}
"""


def page(machines, machine):
    return machines.command(f"curl -fsS --max-time 5 --connect-to ::{machine.address}: https://www.example.org/")


def serving_nodes(machines):
    (service,) = json.loads(machines.tercet("ps", "--json"))["services"]
    return sorted(task["node"] for task in service["tasks"] if task["phase"] == "serving")


def test_site_outlives_its_first_machine(empty):
    """Only the first machine gets images from the workstation. Its replacement serves them, also after a rollback."""
    empty.step("internet")
    empty.install_docker()
    workstation = empty.workstation
    workstation.run("systemctl", "stop", "registry")
    workstation.write("/root/site/Dockerfile", DOCKERFILE)
    workstation.write("/root/site/compose.yml", COMPOSE.format(issuer=workstation.address))
    empty.command("cp /usr/bin/busybox site")
    empty.add("root@a.example.org", *FIRST)
    for text in "first", "second":
        workstation.write("/root/site/index.html", text)
        print(empty.command("cd site; tercet deploy --build compose.yml"))
        check(page(empty, empty.a) == text, f"one deploy leads to the {text} page, with a trusted certificate")
    empty.command("docker system prune --all --force; systemctl stop docker.socket docker; rm -r site")

    empty.add("root@b.example.org", "--zone", "b")
    empty.add("root@c.example.org", "--zone", "c", "--witness")
    wait_until("the tasks are spread", lambda: serving_nodes(empty) == ["a", "b"], 120)
    empty.wait_until_healthy()
    d = empty.spare()
    empty.a.cut_power()
    wait_until("b runs both tasks", lambda: serving_nodes(empty) == ["b", "b"], 120)
    check(page(empty, empty.b) == "second", "b serves the site")

    empty.add("root@d.example.org", "--zone", "a", "--replace", "a", "--packages", "packages")
    empty.wait_until_healthy()
    empty.tercet("node", "drain", "b")
    check(serving_nodes(empty) == ["a", "a"] and page(empty, d) == "second", "the new machine serves the site alone")
    empty.tercet("rollback", "site/web")
    check(page(empty, d) == "first", "and it has the former image too")
