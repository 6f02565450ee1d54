"""Backups of volumes without `profile`, `before` or `stop`, whose files change all the time."""

import json
import os
import re
import signal
import sqlite3
import subprocess
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import lab
import pytest
import python_image
from checks import check, say, step
from sqlite_app import PORT, ROWS
from timing import within
from volume_lab import WithVolumes, fails, problems, shell, tercet

IMAGE = "example/sqlite:1"
REQUEST = ("busybox", "wget", "-qO/dev/null", f"http://127.0.0.1:{PORT}/")


@dataclass
class WithSQLite(WithVolumes):
    def create(self, resources):
        path = super().create(resources)
        python_image.build(IMAGE, [Path(__file__).with_name("sqlite_app.py")], lab.DATA_ZONES)
        return path


pytestmark = [pytest.mark.full, pytest.mark.lab(WithSQLite())]


def deploy(site, journal="delete", timeout="10s", test=REQUEST):
    """One failed check would make the task unhealthy, and a check begins during every freeze of 100 ms."""
    check_settings = {"test": ["CMD", *test], "interval": "100ms", "timeout": timeout, "retries": 1}
    site.keys = {
        "image": IMAGE,
        "command": ["/usr/bin/python3", "/sqlite_app.py", journal],
        "init": True,
        "volumes": ["data:/data", "/usr:/usr:ro"],
        "healthcheck": check_settings | {"start_period": "2m"},
    }
    site.deploy()
    within(60, "the store commits", lambda: logged(site.directory()) > 20)


def logged(directory):
    log = directory / "commits.log"
    return log.read_text().count("\n") if log.exists() else 0


def freezes(output):
    """Their lengths in milliseconds."""
    found = re.search(r"frozen for ((?:\d+ ms(?: and )?)+)", output)
    return [int(each) for each in re.findall(r"\d+", found[1])] if found else []


def restore(site, *options):
    """Returns the directory and the command's output."""
    output = tercet("backup", "restore", site.volume, *options)
    return Path(re.search(r"restored into (\S+)", output)[1]), output


def fault_of(directory, least_commits):
    """Why the files are not a state that the store has had; None if they are."""
    try:
        with closing(sqlite3.connect(directory / "site.db")) as database:
            (integrity,) = database.execute("PRAGMA integrity_check(1)").fetchone()
            accounts = database.execute("SELECT count(*), sum(balance) FROM accounts NOT INDEXED").fetchone()
            count, last = database.execute("SELECT count(*), max(number) FROM commits").fetchone()
    except sqlite3.DatabaseError as error:
        return str(error)
    if integrity != "ok":
        return integrity
    if accounts != (ROWS, 0):
        return f"the accounts' number and sum are {accounts}"
    if count != last or count < least_commits or count - logged(directory) not in (0, 1):
        return f"it has {count} commits up to {last}, of at least {least_commits}; the log has {logged(directory)}"
    return None


def container_group(site):
    """The store's cgroup in the hierarchy that has the freezer."""
    container = lab.docker(site.node(), "inspect", "--format", "{{.Id}}", *site.containers(site.node())).strip()
    top = Path("/sys/fs/cgroup")
    return next((top / "freezer" if (top / "freezer").exists() else top).glob(f"*/{container}"))


def is_frozen(group):
    for file in [*group.glob("*/freezer.state"), *group.glob("*/cgroup.freeze")]:
        with suppress(OSError):
            return file.read_text().strip() not in ("THAWED", "0")
    return False


def processes(zone, is_wanted):
    """The IDs, as this test sees them, of the zone's processes whose command lines fit."""
    namespace, found = os.readlink(f"/proc/{lab.init_of(zone)}/ns/pid"), []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            words = (process / "cmdline").read_text(errors="replace").split("\0")
            if os.readlink(process / "ns/pid") == namespace and is_wanted(words):
                found.append(int(process.name))
    return found


def add_large_file(site, megabytes=400):
    """Comparing it makes a freeze long. The store's container keeps rewriting it."""
    shell(site.directory(), f"head -c {megabytes}M /dev/zero >large")
    rewrite = "while :; do date +%N 1<>/data/large; sleep 0.05; done"
    lab.docker(site.node(), "exec", "--detach", *site.containers(site.node()), "sh", "-c", rewrite)


