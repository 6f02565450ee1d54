"""A build belongs to its stack: its record, the image's shared name, pruning and recovery."""

import json
import os
import shutil
import subprocess
from typing import Any

import cluster
import engines
import lab
import pytest
from checks import check, step, wait_until
from engines import REGISTRY, WORK, document
from test_builds import BASE, Project, Workstations

pytestmark = pytest.mark.full
shared_lab = pytest.mark.lab(Workstations())

STAGES = f"""{BASE.replace("scratch", "scratch AS base")}
FROM base AS production
ARG API
RUN echo "production $API" >/version
FROM base AS development
COPY version /
"""


def commit(site: Any) -> str:
    """Commits the project's directory, and returns the commit."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    git = ["git", "-C", str(site.directory), "-c", "user.name=Ana", "-c", "user.email=ana@example.org"]
    for words in ["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--allow-empty", "--message", "Change"]:
        subprocess.run([*git, *words], env=environment, check=True)
    return subprocess.check_output([*git, "rev-parse", "HEAD"], env=environment, text=True).strip()


def service(stack: str) -> Any:
    return document("ps", stack)["services"][0]


def task_ids(stack: str) -> list[str]:
    return sorted(task["id"] for task in service(stack)["tasks"])


@shared_lab
def test_record() -> None:
    """`ps` and the history show the commit. A new commit of the same image replaces no task."""
    site = Project("recorded", build={"context": ".", "args": {"PIN": "4711"}})
    first = commit(site)
    site.deploy()
    check(f"/web ({first[:8]})" in lab.tercet("ps", site.name), "`ps` shows the commit")
    check(service(site.name)["build"]["arguments"] == ["PIN"], "its JSON has only the argument's name")
    check(site.deploy()["outcome"] == "unchanged", "the same build changes nothing")

    tasks, second = task_ids(site.name), commit(site)
    site.deploy()
    check(task_ids(site.name) == tasks, "another commit of the same image replaces no task")
    check(service(site.name)["build"]["source"] == {"commit": second, "isClean": True}, "the record follows")

    site.write("version", "2")
    site.deploy()
    check(f"({second[:8]}-dirty)" in lab.tercet("ps", site.name), "an uncommitted change shows")
    history = lab.tercet("log", "--limit", "200")
    check(f"from {first[:8]})" in history and f"from {second[:8]}-dirty)" in history, "the history has each build")
    lab.tercet("rollback", f"{site.name}/web")
    check(service(site.name)["build"]["source"]["isClean"], "a rollback returns to the former record")
    engines.remove(site.name)


@shared_lab
def test_staging_and_production() -> None:
    """Two stacks share `image` and `build`."""
    image = f"{REGISTRY}/shared-site:1"
    production, staging = Project("production", image=image), Project("staging", image=image)
    production.write("version", "production")
    production.deploy()
    staging.write("version", "staging")
    staging.deploy()
    errors = production.tercet("deploy").stderr
    check(production.versions() == ["production"] * 2, f"production keeps its own build: {production.versions()}")
    check("another stack's build" in errors, f"it says why: {errors}")
    Project("unbuilt", image=image).check_refused("has none of its own")
    engines.remove(staging.name)
    production.tercet("plan")

    step("An image from `image push` rolls out, even if the nodes have it already")
    staging.run("tercet", "image", "push", image)
    production.tercet("deploy")
    check(production.versions() == ["staging"] * 2, "production runs the pushed image")
    engines.remove(production.name)

    step("An image from a registry rolls out")
    image = f"{REGISTRY}/published-site:1"
    live, preview = Project("live", image=image), Project("preview", image=image)
    for version in "12":
        live.write("version", f"published {version}")
        live.run("docker", "build", "--tag", image, live.directory)
        live.run("docker", "push", image)
        live.tercet("deploy")
        check(live.versions() == [f"published {version}"] * 2, f"the registry's version {version} runs")
        preview.deploy()
    for site in live, preview:
        engines.remove(site.name)


@shared_lab
def test_build_on_a_node_is_pruned() -> None:
    """The workstation is node a itself, so nothing is sent to it."""
    site = Project("local", "a")
    ids = []
    for version in "1234":
        site.write("version", f"local {version}")
        ids += [node["id"] for node in site.deploy()["images"][0]["nodes"] if node["node"] == "a"]

    def held() -> list[bool]:
        lab.tercet("image", "prune", "--node", "a")
        return [each in lab.docker("a", "images", "--all", "--quiet", "--no-trunc") for each in ids]

    wait_until("only the current and the former build stay", lambda: held() == [False, False, True, True], 20)
    engines.remove(site.name)


@pytest.mark.lab(Workstations(), reusable=False)
def test_recovery_without_the_override(tmp_path: Any) -> None:
    """The base file builds the development stage, and the deployed override the production stage."""
    site = Project("recovered", "d")
    site.write("Dockerfile", STAGES)
    site.write("version", "development")
    override = {"services": {"web": {"build": {"target": "production", "args": {"API": "${API}"}}}}}
    site.write("production.yml", json.dumps(override))
    deployed = commit(site)
    base, second = site.directory / "compose.yml", site.directory / "production.yml"
    site.run("env", "API=live", "tercet", "deploy", "--build", "-c", base, "-c", second, site.name)
    (tmp_path / "passphrase").write_text("the passphrase of the export")
    export = tmp_path / "export", "--passphrase-file", tmp_path / "passphrase"
    site.run("tercet", "cluster", "export", *export)
    shutil.copytree(site.directory, tmp_path / "source")
    lab.run("down")
    lab.run("up")
    lab.run("machine", "d")
    wait_until("all nodes are ready", cluster.are_nodes_ready)
    shutil.copytree(tmp_path / "source", WORK / site.name, dirs_exist_ok=True)

    def recover(api: str, *options: object, code: int) -> str:
        result = site.run("env", f"API={api}", "tercet", "cluster", "recover", *export, *options, code=code)
        return str(result.stdout + result.stderr)

    output = recover("live", "--build", base, code=1)
    check("the target was production" in output and "the argument API is missing" in output, f"it is named: {output}")
    check("building" not in output and not lab.status()["stacks"], "nothing is built or changed")
    both = "--build", base, "--build", second
    output = recover("other", *both, "--dry-run", code=1)
    check("the argument API has another value" in output, f"a dry run compares the values: {output}")
    check(f"commit {deployed[:8]}, target production" in output, "it names the deployed build")
    check("warning" not in recover("live", *both, code=0), "the deployed files are accepted")
    check(site.versions() == ["production live"] * 2, "the production stage serves")
    check(service(site.name)["build"]["source"]["commit"] == deployed, "the new cluster has the record")
