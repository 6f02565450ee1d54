"""Backups and moves that could succeed with the wrong data. The nodes have rsync 3.2.7, as Debian 12 had."""

import mmap
import os
import shutil
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import lab
import pytest
from checks import check
from timing import within
from volume_lab import PORT, WithVolumes, fails, listing, problems, shell, tercet

# This build has no ACLs.
OLD_RSYNC = """#!/bin/sh
for word; do shift; [ "$word" = --acls ] || set -- "$@" "$word"; done
exec /opt/tercet-rsync-3.2/bin/rsync "$@"
"""
# It runs the script restic.hook, if a test has written one, so that a fault comes at an exact point.
WRAPPER = '#!/bin/sh\nreal={real}\nif [ -e "$0.hook" ]; then . "$0.hook"; fi\nexec "$real" "$@"\n'
# It notes the time after which each search looks for changes, and fails the first.
FAILING_FIND = """#!/bin/bash
if [[ $* =~ -cnewer\\ ([^ ]+) ]]; then
  stat --format %y "${{BASH_REMATCH[1]}}" >>{marks}
  if (($(wc -l <{marks}) == 1)); then {fault}; fi
fi
exec -a find {real} "$@"
"""
FIND_FAULTS = {
    "killed": "kill -KILL $$",
    "unreadable": """printf "find: './a': %s\\n" "Input/output error" "No such file or directory"{,,,} >&2; exit 1""",
}


@dataclass
class WithHooks(WithVolumes):
    needs = ("rsync32",)

    def create(self, resources):
        programs = resources.enter_context(TemporaryDirectory(prefix="tercet-programs-"))
        for name, script in ("restic", WRAPPER.format(real=shutil.which("restic"))), ("rsync", OLD_RSYNC):
            Path(programs, name).write_text(script)
            Path(programs, name).chmod(0o755)
        os.environ["PATH"] = f"{programs}:{os.environ['PATH']}"
        return super().create(resources)


pytestmark = [pytest.mark.full, pytest.mark.lab(WithHooks())]


@contextmanager
def hook(word, script):
    """Runs the script before each call of restic that has the word among its arguments."""
    file = Path(f"{shutil.which('restic')}.hook")
    file.write_text(f'case " $* " in *" {word} "*) {script} ;; esac\n')
    try:
        yield
    finally:
        file.unlink()


def place(site):
    return site.repository / "_volumes" / site.volume


def flip_bit(file):
    content = bytearray(file.read_bytes())
    content[40] ^= 1
    file.write_bytes(content)


def restore_beside(site, *options):
    """Returns the directory and the command's output."""
    parent = site.directory().parent
    earlier = set(parent.glob("*.restored-*"))
    output = tercet("backup", "restore", site.volume, *options)
    (copy,) = set(parent.glob("*.restored-*")) - earlier
    return copy, output


@contextmanager
def mapped(file):
    file.write_bytes(b"created")
    with file.open("r+b") as opened, mmap.mmap(opened.fileno(), 0) as page:
        yield page


def put(page, word):
    page[:] = word


def deploy_with_slow_stop(site, **backup):
    ending = "echo >/data/stopping; until [ -e /data/go ]; do busybox sleep 0.1; done; exit"
    site.keys = {"command": ["sh", "-c", f"trap '{ending}' TERM; httpd -f -p {PORT} -h /srv & wait"]}
    site.deploy(**backup)


def until_stopped(site, command, meanwhile, at_stop):
    """Runs a command that stops the store, whose container ends only after `at_stop`."""
    control = site.directory()

    def is_stopping():
        meanwhile()
        return (control / "stopping").exists() or run.done()

    with ThreadPoolExecutor() as pool:
        run = pool.submit(tercet, *command)
        within(120, "the store is told to stop", is_stopping, interval=0.02)
        at_stop()
        (control / "go").touch()
        run.result()


def test_flipped_bit(site):
    """The next full backup is whole, and the damaged one gives its intact files."""
    site.deploy()
    data = site.directory()
    (data / "hit").write_bytes(os.urandom(100_000))
    tercet("backup", "create", site.volume)
    pack = max(place(site).glob("data/*/*"), key=lambda file: file.stat().st_size)
    (data / "intact").write_text("intact")
    tercet("backup", "create", site.volume)
    label = site.labels()[-1]
    flip_bit(pack)
    output = tercet("backup", "create", site.volume, "--full")
    check(listing(restore_beside(site)[0]) == listing(data), "the new backup is whole")
    check("is damaged" in output, "the backup has named the damage")
    fails("--salvage", "backup", "restore", site.volume, "--backup", label)
    copy, output = restore_beside(site, "--backup", label, "--salvage")
    check(shell(copy, "ls; cat intact") == "intact\nintact" and '"/hit"' in output, "the lost file is named")


