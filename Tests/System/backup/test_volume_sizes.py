"""The memory and the time that backups and moves of large volumes take."""

import subprocess
import threading
import time
from collections import Counter
from contextlib import contextmanager, suppress
from pathlib import Path

import lab
import pytest
import servers
from checks import check, say
from volume_lab import own_lab, shared_lab, shell, tercet

pytestmark = pytest.mark.full


@contextmanager
def peak_megabytes():
    """The largest resident size of one process in the data zones during the block, by program."""
    peaks, done = Counter(), threading.Event()

    def processes(pattern):
        return [each for zone in lab.DATA_ZONES for each in servers.processes(zone, "--exact", pattern)]

    def sample():
        for process in processes("tercetd|restic|rsync"):
            with suppress(OSError, IndexError):  # It has just ended.
                status = Path(f"/proc/{process}/status").read_text()
                name = status.split()[1]
                peaks[name] = max(peaks[name], int(status.partition("VmHWM:")[2].split()[0]) // 1024)

    def watch():
        while not done.wait(2):
            sample()

    for daemon in processes("tercetd"):
        Path(f"/proc/{daemon}/clear_refs").write_text("5")
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield peaks
    finally:
        done.set()
        thread.join()
    sample()


@own_lab
@pytest.mark.parametrize("work", ["backup", "move"])
def test_memory_does_not_grow(site, work):
    """tercetd needs no more memory for a million files than for 100,000. That of restic and rsync is reported."""
    site.deploy()
    tercet("backup", "create", site.volume)
    commands = [("backup", each, site.volume) for each in ("create", "verify")]
    daemon = Counter()
    for first, last in (0, 100), (100, 1000):
        data = site.directory()
        for number in range(first, last):
            (data / str(number)).mkdir()
            for name in range(1000):
                with open(f"{data}/{number}/{name}", "wb", buffering=0) as file:
                    file.write(b"%d %d" % (number, name))
        for command in commands if work == "backup" else [("move", site.service)]:
            began = time.monotonic()
            with peak_megabytes() as peaks:
                tercet(*command, seconds=3000)
            say(f"{last},000 files, {' '.join(command[:-1])}: {time.monotonic() - began:.0f} s, MB: {dict(peaks)}")
            daemon[last] = max(daemon[last], peaks["tercetd"])
    check(0 < daemon[1000] < daemon[100] + 20, "tercetd's memory has not grown with the volume")


@shared_lab
def test_backup_time(site):
    """A backup of 4 GB takes at most 1.1 times restic's own time."""
    site.deploy()
    tercet("backup", "create", site.volume)
    data, own = site.directory(), site.repository / "own"
    shell(data, "for name in $(seq 64); do head -c 64M /dev/urandom >$name; done; sync")
    restic = ["restic", "--quiet", "--no-cache", "-r", str(own), "-p", str(lab.DIRECTORY / site.stack / "key")]
    subprocess.run([*restic, "init"], check=True)
    began = time.monotonic()
    subprocess.run([*restic, "backup", str(data)], check=True)
    alone = time.monotonic() - began
    shell(site.repository, "rm -r own; sync")
    began = time.monotonic()
    tercet("backup", "create", site.volume, seconds=1200)
    ratio = (time.monotonic() - began) / alone
    check(ratio <= 1.1, f"it takes {ratio:.2f} times restic's {alone:.1f} s")


@shared_lab
def test_move_time(site):
    """Moving 2 GB in 2,000 files stops the service for under 5 s."""
    site.backup = {}
    site.deploy()
    shell(site.directory(), "head -c 2000M /dev/urandom | split --bytes 1M --suffix-length 4")
    site.wait_until_served()
    tercet("move", site.service, "--detach")
    last, longest, deadline = time.monotonic(), 0.0, time.monotonic() + 900
    old = site.node()
    while time.monotonic() < deadline:
        has_moved = (site.directory(lab.other(old)) / "log").exists()
        if site.write("a"):
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
            if has_moved:
                break
        time.sleep(0.02)
    site.check_writes(site.directory(lab.other(old)))
    check(longest < 5, f"no write was taken for {longest:.1f} s")
