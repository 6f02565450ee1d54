"""The fixture `machines`: one cluster of Debian 13 machines, which tests share until one fails.

The fixture `empty` gives a test machines of its own, without Tercet.
"""

import os
import subprocess
from pathlib import Path

import lab
import pytest
from empty_machines import EmptyMachines
from machines import Machines, new_directory, run_case


@pytest.fixture(scope="package")
def work():
    """A directory in which the cases share the packages and the clean root."""
    directory = new_directory()
    yield directory
    run_case(directory, "clean-up", namespaces=[])


@pytest.fixture(scope="package")
def machine_tools():
    subprocess.run([lab.ROOT / "deploy/install", "machines"], check=True)


@pytest.fixture(scope="package")
def packages(work):
    run_case(work, "packages")
    return Path(os.environ.get("TERCET_PACKAGES") or work / "packages").resolve()


@pytest.fixture(scope="package")
def running_machines(machine_tools):
    """Holds the cluster, if one runs."""
    running = []
    yield running
    for cluster in running:
        cluster.stop()


@pytest.fixture
def machines(request, running_machines):
    """A healthy cluster, which the test must leave healthy. TERCET_MACHINES names one that `--keep` has left."""
    failures = request.session.testsfailed
    if kept := os.environ.get("TERCET_MACHINES"):
        cluster = Machines(Path(kept))
    elif running_machines:
        cluster = running_machines[0]
    else:
        packages = request.getfixturevalue("packages")
        cluster = Machines(new_directory())
        running_machines.append(cluster)
    is_reusable = False
    try:
        if not (cluster.work / "holder.pid").exists():
            cluster.start(packages)
        cluster.wait_until_healthy()
        yield cluster
        if request.session.testsfailed == failures:
            cluster.wait_until_healthy()
            is_reusable = True
    finally:
        if not is_reusable:
            print(*cluster.evidence(), sep="\n")
        if not is_reusable and running_machines:
            running_machines.clear()
            if request.config.option.keep:
                print(f"the machines are running: TERCET_MACHINES={cluster.work}")
                print(f"end them with: {cluster.stop_command()}")
            else:
                cluster.stop()


@pytest.fixture
def empty(request, machine_tools, packages):
    failures = request.session.testsfailed
    cluster = EmptyMachines(new_directory())
    try:
        cluster.start(packages, "empty")
        yield cluster
    finally:
        has_failed = request.session.testsfailed > failures
        if has_failed:
            print(*cluster.evidence(), sep="\n")
        if has_failed and request.config.option.keep:
            print(f"the machines are running; end them with: {cluster.stop_command()}")
        else:
            cluster.stop()
