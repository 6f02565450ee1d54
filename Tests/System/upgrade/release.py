"""The programs and files of the released commits, and the choice between their programs and the current ones."""

import io
import os
import re
import shutil
import subprocess
import tarfile
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from unittest.mock import patch

from checks import Failure, say
from lab import ROOT

PROGRAMS = ("tercet", "tercetd")
CURRENT = Path(os.environ.get("TERCET_BIN") or ROOT / ".build/debug").resolve()


@dataclass(frozen=True)
class Release:
    commit: str
    version: str
    feature_level: int

    @property
    def has_level_7(self):
        """The cluster network, an encrypted log, secrets, jobs, backups, roles and workers."""
        return self.feature_level >= 7

    @property
    def has_level_8(self):
        """Ingresses, certificates, jobs on events, and changes by Docker's clients."""
        return self.feature_level >= 8

    @property
    def has_level_9(self):
        """Backups and moves of volumes, update commands, templates and internal networks. Its lab is encrypted."""
        return self.feature_level >= 9

    @property
    def has_level_10(self):
        """Routes, located volumes, and database connections through the tunnel and through the API."""
        return self.feature_level >= 10

    @property
    def has_level_11(self):
        """Cluster settings with the tolerance, the cluster's own backup, sealed exports, and the routes' options."""
        return self.feature_level >= 11

    @property
    def is_below_current_level(self):
        """An upgrade from it raises the cluster's feature level."""
        return self.feature_level < current_feature_level()

    @cached_property
    def programs(self):
        """One run starts from several releases, so TERCET_RELEASED_BIN counts only for that of its version."""
        if given := os.environ.get("TERCET_RELEASED_BIN"):
            directory = Path(given).resolve()
            if not has_programs(directory):
                raise Failure(f"TERCET_RELEASED_BIN: {directory} lacks tercet or tercetd; unset it to have them built")
            if subprocess.check_output([directory / "tercet", "--version"], text=True).strip() == self.version:
                return directory
        return (ROOT / ".build-released" / self.commit / "bin").resolve()

    def extract(self, directory, *paths):
        """Writes these paths of the commit, or all of them, below the directory."""
        result = subprocess.run(["git", "-C", ROOT, "archive", self.commit, *paths], capture_output=True, check=False)
        if result.returncode != 0:
            reason = result.stderr.decode().strip()
            raise Failure(f"cannot read commit {self.commit} ({reason}); use a clone with the full history")
        with tarfile.open(fileobj=io.BytesIO(result.stdout)) as archive:
            archive.extractall(directory)

    def provide(self):
        """Builds the programs without optimisation, unless they exist."""
        if has_programs(self.programs):
            return
        directory = self.programs.parent
        say(f"building commit {self.commit} in {directory}; later runs reuse it")
        source = directory / "source"
        self.extract(source)
        # The release's Package.swift reads these variables too.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("TERCET_")}
        for name in PROGRAMS:
            command = ["swift", "build", "-debug-info-format", "none", "--disable-index-store", "--product", name]
            if subprocess.run(command, cwd=source, env=environment, check=False).returncode:
                raise Failure(f"commit {self.commit} did not build; its messages are above")
        # The directory gets its name when it is complete.
        staging = directory / "bin.new"
        staging.mkdir(exist_ok=True)
        for name in PROGRAMS:
            shutil.copy(source / ".build/debug" / name, staging)
        shutil.rmtree(self.programs, ignore_errors=True)
        staging.rename(self.programs)
        shutil.rmtree(source)


RELEASES = {
    each.commit: each
    for each in (
        Release("4c5eb1a", "0.1.0", 6),
        Release("fad56e5", "0.1.0", 7),
        Release("b186140c", "0.2.0", 8),
        Release("dd7e7e40", "0.3.0", 9),
        Release("cd86106c", "0.4.0", 10),
        Release("95c5fab4", "0.5.0", 11),
        Release("fb378710", "0.6.0", 12),
    )
}
LATEST = "fb378710"
# A cluster below this level needs a stopped upgrade.
MINIMUM_LEVEL = 12
BELOW_MINIMUM = [commit for commit, each in RELEASES.items() if each.feature_level < MINIMUM_LEVEL]
# The releases that the stopped upgrade starts from without --from.
STOPPED = BELOW_MINIMUM[-1], BELOW_MINIMUM[0]
LAST_WITH_PINNED_SERVICES = "dd7e7e40"
TESTED = LATEST, *STOPPED, LAST_WITH_PINNED_SERVICES


def has_programs(directory):
    return all(os.access(directory / name, os.X_OK) for name in PROGRAMS)


def current_feature_level():
    (file,) = (ROOT / "Sources").rglob("FeatureLevel.swift")
    if not (match := re.search(r"let current = FeatureLevel\(rawValue: (\d+)\)", file.read_text())):
        raise Failure(f"{file} does not give `current` as a number")
    return int(match[1])


def using(programs):
    """Inside this context, deploy/lab takes `tercet` and `tercetd` from the directory."""
    return patch.dict(os.environ, TERCET_BIN=str(programs))
