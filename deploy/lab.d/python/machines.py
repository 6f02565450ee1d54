# mypy: ignore-errors
"""Three Debian 13 machines with systemd and the packages, on which the shop runs.

Tests/System/packages/shared.sh sets them up.
"""

import json
import os
import signal
import subprocess
import tempfile
from pathlib import Path

import lab
from checks import Failure, check, wait_until

SCRIPT = lab.ROOT / "Tests/System/packages/run-case"
# All processes, mounts and networks end with these namespaces.
NAMESPACES = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
ENVIRONMENT = ["HOME=/root", "LC_ALL=C.UTF-8", "PATH=/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive"]


def new_directory():
    """`Tests/run` finds the directories of an interrupted run by the lab's name."""
    directory = Path(tempfile.mkdtemp(prefix=f"tercet-packages.{lab.NAME}.", dir="/var/tmp"))
    if os.environ.get("TERCET_LAB_IN_MEMORY") == "yes":
        run(["mount", "-t", "tmpfs", "-o", "mode=700", "tercet-packages", directory], "mount")
    return directory


def run_case(work, name, namespaces=NAMESPACES, **variables):
    command = [*namespaces, SCRIPT, work, name]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, env=os.environ | variables, check=False)
    check(result.returncode == 0, f"'run-case {name}' succeeds")


def run(command, title, exit_codes=(0,), seconds=300, text=""):
    """Returns the standard output."""
    try:
        result = subprocess.run(command, input=text, capture_output=True, text=True, timeout=seconds, check=False)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"'{title}' did not end within {seconds} s") from error
    if result.returncode not in exit_codes:
        raise Failure(f"'{title}' ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


class Machine:
    """Its network interface is eth0, and its port on the switch is port-NAME."""

    def __init__(self, machines, name, address):
        self.machines, self.name, self.address = machines, name, address
        self.root = machines.work / name

    def init(self):
        """The host's ID of the machine's first process."""
        hierarchy = run(["findmnt", "--noheadings", "--first-only", "-t", "cgroup2", "-o", "TARGET"], "findmnt").strip()
        group = Path(hierarchy, self.machines.work.name, self.name, "payload/init.scope/cgroup.procs")
        try:
            return group.read_text().split()[0]
        except (OSError, IndexError) as error:
            raise Failure(f"machine {self.name} is off") from error

    def command(self, *words):
        """The command line that runs a program as root in the machine."""
        enter = ["nsenter", "--target", self.init(), "--all", "--root", "--wd"]
        return [*enter, "env", "-i", *ENVIRONMENT, *map(str, words)]

    def run(self, *words, **options):
        """The options are those of the function `run`."""
        return run(self.command(*words), f"{self.name}: {' '.join(map(str, words))}", **options)

    def shell(self, script, **options):
        return self.run("bash", "-ec", script, **options)

    def write(self, path, text):
        self.run("install", "-D", "-m", "644", "/dev/stdin", path, text=text)

    def unit(self, name, key):
        return self.run("systemctl", "show", "--value", "--property", key, name).strip()

    def power_off(self):
        # The shutdown may end systemctl before it returns.
        self.run("systemctl", "poweroff", exit_codes=range(-64, 256))

    def cut_power(self):
        os.kill(int(self.init()), signal.SIGKILL)

    def boot(self):
        """Waits until the machine is off, and boots it. Its interface keeps the addresses that it had."""
        self.machines.step(f"boot-{self.name}")


class Machines:
    """The data nodes a and b, and the witness c. The operator's directory is on a."""

    def __init__(self, work):
        self.work = work
        self.all = [Machine(self, name, f"10.202.0.{11 + index}") for index, name in enumerate("abc")]
        self.a, self.b, self.c = self.all
        self.data_nodes = [self.a, self.b]

    def __getitem__(self, name):
        return self.all["abc".index(name)]

    def start(self, packages, case="shared"):
        # The shell is the namespaces' first process, and collects the machines that end.
        holder = [*NAMESPACES, "bash", "-c", "echo; while :; do sleep 3600; done"]
        process = subprocess.Popen(
            holder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True
        )
        process.stdout.readline()
        process.stdout.close()
        (self.work / "holder.pid").write_text(run(["pgrep", "--parent", str(process.pid)], "pgrep").strip())
        self.step(case, TERCET_PACKAGES=str(packages))

    def stop(self):
        if (self.work / "holder.pid").exists():
            os.kill(int(self.holder()), signal.SIGKILL)
        run_case(self.work, "clean-up", namespaces=[])

    def stop_command(self):
        return f"kill -KILL {self.holder()}; {SCRIPT} {self.work} clean-up"

    def holder(self):
        return (self.work / "holder.pid").read_text()

    def step(self, name, **variables):
        run_case(self.work, name, ["nsenter", "--target", self.holder(), "--mount", "--pid"], **variables)

    def into_switch(self):
        return ["nsenter", "--target", self.holder(), "--mount", "nsenter", f"--net={self.work}/bridge.net"]

    def on_switch(self, *words, **options):
        """Runs a program of the host in the network of the bridge between the machines."""
        return run([*self.into_switch(), *words], " ".join(words), **options)

    def tercet(self, *words, **options):
        return self.a.run("tercet", *words, **options)

    def status(self):
        return json.loads(self.tercet("status", "--json"))

    def is_healthy(self):
        status = self.status()
        is_healthy = (
            all(manager["reachable"] for manager in status["managers"])
            and all(node["health"] == "ready" and node["availability"] == "active" for node in status["nodes"])
            and all(service["converged"] for service in status["services"])
            and all(database["writable"] and database["replicated"] for database in status["databases"])
        )
        if not is_healthy or status["problems"]:
            raise Failure(self.tercet("status"))
        return True

    def wait_until_healthy(self, seconds=180):
        wait_until("the cluster is healthy and has no problem", self.is_healthy, seconds)

    def evidence(self):
        """The status and the ends of the journals. Machines may be off."""
        commands = [(self.a, "tercet", "status")]
        commands += [(each, "journalctl", "--no-pager", "--lines", "40", "--unit", "tercetd") for each in self.all]
        for machine, *words in commands:
            try:
                yield f"--- {machine.name}: {words[0]}\n{machine.run(*words, seconds=30)}"
            except Failure as failure:
                yield str(failure)
