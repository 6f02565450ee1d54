"""Scenario files on real zones, and tests of the runner itself. `tercet-sim` makes its own labs."""

import os
import re
import signal
import subprocess
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

import lab
import pytest
from checks import Failure, check

SCENARIOS = re.findall(r"^[\w-]+$", Path(__file__).with_name("scenarios").read_text(), re.MULTILINE)
DEFAULT = "database-cut-primary-fenced"

ASYNCHRONOUS = "deploy/lab exec a psql -p 5432 -c 'ALTER ROLE shop SET synchronous_commit = local'"
DROPPING_CACHE = """
set -e
varnish=$TERCET_LAB/b/varnish
sed '/^vcl 4.1;/a sub vcl_recv { if (req.method == "PURGE") { return (synth(200)); } }' \
  "$varnish/default.vcl" >"$varnish/dropping.vcl"
chmod 644 "$varnish/dropping.vcl"
for command in "vcl.load dropping $varnish/dropping.vcl" "vcl.use dropping"; do
  deploy/lab exec b varnishadm -t 60 -T 127.0.0.1:6082 -S "$varnish/secret" $command
done
"""
# Blocks the site's port for 15 s. The runner's visitors have not connected yet.
BLOCKED_PORT = """
for zone in a b; do
  deploy/lab exec $zone nft 'table inet sabotage {
    set ports { type inet_service; flags timeout; elements = { 8080 timeout 15s }; }
    chain input { type filter hook input priority -10; iifname eth0 tcp dport @ports reject with tcp reset; }
  }' || exit
done
"""
# The mount is private to each zone.
SKIPPING_RSYNC = """
set -e
cp /usr/bin/rsync "$TERCET_LAB/rsync"
cat >"$TERCET_LAB/skipping" <<END
#!/bin/sh
case "\\$*" in *--server*) exec "$TERCET_LAB/rsync" "\\$@" ;; esac
exec "$TERCET_LAB/rsync" --exclude '*-data-*[0-4]' "\\$@"
END
chmod 755 "$TERCET_LAB/skipping"
for zone in a b; do deploy/lab exec $zone mount --bind "$TERCET_LAB/skipping" /usr/bin/rsync; done
"""


def command(names, *options):
    files = [str(lab.ROOT / f"simulations/{name}.scn") for name in names]
    return [lab.program("tercet-sim"), "run", "--lab", "--source", str(lab.ROOT), *files, *options]


@contextmanager
def running(arguments):
    """Interrupts the runner if the block ends early, and waits until it has removed its labs."""
    process = subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True, cwd=lab.ROOT, start_new_session=True)
    with process:
        try:
            yield process
        except BaseException:
            interrupt(process)
            raise


def interrupt(process):
    process.send_signal(signal.SIGINT)
    process.communicate(timeout=90)


def play(names, *options):
    """Returns the exit code and the output, which it also shows."""
    lines = []
    with running(command(names, *options)) as process:
        for line in process.stdout:
            print(line, end="", flush=True)
            lines.append(line)
    return process.returncode, "".join(lines)


@pytest.fixture(scope="module")
def result_of(request):
    """Plays all selected files, two at a time. Its value is a function that waits for one file's result."""
    names = [item.callspec.params["name"] for item in request.session.items if "result_of" in item.fixturenames]
    lines = []

    def wait_for(name):
        # A failure's details end with the directory of its files, or else before the run's summary.
        result = rf"^ok {name}: .*|^FAILED {name}: (?s:.*?)(^  files: .*|^(?=set-up: ))"
        while not (match := re.search(result, "".join(lines), re.MULTILINE)):
            if not (line := process.stdout.readline()):
                raise Failure(f"{name} has no result:\n{''.join(lines)}")
            lines.append(line)
        return match[0]

    with running(command(names, "--output", str(lab.ROOT / "lab-runs"), "--jobs", "2")) as process:
        yield wait_for
        # Files are left if pytest has stopped early.
        interrupt(process)


@pytest.mark.parametrize(
    "name", [name if name == DEFAULT else pytest.param(name, marks=pytest.mark.full) for name in SCENARIOS]
)
def test_scenario(result_of, name):
    result = result_of(name)
    print(result)
    if not result.startswith("ok "):
        raise Failure(result)


