"""The processes of a lab's zone, with their use of processor time and memory, and the disk space of directories."""

import os
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import lab
from checks import Failure


@dataclass(frozen=True)
class Process:
    pid: int
    parent: int
    name: str
    # In clock ticks since the machine's boot. With `pid` it identifies the process.
    started: int
    # Includes the children that it has waited for, so a sum over a family loses nothing when one ends.
    processor_seconds: float
    threads: int
    resident_bytes: int
    anonymous_bytes: int


def read(directory: Path) -> Process:
    name, _, rest = (directory / "stat").read_text().partition("(")[2].rpartition(")")
    # The fields from the third on; see proc_pid_stat(5).
    fields = rest.split()
    status = dict(line.split(":", 1) for line in (directory / "status").read_text().splitlines())

    def memory(key: str) -> int:
        """A zombie has none."""
        return int(status.get(key, "0").split()[0]) << 10

    return Process(
        pid=int(directory.name),
        parent=int(fields[1]),
        name=name,
        started=int(fields[19]),
        processor_seconds=sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK"),
        threads=int(fields[17]),
        resident_bytes=memory("VmRSS"),
        anonymous_bytes=memory("RssAnon"),
    )


def processes(zone: str) -> list[Process]:
    """Oldest first, and without those in containers."""
    init = lab.init_of(zone)
    if not init:
        raise Failure(f"zone {zone} does not run; try: deploy/lab up")
    namespace, found = os.readlink(f"/proc/{init}/ns/pid"), []
    for directory in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # It has ended.
            if os.readlink(directory / "ns/pid") == namespace:
                found.append(read(directory))
    return sorted(found, key=lambda each: (each.started, each.pid))


def processes_with_containers(zone: str) -> list[Process]:
    found = {each.pid: each for each in processes(zone)}
    everything = []
    for directory in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # It has ended.
            everything.append(read(directory))
    # Oldest first, so that a parent comes before its children.
    for each in sorted(everything, key=lambda each: (each.started, each.pid)):
        if each.parent in found:
            found[each.pid] = each
    return list(found.values())


def proportional_bytes(process: Process) -> int:
    """Its resident memory, with each shared page divided among the processes that share it."""
    with suppress(OSError):  # It has ended.
        for line in Path(f"/proc/{process.pid}/smaps_rollup").read_text().splitlines():
            if line.startswith("Pss:"):
                return int(line.split()[1]) << 10
    return 0


def manager(among: list[Process]) -> Process:
    """The oldest tercetd: its children have that name until they start their programs."""
    found = next((each for each in among if each.name == "tercetd"), None)
    if not found:
        raise Failure("the zone's manager does not run")
    return found


def disk_bytes(path: Path | str, *left_out: str) -> int:
    """du fails if a file vanishes, and still prints the sum."""
    command = ["du", "--summarize", "--one-file-system", "--block-size=1", *(f"--exclude={each}" for each in left_out)]
    return int(subprocess.run([*command, path], capture_output=True, text=True, check=False).stdout.split()[0])
