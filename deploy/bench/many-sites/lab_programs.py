"""The processor time of all zones' processes, by program."""

import time

import usage

# By process name. Each includes its children that have ended, such as the archiver's pgBackRest.
PROGRAMS = {
    "postgres": "Postgres",
    "tercetd": "tercetd",
    "tercet-guard": "guards",
    "haproxy": "HAProxy",
    "wireguard-go": "wireguard-go",
    "dockerd": "Docker",
    "containerd": "Docker",
    "containerd-shim": "Docker",
}
OTHERS = "others"


def all_processes() -> list[usage.Process]:
    return [process for zone in "abc" for process in usage.processes_with_containers(zone)]


def processor_seconds() -> dict[str, float]:
    seconds = dict.fromkeys([*PROGRAMS.values(), OTHERS], 0.0)
    for process in all_processes():
        seconds[PROGRAMS.get(process.name, OTHERS)] += process.processor_seconds
    return seconds


def percent_of_a_core(seconds: float) -> dict[str, float]:
    """Waits for that long."""
    began, before = time.monotonic(), processor_seconds()
    time.sleep(seconds)
    elapsed, after = time.monotonic() - began, processor_seconds()
    return {program: 100 * (after[program] - before[program]) / elapsed for program in after}