def test_drill_without_cache(site):
    """The node's cache has an intact copy of the damaged index. The backup that follows mends it."""
    site.deploy()
    (site.directory() / "file").write_text("content")
    tercet("backup", "create", site.volume)
    flip_bit(next(place(site).glob("index/*")))
    fails("is damaged", "backup", "verify", site.volume)
    tercet("backup", "create", site.volume)
    tercet("backup", "verify", site.volume)


def test_mapped_writes(site):
    """A backup with `stop: true` has the last write to a page that was dirty all the time."""
    deploy_with_slow_stop(site, stop=True)
    with mapped(site.directory() / "state") as page:
        until_stopped(
            site, ["backup", "create", site.volume], lambda: put(page, b"running"), lambda: put(page, b"stopped")
        )
    state = (restore_beside(site)[0] / "state").read_text()
    check(state == "stopped", f"the backup has the stopped state ({state})")


def test_last_writes_move(site):
    """A file's end is zeroed, and a mapped page written, after the passes that ran beside the service."""
    site.backup = {}
    deploy_with_slow_stop(site)
    old = site.node()
    data, content = site.directory(), os.urandom(300_000)
    (data / "file").write_bytes(content)
    zeroed = content[:200_000] + bytes(100_000)
    with mapped(data / "state") as page:

        def at_stop():
            put(page, b"stopped")
            (data / "file").write_bytes(zeroed)

        until_stopped(site, ["move", site.service, lab.other(old)], lambda: put(page, b"running"), at_stop)
    moved = site.directory(lab.other(old))
    check((moved / "state").read_text() == "stopped", "the mapped file has the stopped state")
    check((moved / "file").read_bytes() == zeroed, "the file ends with zeros")


@pytest.mark.parametrize("fault", FIND_FAULTS)
def test_incomplete_search(site, tmp_path, fault):
    """A move repeats a search for changed files that has failed. The next pass would not list those files."""
    site.backup = {}
    site.deploy()
    old, marks, wrapper = site.node(), tmp_path / "marks", tmp_path / "wrapper"
    wrapper.write_text(FAILING_FIND.format(marks=marks, fault=FIND_FAULTS[fault], real=tmp_path / "find"))
    wrapper.chmod(0o755)
    shutil.copy("/usr/bin/find", tmp_path)
    lab.run("exec", old, "mount", "--bind", str(wrapper), "/usr/bin/find")
    try:
        tercet("move", site.service, lab.other(old))
    finally:
        lab.run("exec", old, "umount", "--lazy", "/usr/bin/find")
    failed, repeated, *_ = marks.read_text().splitlines()
    check(failed == repeated, f"both searches are for changes since {failed} ({repeated})")


def test_renamed_directory(site):
    """With a `before` command, one rename causes another pass, and one in every pass a warning."""
    site.deploy(before=["busybox", "true"])
    data = site.directory()
    shell(data, "mkdir z; for n in $(seq 60); do echo $n >z/$n; done; echo 1 >file")
    # restic misses a directory that leaves before restic has come to it, and arrives where restic has been.
    # The hook sees the volume read-only, as restic does.
    rename = f"unshare --mount sh -c 'umount --lazy {data} && mv $0 $1'"
    during = f'{rename} {data}/z* {data}.away; "$real" "$@"; {rename} {data}.away {data}/z$$; exit'
    with hook("backup", f"if [ -e z ]; then {during}; fi"):
        output = tercet("backup", "create", site.volume)
    count = len(list(restore_beside(site)[0].glob("z*/*")))
    check(count == 60 and "renamed" not in output, f"the backup has the 60 files ({count})")
    with hook("backup", during):
        check("was renamed" in tercet("backup", "create", site.volume), "the command warns")
    check("backup_warning" in problems(), "the status has the warning")


