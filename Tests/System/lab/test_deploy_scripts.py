"""The error messages and guards of the scripts in `deploy`. These tests need no lab."""

import re
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import lab
import pytest
from three_zones import run

LIMIT_MINUTES = 2
MISTAKES = {
    "cut a a": "nothing goes from zone a to itself; name another, or none for all others",
    "heal b b": "nothing goes from zone b to itself",
    "cut": "name a zone: a b c; try: ",
    "cut d": "there is no zone 'd'; zones are: a b c",
    "cut a d": "there is no zone 'd'",
    "cut a --one-way": "--one-way goes to one other zone: name it before that",
    "cut a b --both": "'--both' is not known",
    "cut a b --one-way c": "'c' is too much",
    "kill": "name a zone: a b c",
    "kill a b": "'b' is too much",
    "start d": "there is no zone 'd'",
    "down now": "'now' is too much",
    "up all": "up takes no 'all'",
    **dict.fromkeys(["cut a", "heal", "heal a", "kill a", "stop a", "crash a", "start a"], "the lab is not up; try: "),
}
# On a copy of the machine in memory, where wrk is missing and comes with a service.
INSTALLATIONS = r"""
cd "$0"
mount -t tmpfs tmpfs /mnt
for each in /etc /usr; do
  mkdir -p /mnt$each/written /mnt$each/work
  mount -t overlay -o lowerdir=$each,upperdir=/mnt$each/written,workdir=/mnt$each/work overlay $each
done
policy=/usr/sbin/policy-rc.d
rm -f /usr/bin/wrk $policy
cat >/mnt/apt-get <<'END'
#!/bin/sh
[ $1 = install ] || exit 0
/usr/sbin/policy-rc.d; echo "may start: $?"
printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/new.service
systemctl --quiet enable new.service
[ -z "$KILLED" ] || kill -KILL $PPID
END
chmod 755 /mnt/apt-get
export PATH=/mnt:$PATH
state() { systemctl is-enabled new.service || true; if [ -e $policy ]; then echo "all off"; fi; }
deploy/install lab; state
KILLED=yes deploy/install lab || state
deploy/install build; state
"""
MOUNTS = """
directory=$(mktemp -d)
trap 'chattr -i $directory/tercet-postgres; rm -r $directory' EXIT
mount --bind $directory /var/lib
cd /var/lib
prepare() { sh -c "$0" || true; }
made() { if mkdir tercet-postgres/$1; then echo $1; fi; }
mkdir tercet-postgres
prepare; made without
echo "UUID=0 /var/lib/tercet-postgres ext4 nofail 0 2" >$directory/fstab
mount --bind $directory/fstab /etc/fstab
prepare; made beneath
mount -t tmpfs tmpfs tercet-postgres
prepare; made mounted
umount tercet-postgres
"""


@pytest.fixture
def directory():
    """Unlike pytest's tmp_path, it is removed after the test."""
    with TemporaryDirectory() as name:
        yield Path(name)


def absent_lab(directory, *arguments):
    return run(lab.SCRIPT, *arguments, TERCET_LAB_NAME=f"{lab.NAME}-none", TERCET_LAB=str(directory))


def with_private_mounts(script, argument):
    done = run("unshare", "--mount", "bash", "-ec", script, argument)
    assert done.returncode == 0, done
    return done.stdout.splitlines()


@pytest.mark.parametrize("options", [[], ["--no-build"]], ids=["build", "no_build"])
def test_quickstart_without_packages(directory, options):
    """It ends at once with the reason, before a build or a lab."""
    (directory / "deploy").mkdir()
    quickstart = shutil.copy(lab.ROOT / "deploy/quickstart", directory / "deploy")
    for program, text in [
        ("deploy/install", "echo 'install: no mirror' >&2; exit 1"),
        ("deploy/lab", "echo 'the lab was started'"),
        ("swift", "echo 'swift was started'"),
    ]:
        (directory / program).write_text(f"#!/bin/sh\n{text}\n")
        (directory / program).chmod(0o755)
    done = run(quickstart, *options, PATH=f"{directory}:/usr/bin:/bin:/usr/sbin")
    assert done.returncode == 1
    assert done.stderr == (
        "install: no mirror\nquickstart: the missing packages could not be installed; the message is above\n"
    )
    assert "ok:" not in done.stdout and "was started" not in done.stdout


@pytest.mark.parametrize("command", MISTAKES)
def test_lab_mistake(directory, command):
    """One line tells what is wrong, and what to type instead."""
    done = absent_lab(directory / "lab", *command.split())
    assert done.returncode == 1
    assert done.stderr.startswith(f"lab: {MISTAKES[command]}") and len(done.stderr.splitlines()) == 1


def test_foreign_directory(directory):
    """The lab does not start in a directory that another user has made."""
    shutil.chown(directory, "nobody")
    up = absent_lab(directory, "up", "--without-managers")
    assert absent_lab(directory, "down").returncode == 0
    assert up.returncode == 1 and up.stderr.startswith(f"lab: {directory} is not root's; ")


@pytest.mark.full
def test_installed_services_stay_off():
    """They start neither now nor at the next boot. After a killed run, the next one lets services start again."""
    lines = with_private_mounts(INSTALLATIONS, lab.ROOT)
    states = [line for line in lines if not line.startswith(("installing", "off, "))]
    assert states == ["may start: 101", "disabled", "may start: 101", "enabled", "all off", "enabled"]


def test_unmounted_disk():
    """While the databases' disk is not mounted, the systemd unit lets nothing be written beneath it."""
    unit = (lab.ROOT / "deploy/systemd/tercetd.service").read_text().replace("\\\n", " ")
    command = re.search("ExecStartPre=-/bin/sh -c '(.*)'", unit)[1].replace("$$", "$")
    assert with_private_mounts(MOUNTS, command) == ["without", "mounted"]
