"""The programs that `tercet machine` installs, and package directories for several architectures."""

import json
import re
import shutil

import lab
import pytest
from checks import check
from machines import run

pytestmark = pytest.mark.full

COMMANDS = ["wg", "restic", "rsync"]


def lacking(machine):
    return [name for name in COMMANDS if not (machine.root / "usr/bin" / name).exists()]


def test_missing_programs(empty):
    """`machine add` installs them. `machine upgrade` brings them back, also if Tercet is current."""
    a = empty.a
    empty.add("root@a.example.org", "--zone", "a", "--packages", "packages")
    check(not lacking(a), f"a data node has {COMMANDS}; it lacks {lacking(a)}")
    daemon, upgrade = a.unit("tercetd", "MainPID"), "tercet machine upgrade --packages packages"
    a.shell("dpkg --remove restic rsync; apt-get clean; mv /etc/apt/sources.list /root")
    check("a still lacks programs" in empty.command(upgrade), "without a mirror, the upgrade goes on and says so")
    a.shell("mv /root/sources.list /etc/apt; cp /usr/bin/true /usr/local/bin/restic")
    report = json.loads(empty.command(f"{upgrade} --json 2>/dev/null"))
    check((report["upgraded"], report["installed"]) == ([], {"a": ["rsync"]}), f"its own restic counts: {report}")
    a.run("rm", "/usr/local/bin/restic")
    check("a got restic" in empty.command("tercet machine upgrade"), "programs need no --packages")
    check(not lacking(a) and a.unit("tercetd", "MainPID") == daemon, "it has all, without a restart")
    check("name the new packages" in empty.command("tercet machine upgrade", exit_codes=(1,)), "an upgrade needs them")


def test_architectures(packages, tmp_path):
    """`deploy/package` replaces only its own architecture's packages, and indexes all."""
    own, output = run(["dpkg", "--print-architecture"], "dpkg").strip(), tmp_path / "output"
    output.mkdir()
    (control := tmp_path / "other/DEBIAN/control").parent.mkdir(parents=True)
    for name in "tercet", "tercetd":
        run(["dpkg-deb", "--extract", *packages.glob(f"{name}_*_{own}.deb"), tmp_path / "programs"], "dpkg-deb")
        for kind in own, "s390x":
            control.write_text(f"Package: {name}\nVersion: 0.1\nArchitecture: {kind}\nMaintainer: a\nDescription: a\n")
            run(["dpkg-deb", "--build", tmp_path / "other", output], "dpkg-deb")
    script = 'TERCET_BIN="$1" "$0" --no-build --output "$2" 2>&1'
    text = run(["sh", "-c", script, lab.ROOT / "deploy/package", tmp_path / "programs/usr/bin", output], "package")
    files = sorted(path.name for path in output.glob("*.deb"))
    old = [name for name in files if "_0.1_" in name]
    check(len(files) == 4 and old == ["tercet_0.1_s390x.deb", "tercetd_0.1_s390x.deb"], f"s390x stays: {files}")
    check(sorted(re.findall(r"Filename: \./(.*)", (output / "Packages").read_text())) == files, "all are indexed")
    check("tercetd_0.1_s390x.deb is not version" in text, "another version gets a warning")
    shutil.rmtree(tmp_path)