@pytest.mark.parametrize("end", ["z2", "z"], ids=["renamed", "renamed-back"])
def test_directory_missed_by_restic(site, end):
    """A plain backup has a directory that was away while restic ran, also if a file was added to it afterwards."""
    site.deploy()
    data = site.directory()
    shell(data, "mkdir z; for n in $(seq 60); do echo $n >z/$n; done; echo 1 >file")
    unbound = f"unshare --mount sh -c 'umount --lazy {data} && \"$@\"' sh"
    away, back = f"{unbound} mv {data}/z {data}.away", f"{unbound} mv {data}.away {data}/{end}"
    during = f'{away}; "$real" "$@"; {back}; {unbound} touch {data}/{end}/new; exit'
    with hook("backup", f'if [ "$PWD" = {data} ]; then {during}; fi'):
        tercet("backup", "create", site.volume)
    check(listing(restore_beside(site)[0]) == listing(data), "the backup has all files")
    check("backup_warning" not in problems(), "there is no warning")


def test_root_attributes(site):
    """The ACLs and other attributes of the volume's directory return, and no file inherits one."""
    site.deploy()
    data = site.directory()
    (data / "file").write_text("content")
    # The owner, user 500, the group, the mask and others, as in linux/posix_acl_xattr.h.
    entries = (1, 7, -1), (2, 7, 500), (4, 5, -1), (16, 7, -1), (32, 0, -1)
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
    wanted = {"system.posix_acl_access": acl, "system.posix_acl_default": acl, "user.a,b": b"\0\xff", "user.empty": b""}
    for name, value in wanted.items():
        os.setxattr(data, name, value)
    os.setxattr(data.parent, "system.posix_acl_default", acl.replace(struct.pack("<i", 500), struct.pack("<i", 501)))
    tercet("backup", "create", site.volume)
    copy, _ = restore_beside(site)
    found = {name: os.getxattr(copy, name) for name in os.listxattr(copy)}
    check(found.pop("trusted.tercet.history").startswith(b"restored"), "the copy has a mark of its own")
    check(found == wanted, f"it has the attributes ({sorted(found)})")
    check(listing(copy) == listing(data) and not os.listxattr(copy / "file"), "the files are unchanged")


def test_results_are_read_back(site):
    """`restic tag` and `restic forget` exit with 0 and have done nothing; a failed prune is repeated."""
    site.deploy(retention=1)
    (site.directory() / "file").write_text("content")
    tercet("backup", "create", site.volume)
    good = site.labels()
    with hook("tag", "exit 0"):
        fails("cannot be read back", "backup", "create", site.volume)
    check(site.labels() == good, "the good backup has not expired")
    with hook("forget", "exit 0"):
        check("have not expired" in tercet("backup", "create", site.volume), "the backup warns")
    with hook("prune", "exit 1"):
        tercet("backup", "create", site.volume)
        site.deploy(retention=9)
        check("have not expired" in tercet("backup", "create", site.volume), "it prunes although nothing expires")


def test_advice_for_own_backups(site):
    """A volume finds backups that the cluster has forgotten, and that this very data wrote."""
    site.deploy()
    (site.directory() / "file").write_text("content")
    tercet("backup", "create", site.volume)
    (site.repository / site.stack).symlink_to(site.repository)
    site.deploy(repository=str(site.repository / site.stack))
    output = tercet("backup", "create", site.volume, exit_code=1)
    check("--start-over" in output and "--in-place" not in output, f"it advises no restore ({output.strip()})")


@pytest.mark.lab(WithHooks(), reusable=False)
def test_damaged_newest_snapshot(site):
    """`release --restore` takes the backup before it, and says why."""
    site.deploy()
    for content in "older", "newest":
        earlier = set(place(site).glob("snapshots/*"))
        (site.directory() / "file").write_text(content)
        tercet("backup", "create", site.volume)
    label, old = site.labels()[-1], site.node()
    flip_bit(*set(place(site).glob("snapshots/*")) - earlier)
    for cache in lab.DIRECTORY.glob("*/*/volumes/cache"):
        shutil.rmtree(cache)
    lab.cut(old)
    within(20, "the service waits for its node", lambda: "service_pinned" in problems())
    output = tercet("release", site.service, "--restore", "--yes")
    check((site.directory() / "file").read_text() == "older", "the older backup is restored")
    check(f"{label}, is damaged" in output, f"the command names the damage ({output.strip()})")
