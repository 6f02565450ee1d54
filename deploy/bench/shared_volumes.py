"""Measures a shared volume from inside containers, beside a local volume: speed, memory, failover and cost at rest."""

import argparse
import json
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import cluster
import lab
import python_image
import usage
from checks import Failure, check
from timing import within

STACK, IMAGE = "bench", "example/files:1"
CLIENT = Path(__file__).with_name("shared_volumes_client.py")
SMALL_BYTES = 100_000
# A mount is these two processes.
PROGRAMS = ("juicefs", "tercet-mount")
# Autovacuum visits the new tables within a minute, and commits then.
SETTLING_SECONDS = 70
MEASUREMENTS = ("rest", "speed", "faults")


def start() -> None:
    """Starts a lab with a task in each data zone. Each has the shared volume and a local one."""
    lab.run("down")
    lab.run("up")
    lab.join_network("net")
    python_image.build(IMAGE, [CLIENT], lab.DATA_ZONES)
    services = {
        zone: {
            "image": IMAGE,
            "user": "0",
            "command": ["/usr/bin/sleep", "infinity"],
            "stop_signal": "SIGKILL",
            "volumes": ["/usr:/usr:ro", "uploads:/shared", f"local-{zone}:/local"],
            "deploy": {"placement": {"constraints": [f"node.hostname == {zone}"]}},
        }
        for zone in lab.DATA_ZONES
    }
    content = {
        "services": services,
        "x-databases": {"site": {"zones": list(lab.DATA_ZONES), "service": "db", "password": "throw-away"}},
        "volumes": {"uploads": {"x-shared": {"database": "site"}}} | {f"local-{zone}": {} for zone in services},
    }
    file = lab.DIRECTORY / "stack.yml"
    file.write_text(json.dumps(content))
    lab.tercet("deploy", "--stack", STACK, str(file))
    wait_until_settled()


def wait_until_settled() -> None:
    def is_settled() -> bool:
        status = lab.status()
        return (
            all(each["health"] == "ready" for each in status["nodes"])
            and all(each["converged"] for each in status["services"])
            and status["databases"][0]["replicated"]
            and all(len(containers(zone)) == 1 for zone in lab.DATA_ZONES)
        )

    within(300, "each zone has its task, and the database is replicated", is_settled, interval=1)


def primary() -> str:
    zone: str = lab.status()["databases"][0]["primary"]
    return zone


def ask(zone: str, query: str) -> int:
    """Asks the zone's server for a number, as its superuser."""
    (socket,) = (lab.DIRECTORY / zone / "postgres").glob("*/run/.s.PGSQL.*[0-9]")
    login = "--host", str(socket.parent), "--port", socket.suffix[1:], "--username", "postgres", "--dbname", "postgres"
    return int(lab.run("exec", zone, "psql", *login, "-XAtc", query))


def containers(zone: str) -> list[str]:
    return lab.docker(zone, "ps", "--quiet", "--filter", f"name=^{STACK}_{zone}").split()


def client_command(zone: str, *arguments: object) -> list[str]:
    """The arguments of `docker` that run the client in the zone's task."""
    return ["exec", containers(zone)[0], "/usr/bin/python3", f"/{CLIENT.name}", *map(str, arguments)]


def client(zone: str, action: str, size: int, paths: Iterable[str]) -> Any:
    return json.loads(lab.docker(zone, *client_command(zone, action, size, *paths)))


def timings(zone: str, action: str, size: int, paths: list[str]) -> list[float]:
    seconds: list[float] = client(zone, action, size, paths)
    if None in seconds:
        raise Failure(f"zone {zone} has read a missing or wrong file")
    return seconds


def show(title: str, values: list[float], unit: str) -> None:
    print(f"{title}: {statistics.median(values):.1f} {unit} ({min(values):.1f}–{max(values):.1f})", flush=True)


def mount_processes(zone: str) -> list[usage.Process]:
    found = [each for each in usage.processes(zone) if each.name in PROGRAMS]
    if sorted(each.name for each in found) != sorted(PROGRAMS):
        raise Failure(f"zone {zone} does not have exactly one mount")
    return found


def show_memory(zone: str, moment: str) -> None:
    processes = mount_processes(zone)
    parts = []
    for process in processes:
        peak = int(Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) << 10
        parts.append(f"{process.name} {process.resident_bytes / 1e6:.0f} MB resident (peak {peak / 1e6:.0f})")
    own = sum(each.anonymous_bytes for each in processes) / 1e6
    print(f"a mount {moment}: {', '.join(parts)}; {own:.0f} MB without the programs' shared pages", flush=True)


