"""Measures one command in a lab's zone: its time, and the processor time and memory of it and of the managers."""

import os
import signal
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass
from pathlib import Path

import lab
import usage
from checks import Failure

# A case is repeated for at least this long, so that the managers' periodic work does not decide.
LEAST_SECONDS = 0.4
IDLE_SECONDS = 0.25
# The followers apply a change after the client has its answer.
SETTLING_SECONDS = 0.1
TIMEOUT_SECONDS = 60


@dataclass(frozen=True)
class Command:
    arguments: list[str]
    zone: str = "c"
    exit_codes: tuple[int, ...] = (0,)


@dataclass(frozen=True)
class Case:
    name: str
    command: Command
    # Restores the state between two runs of a command that changes it. It is not measured.
    undo: Command | None = None
    # The number of lines that a command which reads a log must print.
    log_lines: int | None = None
    # The name of the `docker logs` case that prints the same lines.
    reference: str | None = None


@dataclass(frozen=True)
class Run:
    seconds: float
    processor_seconds: float
    peak_mib: float
    lines: int


@dataclass(frozen=True)
class Cost:
    """Times are the mean of the runs. The managers' time is their sum, and their memory is that of the largest."""

    runs: int
    wall_ms: float
    client_ms: float
    managers_ms: float
    # The managers' time at rest, which was subtracted from `managers_ms`.
    idle_ms: float
    client_mib: float
    manager_mib: float


def reset_peak(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def run(command: Command) -> Run:
    """Enters the zone without `deploy/lab exec`, which would take longer than most commands."""
    enter = ["nsenter", "--target", lab.init_of(command.zone), "--net", "--mount", "--pid", "--ipc", "--uts", "--"]
    home = {"TERCET_HOME": str(lab.DIRECTORY / "cluster/operator")}
    title = " ".join(command.arguments)[:200]
    # A child's peak starts at that of its parent.
    reset_peak(os.getpid())
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        began = time.monotonic()
        process = subprocess.Popen(
            enter + command.arguments,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
            env=os.environ | home,
            start_new_session=True,
        )
        deadline = threading.Timer(TIMEOUT_SECONDS, os.killpg, (process.pid, signal.SIGKILL))
        deadline.start()
        try:
            _, status, used = os.wait4(process.pid, 0)
        finally:
            deadline.cancel()
        seconds = time.monotonic() - began
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        errors.seek(0)
        if seconds >= TIMEOUT_SECONDS:
            raise Failure(f"'{title}' did not end within {TIMEOUT_SECONDS} s")
        if process.returncode not in command.exit_codes:
            text = (errors.read()[-500:] + output.read(500)).decode(errors="replace").strip()
            raise Failure(f"'{title}' ended with {process.returncode}: {text}")
        return Run(seconds, used.ru_utime + used.ru_stime, used.ru_maxrss / 1024, sum(1 for _ in output))


class Meter:
    def __init__(self) -> None:
        self.managers = [usage.manager(usage.processes(zone)).pid for zone in "abc"]

    def managers_seconds(self) -> float:
        """Reads the clocks that clock_getcpuclockid(3) names, which count nanoseconds and not ticks."""
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.managers)

    def idle_share(self) -> float:
        """The managers' processor seconds a second, while no command runs."""
        began = time.monotonic()
        before = self.managers_seconds()
        time.sleep(IDLE_SECONDS)
        return (self.managers_seconds() - before) / (time.monotonic() - began)

    def measure(self, case: Case) -> Cost:
        idle_share = self.idle_share()
        runs: list[Run] = []
        managers_seconds = 0.0
        idle_seconds = 0.0
        manager_mib = 0.0
        end = time.monotonic() + LEAST_SECONDS
        while not runs or time.monotonic() < end:
            for pid in self.managers:
                reset_peak(pid)
            began = time.monotonic()
            before = self.managers_seconds()
            runs.append(run(case.command))
            if case.undo:
                time.sleep(SETTLING_SECONDS)
            managers_seconds += self.managers_seconds() - before
            idle_seconds += idle_share * (time.monotonic() - began)
            manager_mib = max(manager_mib, *map(peak_mib, self.managers))
            if case.log_lines not in (None, runs[-1].lines):
                raise Failure(f"it printed {runs[-1].lines} lines, and not {case.log_lines}")
            if case.undo:
                run(case.undo)
                time.sleep(SETTLING_SECONDS)
        return Cost(
            runs=len(runs),
            wall_ms=1000 * sum(each.seconds for each in runs) / len(runs),
            client_ms=1000 * sum(each.processor_seconds for each in runs) / len(runs),
            managers_ms=1000 * max(managers_seconds - idle_seconds, 0) / len(runs),
            idle_ms=1000 * idle_seconds / len(runs),
            client_mib=max(each.peak_mib for each in runs),
            manager_mib=manager_mib,
        )