@contextmanager
def undisturbed(site):
    """No request and no health check fails meanwhile, and the container stays."""
    node, done = site.node(), threading.Event()
    (container,) = site.containers(node)
    # A deploy may return before Docker's first check.
    health = "inspect", "--format", "{{.State.Health.Status}}", container
    within(60, "Docker's own check passes", lambda: lab.docker(node, *health).strip() == "healthy")
    began = time.time()

    def visit():
        while not done.wait(0.05):
            urllib.request.urlopen(f"http://{lab.address(node)}:{site.port}/", timeout=10).close()

    def watch():
        """Docker keeps only its last 256 events, so they are read as they come."""
        seen, since = [], began
        while not done.is_set():
            until = time.time() + 2
            span = "--since", str(since), "--until", str(until)
            seen += lab.docker(node, "events", *span, "--filter", f"container={container}").splitlines()
            since = until
        return seen

    with ThreadPoolExecutor() as pool:
        visitor, watcher = pool.submit(visit), pool.submit(watch)
        try:
            yield
        finally:
            done.set()
        visitor.result()
        lines = watcher.result()
    codes = re.findall(r" exec_die .*exitCode=(\d+)", "\n".join(lines))
    changes = [line for line in lines if re.search(r" container (health_status|pause|die)", line)]
    check(set(codes) == {"0"} and not changes, f"all {len(codes)} health checks have passed ({changes})")
    check(site.containers(node) == [container], "no request has failed, and the container is the same")


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_busy_sqlite(site, journal):
    """Three backups of 60 MB with 20 commits a second restore intact, and agree with the log beside the file."""
    deploy(site, journal)
    data = site.directory()
    check((data / "site.db").stat().st_size >= 60_000_000, "the file has 60 MB")
    began, first, made = time.monotonic(), logged(data), []
    with undisturbed(site):
        for _ in range(3):
            made.append((logged(data), tercet("backup", "create", site.volume)))
    rate = (logged(data) - first) / (time.monotonic() - began)
    check(19 < rate < 21, f"the store has made {rate:.1f} commits a second")
    faults = [
        fault_of(restore(site, "--backup", label)[0], commits)
        for label, (commits, _) in zip(site.labels(), made, strict=True)
    ]
    check(faults == [None] * 3, f"the three backups are intact ({faults})")
    lengths = [freezes(output) for _, output in made]
    check(all(lengths) and max(map(max, lengths)) < 3000, f"the freezes took {lengths} ms")
    check(not list(data.parent.glob("*.frozen-*")), "the local copy is gone")


def test_large_volume(site):
    """Beside many unchanged files, only the changed ones are copied. restic alone restores them as the manual says."""
    deploy(site)
    data = site.directory()
    shell(data, "for d in $(seq 60); do mkdir -p uploads/$d; (cd uploads/$d; seq 100 | split -l 1 -a 3); done")
    step("A container that Tercet does not manage writes to the volume too")
    rewrite = "while :; do date +%N 1<>/data/uploads/7/xaaa; done"
    options = "--detach", "--rm", "--network", "none", "-v", f"{site.stack}_data:/data", "-v", "/usr:/usr:ro"
    foreign = lab.docker(site.node(), "run", *options, IMAGE, "/usr/bin/sh", "-c", rewrite).strip()
    try:
        commits, output = logged(data), tercet("backup", "create", site.volume)
    finally:
        lab.docker(site.node(), "rm", "--force", foreign)
    say(f"the freezes took {freezes(output)} ms")
    tercet("backup", "verify", site.volume)
    by_hand = data.parent / "by-hand"
    by_hand.mkdir()
    for part in "base", "frozen":
        command = site.restic("restore", "latest", "--tag", f"part={part}", "--target", str(by_hand / part))
        subprocess.run(command, check=True, capture_output=True)
    shell(by_hand / "base", "xargs -0r cp -al --parents -t ../frozen/files <../frozen/unchanged")
    for copy in restore(site)[0], by_hand / "frozen/files":
        check((fault := fault_of(copy, commits)) is None, f"the database is intact ({fault})")
        check(shell(copy, "find uploads -type f | wc -l") == "6000\n", "the uploads are there")