def measure_rest(seconds: int) -> None:
    server = primary()
    zone = lab.other(server)

    def counters() -> tuple[float, int, int]:
        return (
            sum(each.processor_seconds for each in mount_processes(zone)),
            ask(server, "SELECT pg_snapshot_xmax(pg_current_snapshot())"),
            ask(server, "SELECT pg_current_wal_lsn() - '0/0'"),
        )

    time.sleep(SETTLING_SECONDS)
    before = counters()
    time.sleep(seconds)
    processor, commits, written = (later - earlier for earlier, later in zip(before, counters(), strict=True))
    sessions = "SELECT count(*) FROM pg_stat_activity WHERE starts_with(application_name, 'tercet-mount-')"
    print(f"at rest for {seconds} s: a mount takes {100 * processor / seconds:.2f} % of a core")
    print(f"  two mounts have {ask(server, sessions)} connections")
    print(f"  the server has {commits} commits and {written} bytes of WAL")
    show_memory(zone, "at rest")


def measure_speed(megabytes: int, rounds: int) -> None:
    near = primary()
    far = lab.other(near)
    for title, zone, directory, reader in (
        ("shared, from the secondary's zone", far, "/shared", near),
        ("shared, from the primary's zone", near, "/shared", far),
        ("local", far, "/local", None),
    ):
        print(title)
        small = [f"{directory}/small-{zone}-{number}" for number in range(40 * rounds)]
        large = [f"{directory}/large-{zone}-{number}" for number in range(rounds)]
        for name, paths, size in ("100 kB", small, SMALL_BYTES), (f"{megabytes} MB", large, megabytes * 10**6):
            steps = [(f"write and sync {name}", zone, "store")]
            if reader:
                steps.append((f"read {name} in the other zone", reader, "load"))
            steps.append((f"read {name} again", reader or zone, "load"))
            for step, where, action in steps:
                seconds = timings(where, action, size, paths)
                if paths is small:
                    show(f"  {step}", [each * 1000 for each in seconds], "ms")
                else:
                    show(f"  {step}", [megabytes / each for each in seconds], "MB/s")
                if reader and paths is large and action == "store":
                    show_memory(zone, "after these writes")


def measure_fault(fault: str, repair: str, rounds: int) -> None:
    """Both zones write, and the primary's is lost. Fails if a file is lost, or the other zone gets an error."""
    lost = primary()
    kept = lab.other(lost)
    stop = f"/shared/stop-{fault}"
    logs = {zone: lab.DIRECTORY / f"{fault}-{zone}.log" for zone in lab.DATA_ZONES}

    def results(zone: str) -> list[Any]:
        # The last line may be incomplete.
        return [json.loads(line) for line in logs[zone].read_text().split("\n")[:-1]]

    def wait_for_writes(zone: str, after: int) -> None:
        goal = after + 20 * rounds
        within(120, f"zone {zone} writes", lambda: len(results(zone)) >= goal, interval=0.2)

    writers = []
    for zone, log in logs.items():
        command = client_command(zone, "stream", SMALL_BYTES, f"/shared/{fault}-{zone}", stop)
        with log.open("w") as output:
            words = [lab.SCRIPT, "exec", zone, "docker", *command]
            writers.append(subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.DEVNULL))
    for zone in lab.DATA_ZONES:
        wait_for_writes(zone, after=0)
    lab.run(fault, lost)
    wait_for_writes(kept, after=len(results(kept)))
    client(kept, "store", 0, [stop])
    lab.run(repair, lost)
    for writer in writers:
        writer.wait(120)
    wait_until_settled()

    closed = [each["path"] for zone in lab.DATA_ZONES for each in results(zone) if "path" in each]
    wrong = max(client(zone, "load", SMALL_BYTES, closed).count(None) for zone in lab.DATA_ZONES)
    errors = [each["error"] for each in results(kept) if "error" in each]
    wait = max(each.get("seconds", 0) for each in results(kept))
    print(
        f"{fault} of the primary's zone: {wrong} of {len(closed)} closed files missing or wrong; "
        f"the other zone's writer waits {wait:.1f} s, with {len(errors)} errors",
        flush=True,
    )
    check(not wrong and not errors, f"no file is lost and no write fails{errors[:3] or ''}")


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/shared-volumes", description=f"{__doc__} Needs root and 'deploy/install database juicefs'."
    )
    parser.add_argument("--only", nargs="+", choices=MEASUREMENTS, default=MEASUREMENTS, help="(default: all)")
    parser.add_argument("--megabytes", type=int, default=50, help="the size of a large file (default: 50)")
    parser.add_argument("--rounds", type=int, default=5, help="large files; scales the small ones too (default: 5)")
    parser.add_argument("--seconds", type=int, default=120, help="the time at rest (default: 120)")
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.seconds) < 1 or not 1 <= arguments.megabytes <= 250:
        parser.error("--rounds and --seconds must be at least 1, and --megabytes from 1 to 250")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster.check_lab_is_unused()
    try:
        start()
        if "rest" in arguments.only:
            measure_rest(arguments.seconds)
        if "speed" in arguments.only:
            measure_speed(arguments.megabytes, arguments.rounds)
        if "faults" in arguments.only:
            measure_fault("crash", "boot", arguments.rounds)
            measure_fault("cut", "heal", arguments.rounds)
    finally:
        lab.run("down")


if __name__ == "__main__":
    try:
        main()
    except (Failure, subprocess.SubprocessError) as failure:
        sys.exit(f"deploy/bench/shared-volumes: {failure}")
