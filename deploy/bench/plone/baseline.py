"""Zone losses of two versions in turns. Each has a lab of its own, and its own programs, example and scripts."""

import json
import os
import statistics
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import lab
from checks import Failure, step

# It runs on the other version's modules too, so it uses only what those have had since b186140c.
LOSE = """
import contextlib, json, sys, lab, stack, zone_loss
fault, zone = sys.argv[1].split("-")
with contextlib.redirect_stdout(sys.stderr):
    lab.join_network("c")
    stack.load_settings()
    stack.move_primary(zone)
    loss = zone_loss.ZoneLoss(zone, zone_loss.FAULTS[fault])
    outage = loss.begin()
    repair = loss.end()
print(json.dumps(vars(outage) | {"repair": repair}))
"""


@dataclass(frozen=True)
class Version:
    name: str
    checkout: Path
    programs: Path

    def run(self, script: str, *arguments: str) -> str:
        environment = os.environ | {
            "PYTHONPATH": str(self.checkout / "deploy/lab.d/python"),
            "TERCET_BIN": str(self.programs),
            "TERCET_LAB": f"{lab.DIRECTORY}-{self.name}",
            "TERCET_LAB_NAME": f"{lab.NAME}-{self.name}",
        }
        command = [sys.executable, "-B", "-c", script, *arguments]
        result = subprocess.run(command, env=environment, stdout=subprocess.PIPE, text=True, check=False)
        if result.returncode:
            raise Failure(f"the {self.name} version has failed; its messages are above")
        return result.stdout


def compare(checkout: Path, losses: list[str]) -> list[str]:
    """Returns the rows of the report."""
    old = Version("old", checkout, checkout / ".build/release")
    if not (old.programs / "tercetd").is_file():
        raise Failure(f"{old.programs} has no tercetd; run 'deploy/build --release' in {checkout}")
    new = Version("new", lab.ROOT, Path(lab.program("tercetd")).parent)
    results: dict[Version, list[dict[str, float]]] = {new: [], old: []}
    with ExitStack() as labs:
        for version in results:
            step(f"The {version.name} version's lab")
            version.run("import cluster; cluster.check_lab_is_unused()")
            labs.callback(version.run, "import lab; lab.run('down')")
            version.run("import stack; stack.start()")
        for loss in losses:
            for version, outages in results.items():
                step(f"The {version.name} version: {loss}")
                outages.append(json.loads(version.run(LOSE, loss)))
    rows = []
    for kind in results[new][0]:
        for version, outages in results.items():
            values = [each[kind] for each in outages]
            listed = " ".join(f"{each:.2f}" for each in values)
            rows.append(f"{kind:<10}{version.name}   median {statistics.median(values):5.2f} s   losses: {listed}")
    return rows
