"""Measures the time and the memory that backups and moves of large volumes take."""

import argparse
import http.client
import json
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

import cluster
import lab
import usage
from checks import Failure, check
from timing import within

STACK, SERVICE, VOLUME = "bench", "bench/store", "bench/data"
PORT = 9000
GROWTH_LIMIT_MEGABYTES = 20
PASSPHRASE = lab.DIRECTORY / "passphrase"


def start() -> None:
    """Starts a lab with a web server on a volume, and creates the volume's repository."""
    lab.run("down")
    lab.run("up")
    lab.join_network("net")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
    PASSPHRASE.write_text("a throw-away passphrase")
    store = {
        "image": "example/shop:1",
        "user": "0",
        "command": ["sh", "-c", f"trap exit TERM; httpd -f -p {PORT} -h /data & wait"],
        "ports": [f"{PORT}:{PORT}"],
        "volumes": ["data:/data"],
    }
    backup = {"repository": "/var/backups/tercet", "passphrase_secret": "key", "schedule": "@yearly", "drill": "never"}
    content = {
        "services": {"store": store},
        "volumes": {"data": {"x-backup": backup}},
        "secrets": {"key": {"file": str(PASSPHRASE)}},
    }
    file = lab.DIRECTORY / "stack.yml"
    file.write_text(json.dumps(content))
    lab.tercet("deploy", "--stack", STACK, str(file))
    (data_directory() / "index.html").write_text("ok")
    lab.tercet("backup", "create", VOLUME)
    within(60, "the store answers", answers)


def data_directory() -> Path:
    zone: str = lab.status()["volumes"][0]["nodes"][0]
    return lab.DIRECTORY / zone / f"docker/data/volumes/{STACK}_data/_data"


def add_random_files(megabytes: int, megabytes_each: int) -> None:
    script = f"head -c {megabytes}M /dev/urandom | split --bytes {megabytes_each}M; sync -f ."
    subprocess.run(["sh", "-ec", script], cwd=data_directory(), check=True)


def answers() -> bool:
    connection = http.client.HTTPConnection(lab.address("a"), PORT, timeout=2)
    with closing(connection), suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/")
        return connection.getresponse().read() == b"ok"
    return False


def timed(*arguments: str, sample: Callable[[], None] = lambda: None, interval: float = 2) -> float:
    """Runs `tercet`, calls `sample` at each interval meanwhile, and returns the command's seconds."""
    log, began = lab.DIRECTORY / "command.log", time.monotonic()
    with log.open("w") as output:
        command = [lab.SCRIPT, "exec", "c", "timeout", "3600", "tercet", *arguments]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    while process.poll() is None:
        sample()
        with suppress(subprocess.TimeoutExpired):
            process.wait(interval)
    if process.returncode != 0:
        raise Failure(f"'tercet {' '.join(arguments)}' ended with {process.returncode}:\n{log.read_text()}")
    return time.monotonic() - began


def cost_of(*arguments: str) -> tuple[float, Counter[str]]:
    """Runs `tercet`. Returns its seconds, and the peak megabytes of each program's largest process on a data node."""
    peaks: Counter[str] = Counter()

    def sample() -> None:
        for process in (each for zone in lab.DATA_ZONES for each in usage.processes(zone)):
            if process.name in ("tercetd", "restic", "rsync"):
                with suppress(OSError, IndexError):  # The process has just ended.
                    kilobytes = Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]
                    peaks[process.name] = max(peaks[process.name], int(kilobytes) // 1024)

    for zone in lab.DATA_ZONES:
        # This resets the peak; see proc_pid_clear_refs(5).
        Path(f"/proc/{usage.manager(usage.processes(zone)).pid}/clear_refs").write_text("5")
    seconds = timed(*arguments, sample=sample)
    sample()
    return seconds, peaks


def measure_memory(files: int) -> None:
    """Fails if the memory of tercetd grows with the number of files."""
    commands = ("backup", "create", VOLUME), ("backup", "verify", VOLUME), ("move", SERVICE)
    daemon: dict[str, list[int]] = {}
    for numbers in range(files // 10), range(files // 10, files):
        data = data_directory()
        for number in numbers:
            directory = data / str(number // 1000)
            directory.mkdir(exist_ok=True)
            (directory / str(number % 1000)).write_text(str(number))
        for command in commands:
            title = " ".join(command[:-1])
            seconds, peaks = cost_of(*command)
            memory = ", ".join(f"{name} {megabytes} MB" for name, megabytes in peaks.items())
            print(f"{numbers.stop:,} files, {title}: {seconds:.0f} s, {memory}", flush=True)
            daemon.setdefault(title, []).append(peaks["tercetd"])
    for title, (small, large) in daemon.items():
        claim = f"tercetd grows by less than {GROWTH_LIMIT_MEGABYTES} MB in '{title}' ({small} to {large} MB)"
        check(0 < large < small + GROWTH_LIMIT_MEGABYTES, claim)


def measure_backup(megabytes: int) -> None:
    add_random_files(megabytes, 64)
    data, repository = data_directory(), lab.DIRECTORY / "alone"
    restic = ["restic", "--quiet", "--no-cache", "--repo", str(repository), "--password-file", str(PASSPHRASE)]
    subprocess.run([*restic, "init"], stdout=subprocess.DEVNULL, check=True)
    began = time.monotonic()
    subprocess.run([*restic, "backup", str(data)], check=True)
    alone = time.monotonic() - began
    shutil.rmtree(repository)
    lab.run("exec", "a", "sync")
    print(f"a backup of {megabytes} MB took {timed('backup', 'create', VOLUME):.1f} s, and restic alone {alone:.1f} s")


def measure_move(megabytes: int) -> None:
    add_random_files(megabytes, 1)
    answered = [time.monotonic()]

    def sample() -> None:
        if answers():
            answered.append(time.monotonic())

    seconds = timed("move", SERVICE, sample=sample, interval=0.02)
    within(60, "the store answers on its new node", answers)
    answered.append(time.monotonic())
    gap = max(later - earlier for earlier, later in zip(answered, answered[1:], strict=False))
    print(f"a move of {megabytes} MB took {seconds:.1f} s, and stopped the service for {gap:.1f} s")


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/volumes",
        description=f"{__doc__} Needs root, 'deploy/install database' and three times the volume's size on disk.",
    )
    commands = parser.add_subparsers(required=True, dest="measurement")
    for name, measure, unit, default, text in (
        ("memory", measure_memory, "files", 1_000_000, "peak memory with a tenth of the small files, and with all"),
        ("backup", measure_backup, "megabytes", 4096, "the time of a backup, beside that of restic alone"),
        ("move", measure_move, "megabytes", 2000, "the time for which a move stops the service"),
    ):
        command = commands.add_parser(name, help=text)
        command.add_argument(f"--{unit}", dest="size", type=int, default=default, help=f"(default: {default})")
        command.set_defaults(measure=measure)
    arguments = parser.parse_args()
    if arguments.size < 1:
        parser.error("--files and --megabytes must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster.check_lab_is_unused()
    try:
        start()
        arguments.measure(arguments.size)
    finally:
        lab.run("down")


if __name__ == "__main__":
    try:
        main()
    except (Failure, subprocess.CalledProcessError) as failure:
        sys.exit(f"deploy/bench/volumes: {failure}")