@pytest.mark.parametrize("fault", ["killed", "hung", "killed-with-its-shell"])
def test_manager_fails_during_freeze(site, fault):
    """The writers thaw, and the run begins again."""
    deploy(site)
    add_large_file(site)
    node, data, group = site.node(), site.directory(), container_group(site)
    (manager,) = processes(node, lambda words: words[0].endswith("/tercetd") and "--configuration" in words)
    tercet("backup", "create", site.volume, "--detach")
    within(180, "the store is frozen", lambda: is_frozen(group), interval=0.002)
    os.kill(manager, signal.SIGSTOP)
    try:
        check(is_frozen(group), "the manager has stopped during the freeze")
        if fault == "killed-with-its-shell":
            (timer,) = processes(node, lambda words: "tercet-freeze" in words)
            os.kill(timer, signal.SIGKILL)
        if fault != "hung":
            os.kill(manager, signal.SIGKILL)
        if fault == "killed-with-its-shell":
            check(is_frozen(group), "nothing has thawed the store yet")
            lab.run("manager", node, "start")
        within({"killed": 1, "hung": 4}.get(fault, 20), "the store thaws", lambda: not is_frozen(group))
        commits = logged(data)
        within(10, "it commits again", lambda: logged(data) > commits)
        within(10, "its cgroup is as before", lambda: not any(each.is_dir() for each in group.iterdir()))
    finally:
        if fault == "hung":
            os.kill(manager, signal.SIGCONT)
        lab.run("manager", node, "start")
    within(240, "the backup is made", site.labels, interval=2)
    within(60, "the run ends", lambda: not site.status()["backup"].get("running"), interval=1)
    check((found := fault_of(restore(site)[0], commits)) is None, f"it is intact ({found})")
    check(not list(data.parent.glob("*.frozen-*")), "the local copy is gone")


def test_long_freeze_and_removal(site):
    """Checks that begin during a freeze pass, and a frozen container can be removed."""
    deploy(site)
    add_large_file(site)
    with undisturbed(site):
        lengths = freezes(tercet("backup", "create", site.volume))
    check(max(lengths) > 100, f"the freeze was longer than the checks' interval ({lengths} ms)")
    node, group = site.node(), container_group(site)
    (container,) = site.containers(node)
    tercet("backup", "create", site.volume, "--detach")
    within(180, "the store is frozen", lambda: is_frozen(group), interval=0.002)
    lab.docker(node, "rm", "--force", container)
    within(30, "its cgroup is gone", lambda: not group.exists())
    within(60, "the task is replaced", lambda: site.containers(node), interval=0.5)
    within(120, "the backup is made", lambda: len(site.labels()) == 2, interval=2)


def test_bound_exceeded(site):
    """The health check's timeout allows too short a freeze. The snapshot is kept, and used only by its label."""
    deploy(site)
    data = site.directory()
    tercet("backup", "create", site.volume)
    (good,) = site.labels()
    deploy(site, timeout="600ms", test=["true"])
    add_large_file(site, megabytes=1500)
    output = tercet("backup", "create", site.volume, exit_code=1)
    say(output.splitlines()[-1])
    for words in "unproven", "health check", "`before`", "`stop: true`", "`profile`":
        check(words in output, f"the failure names {words}")
    check("backup_failed" in problems(), "the status has the failure")
    listed = [json.loads(line) for line in tercet("backup", "ls", site.volume, "--json").splitlines()]
    check([each.get("unproven") for each in listed] == [None, True], "the list marks it")
    unproven = listed[1]["label"]
    check(re.search(f"{unproven} .* unproven", tercet("backup", "ls", site.volume)), "so does the table")
    copy, output = restore(site)
    check(f"backup {good} restored" in output and f"{unproven} is unproven" in output, "a restore passes over it")
    check(fault_of(copy, 0) is None, "the earlier backup is intact")
    fails("is unproven", "backup", "verify", site.volume, "--backup", unproven)
    (data / "large").unlink()


def test_appends_and_additions(site):
    """A log and uploads cause no freeze."""
    upload = "while :; do n=$$((n + 1)); head -c 5000 /dev/urandom >/data/upload-$$n; busybox sleep 0.05; done"
    site.keys = {"command": ["sh", "-c", f"trap exit TERM; httpd -f -p {PORT} -h /srv & {upload}"]}
    site.deploy()
    site.wait_until_served()
    group, seen, done = container_group(site), [], threading.Event()

    def watch():
        while not done.wait(0.001):
            seen.extend(each for each in group.iterdir() if each.is_dir())

    with site.under_writes(), ThreadPoolExecutor() as pool:
        watcher = pool.submit(watch)
        try:
            for _ in range(3):
                expected, output = list(site.acknowledged), tercet("backup", "create", site.volume)
                check("frozen" not in output, "the backup reports no freeze")
        finally:
            done.set()
        watcher.result()
    check(not seen, "the container was never frozen")
    site.check_writes(restore(site)[0], expected)