@pytest.mark.full
def test_half_have_the_default_tolerance():
    texts = [(lab.ROOT / f"simulations/{name}.scn").read_text() for name in SCENARIOS]
    count = sum(bool(re.search(r"(?m)^(set +tolerance 5s|begin +cold)$", text)) for text in texts)
    check(2 * count >= len(texts), f"{count} of {len(texts)} files run at 5 s")


def fails_with(sabotage, checks, name=DEFAULT):
    with tempfile.TemporaryDirectory() as directory:
        code, output = play([name], "--after-setup", sabotage, "--output", directory)
        check(code == 1, "the run fails")
        for each in checks:
            check(f"\n  {each}: " in output, f"{each} is violated")
        kept = Path(directory, f"{name}.1")
        for file in f"{name}.scn", "clients.json", "timeline.html", "logs/a/tercetd.log", "logs/tercet-status.txt":
            check((kept / file).exists() and (kept / file).stat().st_size, f"{file} is kept")


@pytest.mark.full
def test_sabotage_asynchronous_commits():
    """With asynchronous commits, a failover loses rows and has two writers."""
    fails_with(ASYNCHRONOUS, ["no-lost-row", "one-writer"])


@pytest.mark.full
def test_sabotage_dropped_purges():
    """A cache that acknowledges purges and ignores them is found."""
    fails_with(DROPPING_CACHE, ["no-stale-page"])


@pytest.mark.full
def test_sabotage_no_failover():
    """Writes that wait for the cut to end exceed the limit."""
    fails_with("deploy/lab exec c tercet db pause shop", ["short-write-gap"])


@pytest.mark.full
def test_sabotage_blocked_port():
    """A restart and a reinit excuse neither failed requests nor an outage."""
    fails_with(BLOCKED_PORT, ["no-failed-request", "short-outage"], "database-restart-and-reinit")


@pytest.mark.full
def test_sabotage_skipped_files():
    """A move that succeeds without some of the files is found."""
    fails_with(SKIPPING_RSYNC, ["no-lost-file"], "files-through-moves-and-restores")


def traces(name):
    """The lab's control groups, directory, mounts and processes. Its namespaces end with its processes and mounts."""
    found = [str(path) for pattern in ("*", "*/*") for path in Path("/sys/fs/cgroup").glob(f"{pattern}{name}*")]
    found += [str(path) for path in lab.DIRECTORY.parent.glob(name)]
    found += [line for line in Path("/proc/mounts").read_text().splitlines() if name in line]
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if name.encode() in (process / "environ").read_bytes():
                found.append((process / "cmdline").read_text().replace("\0", " "))
        except OSError:
            pass  # It has just ended.
    return found


def lab_of(pid):
    for task in Path(f"/proc/{pid}/task").iterdir():
        for child in (task / "children").read_text().split():
            if match := re.search(rb"TERCET_LAB_NAME=(tercet-sim-\w+)", Path(f"/proc/{child}/environ").read_bytes()):
                return match[1].decode()
    raise Failure("the runner has started no lab")


def ended_by(number, after, delay, exit_code, seconds):
    with running(command(["servers-freeze"], "--verbose")) as process:
        check(any(after in line for line in process.stdout), f"the run gets as far as '{after}'")
        time.sleep(delay)
        name = lab_of(process.pid)
        check(traces(name), f"the lab {name} exists")
        # To the whole group, as a terminal sends it.
        os.killpg(process.pid, number)
        process.communicate(timeout=90)
    check(process.returncode == exit_code, f"the runner ends with {exit_code}")
    deadline = time.monotonic() + seconds
    while (left := traces(name)) and time.monotonic() < deadline:
        time.sleep(0.5)
    check(not left, f"no process, mount, control group or file is left (found: {left or 'none'})")


@pytest.mark.full
def test_interrupted():
    """Ctrl-C leaves nothing behind, during the set-up and while a server is frozen."""
    ended_by(signal.SIGINT, "starting", delay=1, exit_code=130, seconds=0)
    ended_by(signal.SIGINT, "freeze", delay=1, exit_code=130, seconds=0)


@pytest.mark.full
def test_killed():
    """The lab is removed even if the runner is killed."""
    ended_by(signal.SIGKILL, "freeze", delay=1, exit_code=-signal.SIGKILL, seconds=60)
