"""The resources that the lab holds, and the rule by which each must level off."""

import os
import statistics
import subprocess
from dataclasses import dataclass
from pathlib import Path

import lab
import usage

MIB = 1 << 20


@dataclass(frozen=True)
class Quantity:
    name: str
    # The growth that counts as noise: this much, or for bytes 5 % if that is more. None if it is only reported.
    margin: int | None
    is_bytes: bool = False

    def text(self, value):
        return f"{value / MIB:.1f} MiB" if self.is_bytes else f"{value:g}"

    def levels_off(self, values):
        """Compares the last quarter's median with the second's. Bytes are compared with the third's, because the
        histories of the log, of requests and of jobs need half of the run to reach their limits."""
        _, second, third, last = quarters(values)
        if self.margin is None:
            return True
        return last <= (third + max(self.margin, third / 20) if self.is_bytes else second + self.margin)


def quarters(values):
    size = len(values) // 4
    return [statistics.median(values[size * index : size * (index + 1)]) for index in range(4)]


def disk_bytes(path, *left_out):
    """du fails if a file vanishes, and still prints the sum."""
    command = ["du", "--summarize", "--one-file-system", "--block-size=1", *(f"--exclude={each}" for each in left_out)]
    return int(subprocess.run([*command, path], capture_output=True, text=True, check=False).stdout.split()[0])


def lines(zone, script):
    return len(lab.run("exec", zone, "sh", "-ec", script).splitlines())


def of_manager(zone, running):
    manager, directory = usage.manager(running), lab.DIRECTORY / zone / "tercet"
    return {
        Quantity("manager's anonymous memory", MIB, True): manager.anonymous_bytes,
        Quantity("manager's open files", 3): len(os.listdir(f"/proc/{manager.pid}/fd")),
        Quantity("manager's threads", 3): manager.threads,
        Quantity("manager's directory", 2 * MIB, True): disk_bytes(directory, "tasks-*", "requests-*"),
        # They grow up to their own budgets.
        Quantity("the same with ended tasks and failed requests", None, True): disk_bytes(directory),
        Quantity("processes", 4): len(running),
    }


def of_servers(zone, running):
    def memory(*names):
        return sum(each.anonymous_bytes for each in running if each.name in names)

    init, directory = lab.init_of(zone), lab.DIRECTORY / zone
    data = directory / "postgres/shop/data"
    return {
        Quantity("HAProxy's memory", 4 * MIB, True): memory("haproxy"),
        # Beside the master and the current worker.
        Quantity("HAProxy's old workers", 1): sum(each.name == "haproxy" for each in running) - 2,
        Quantity("Varnish's memory", 8 * MIB, True): memory("varnishd", "cache-main"),
        Quantity("lines of packet filter rules", 4): lines(zone, "nft list ruleset 2>/dev/null; iptables-save"),
        Quantity("links, routes and routing rules", 4): lines(zone, "ip -brief link; ip route; ip rule"),
        Quantity("mounts", 6): len(Path(f"/proc/{init}/mounts").read_text().splitlines()),
        Quantity("containers", 3): lines(zone, "docker ps --all --quiet"),
        Quantity("volumes and networks", 0): lines(zone, "docker volume ls --quiet; docker network ls --quiet"),
        Quantity("Docker's directory", 4 * MIB, True): disk_bytes(directory / "docker"),
        Quantity("/run", MIB // 4, True): disk_bytes(f"/proc/{init}/root/run/"),
        Quantity("temporary files", MIB // 4, True): disk_bytes(directory / "tmp"),
        Quantity("database's directory", 2 * MIB, True): disk_bytes(data.parent, "pg_wal", "log"),
        Quantity("database's WAL", 48 * MIB, True): disk_bytes(data / "pg_wal"),
        # The ten newest stay, which no run of this length fills.
        Quantity("database's logs", None, True): disk_bytes(data.parent / "log"),
    }


def measure():
    """By quantity and place."""
    values = {(Quantity("backups", MIB, True), "repository"): disk_bytes(lab.DIRECTORY / "backups")}
    for zone in "abc":
        running = usage.processes(zone)
        found = of_manager(zone, running) | (of_servers(zone, running) if zone in lab.DATA_ZONES else {})
        values |= {(quantity, zone): value for quantity, value in found.items()}
    return values


def judge(samples):
    """Returns a table of each quarter's median, and the names of the quantities that still grow."""
    table, growing = [f"{'median by quarter':<45}" + "".join(f"{number:>12}" for number in range(1, 5))], []
    for quantity, place in sorted(samples[0], key=lambda key: (key[0].name, key[1])):
        values, name = [sample[quantity, place] for sample in samples], f"{quantity.name}, {place}"
        verdict = "not judged" if quantity.margin is None else "level" if quantity.levels_off(values) else "GROWS"
        table.append(f"{name:<45}{''.join(f'{quantity.text(each):>12}' for each in quarters(values))}  {verdict}")
        if verdict == "GROWS":
            growing.append(name)
    return "\n".join(table), growing
