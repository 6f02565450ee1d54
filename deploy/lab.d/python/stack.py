"""The Plone example's stack on the lab: its settings, images, deployment and state."""

import json
import math
import os
import secrets
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import lab
from checks import Failure, step, wait_until

EXAMPLE = lab.EXAMPLES / "plone"
HOST = "www.plone.test"
SETTINGS = lab.DIRECTORY / "plone/settings"
# The issuer's root, which is all that visitors trust.
CERTIFICATE = lab.DIRECTORY / "plone/root.pem"
IMAGES = ("backend", "solr", "traefik", "varnish")
SOLR_LEADER_ZONE = "a"
REPAIR = "plone/search-repair"
# As deploy/docs/plone.md recommends.
PROBE = "intervalMilliseconds: 500, timeoutMilliseconds: 1000"


def ingress_address() -> str:
    return lab.host(80)


def start(overrides: Sequence[str] = ()) -> list[str]:
    """Starts whatever does not run yet, and returns the deploy's warnings. This process is then a visitor in zone c."""
    prepare()
    step("The stack (the first backend to start creates the site)")
    warnings = deploy(overrides)
    wait_until_healthy()
    return warnings


def prepare(build: Callable[[str], None] | None = None) -> None:
    """Everything but the stack. `build` gives a zone other images than the example's."""
    step("Three zones on this machine")
    lab.show("up")
    lab.run("heal")
    lab.join_network("c")
    step("Images for both Docker engines; a stand-in for the internet, with an ACME issuer and a name server")
    with ThreadPoolExecutor() as pool:
        builds = pool.map(build, lab.DATA_ZONES) if build else pool.map(build_for_both, lab.DATA_ZONES[:1])
        os.environ.setdefault("TERCET_LAB_PROBE", PROBE)
        lab.run("outside", "up")
        lab.run("outside", "heal")
        if not SETTINGS.exists():
            create_settings()
        list(builds)
    load_settings()


def deploy(overrides: Sequence[str] = ()) -> list[str]:
    """Shows the deploy's warnings, and returns them."""
    files = [os.path.relpath(EXAMPLE / name) for name in ("stack.yml", "lab.yml", *overrides)]
    options = [word for file in files for word in ("-c", file)]
    errors = lab.show("exec", "c", "tercet", "deploy", *options, "plone")
    warnings = [line for line in errors.splitlines() if "warning: " in line]
    for line in warnings:
        print(" " * 11 + line, flush=True)
    return warnings


def create_settings() -> None:
    """A lab gets its issuer and its passwords once."""
    lab.run("issuer", "up", "--point", ingress_address())
    issuer = dict(line.split("=", 1) for line in lab.run("issuer", "env").splitlines())
    SETTINGS.parent.mkdir(mode=0o700, exist_ok=True)
    shutil.copyfile(issuer["ACME_ROOT"], CERTIFICATE)
    passwords = ("DB_PASSWORD", "BACKUP_PASSPHRASE", "ADMIN_PASSWORD")
    settings = {
        "PLONE_HOST": HOST,
        "PLONE_ADDRESS": f"{ingress_address()}/24",
        "PLONE_EMAIL": "admin@plone.test",
        **{name: issuer[name] for name in ("ACME_DIRECTORY", "ACME_AUTHORITY")},
        **{f"PLONE_{name}": secrets.token_hex(16) for name in passwords},
    }
    if os.environ.get("TERCET_LAB_TOLERANCE") != lab.DEFAULT_TOLERANCE:
        settings["PLONE_DB_TIMEOUT"] = str(math.ceil(2 * lab.tolerance_seconds()))
    SETTINGS.write_text("".join(f"export {name}={value}\n" for name, value in settings.items()))


def load_settings() -> None:
    """Sets the stack file's variables."""
    for line in SETTINGS.read_text().splitlines():
        name, _, value = line.removeprefix("export ").partition("=")
        os.environ[name] = value


def build_images(zone: str) -> None:
    present = lab.docker(zone, "images", "--format", "{{.Repository}}:{{.Tag}}").split()
    if missing := [name for name in IMAGES if f"example/plone-{name}:1" not in present]:
        lab.show("exec", zone, os.path.relpath(EXAMPLE / "build-images"), *missing)


def build_for_both(zone: str) -> None:
    """Two imports of the same files would count as different builds."""
    build_images(zone)
    present = lab.docker(lab.other(zone), "images", "--format", "{{.Repository}}:{{.Tag}}").split()
    if missing := [image for name in IMAGES if (image := f"example/plone-{name}:1") not in present]:
        copy = '"$0" exec "$1" docker save "${@:3}" | "$0" exec "$2" docker load --quiet'
        command = ["bash", "-o", "pipefail", "-c", copy, str(lab.SCRIPT), zone, lab.other(zone), *missing]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True)


def tasks(service: str) -> Any:
    services = json.loads(lab.tercet("ps", "--json"))["services"]
    return next(each["tasks"] for each in services if each["name"] == f"plone/{service}")


def containers(zone: str, service: str) -> list[str]:
    return lab.docker(zone, "ps", "--quiet", "--filter", f"name=plone_{service}").split()


def log(service: str) -> str:
    return lab.tercet("logs", "--json", f"plone/{service}")


def database() -> Any:
    return next(each for each in lab.status()["databases"] if each["name"] == "plone")


def ingress() -> Any:
    return next(each for each in lab.status()["ingresses"] if each["stack"] == "plone")


def repairs() -> list[Any]:
    return [each for each in lab.status()["jobs"] if each["name"].startswith(REPAIR)]


def repair() -> Any:
    return next(each for each in repairs() if each["name"] == REPAIR)


def is_healthy() -> bool:
    status = lab.status()
    problems = [
        *status.get("problems", []),
        *(f"node {each['name']} is lost" for each in status["nodes"] if each["health"] != "ready"),
        *(f"{each['name']} has not converged" for each in status["services"] if not each["converged"]),
        *(f"database: {each['summary']}" for each in status["databases"] if not each["replicated"]),
        *(f"cache {each['name']} lags" for each in status["caches"] if each.get("lag") != 0),
        *("the ingress is not held" for each in status["ingresses"] if not each["held"]),
    ]
    # The second command would take processor time from the tasks that are still starting.
    problems = problems or [
        f"certificate {each['name']} is {each['state']}"
        for each in json.loads(lab.tercet("certificate", "ls", "--json"))["certificates"]
        if each["state"] != "issued"
    ]
    if problems:
        raise Failure("; ".join(problems))
    return sorted(task["zone"] for task in tasks("backend") if task["phase"] == "serving") == ["a", "b"] and all(
        len(containers(zone, "backend")) == 1 for zone in lab.DATA_ZONES
    )


def wait_until_healthy() -> None:
    wait_until("all tasks serve, one backend in each zone, and the database is replicated", is_healthy, seconds=300)


def move_primary(zone: str) -> None:
    if database().get("primary") != zone:
        lab.tercet("promote", "plone")
        wait_until_healthy()


def move_ingress(zone: str) -> None:
    if ingress().get("holder") != zone:
        lab.tercet("ingress", "move", "plone", zone)
        wait_until_healthy()


if __name__ == "__main__":
    try:
        start(overrides=["replicas.yml"])
    except Failure as failure:
        sys.exit(str(failure))
