"""The Plone example's stack on the lab: its settings, images, deployment and state."""

import json
import os
import secrets
import shlex
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import lab
from checks import Failure, step, wait_until

EXAMPLE = lab.EXAMPLES / "plone"
HOST = "plone.example"
FILE = os.path.relpath(EXAMPLE / "stack.yml")
SETTINGS = lab.DIRECTORY / "plone/settings"
CERTIFICATE = lab.DIRECTORY / "plone/certificates/site.pem"
IMAGES = ("backend", "solr", "traefik", "varnish")
SOLR_LEADER_ZONE = "a"


def start(overrides: Sequence[str] = ()) -> None:
    """Starts whatever does not run yet. From then on this process is a visitor in zone c."""
    step("Three zones on this machine")
    lab.show("up")
    lab.run("heal")
    lab.join_network("c")
    load_settings()
    step("Images for both Docker engines")
    with ThreadPoolExecutor() as pool:
        list(pool.map(build_images, lab.DATA_ZONES))
    step("The stack (the first backend to start creates the site)")
    files = [FILE, *(os.path.relpath(EXAMPLE / name) for name in overrides)]
    lab.show("exec", "c", "tercet", "deploy", *(word for file in files for word in ("-c", file)), "plone")
    wait_until_healthy()


def load_settings() -> None:
    """Sets the stack file's variables. A lab gets its passwords and a self-signed certificate once."""
    if not SETTINGS.exists():
        SETTINGS.parent.mkdir(mode=0o700, exist_ok=True)
        CERTIFICATE.parent.mkdir(exist_ok=True)
        openssl = (
            f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN={HOST}"
            f" -addext subjectAltName=DNS:{HOST} -out {CERTIFICATE} -keyout {CERTIFICATE.with_suffix('.key')}"
        )
        lab.run("exec", "c", *shlex.split(openssl))
        SETTINGS.write_text(
            f"export PLONE_HOST={HOST}\n"
            f"export PLONE_CERTIFICATES={CERTIFICATE.parent}\n"
            f"export PLONE_DB_PASSWORD={secrets.token_hex(16)}\n"
            f"export PLONE_BACKUP_PASSPHRASE={secrets.token_hex(16)}\n"
            f"export PLONE_ADMIN_PASSWORD={secrets.token_hex(16)}\n"
        )
    for line in SETTINGS.read_text().splitlines():
        name, _, value = line.removeprefix("export ").partition("=")
        os.environ[name] = value


def build_images(zone: str) -> None:
    present = lab.docker(zone, "images", "--format", "{{.Repository}}:{{.Tag}}").split()
    if missing := [name for name in IMAGES if f"example/plone-{name}:1" not in present]:
        lab.show("exec", zone, os.path.relpath(EXAMPLE / "build-images"), *missing)


def tasks(service: str) -> Any:
    services = json.loads(lab.tercet("ps", "--json"))["services"]
    return next(each["tasks"] for each in services if each["name"] == f"plone/{service}")


def containers(zone: str, service: str) -> list[str]:
    return lab.docker(zone, "ps", "--quiet", "--filter", f"name=plone_{service}").split()


def log(service: str) -> str:
    return lab.tercet("logs", "--json", f"plone/{service}")


def database() -> Any:
    return next(each for each in lab.status()["databases"] if each["name"] == "plone")


def is_healthy() -> bool:
    status = lab.status()
    problems = [
        *status.get("problems", []),
        *(f"node {each['name']} is lost" for each in status["nodes"] if each["health"] != "ready"),
        *(f"{each['name']} has not converged" for each in status["services"] if not each["converged"]),
        *(f"database: {each['summary']}" for each in status["databases"] if not each["replicated"]),
        *(f"cache {each['name']} lags" for each in status["caches"] if each.get("lag") != 0),
    ]
    if problems:
        raise Failure("; ".join(problems))
    return sorted(task["zone"] for task in tasks("backend") if task["phase"] == "serving") == ["a", "b"] and all(
        len(containers(zone, "backend")) == 1 for zone in lab.DATA_ZONES
    )


def wait_until_healthy() -> None:
    wait_until("all tasks serve, one backend in each zone, and the database is replicated", is_healthy, seconds=300)


def move_primary(zone: str) -> None:
    if database()["primary"] != zone:
        lab.tercet("promote", "plone")
        wait_until_healthy()


if __name__ == "__main__":
    try:
        start()
    except Failure as failure:
        sys.exit(str(failure))
