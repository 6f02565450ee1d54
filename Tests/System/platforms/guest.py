"""A machine in QEMU, under software emulation, whose disks lose their write caches when the power is cut."""

import base64
import json
import shlex
import socket
import subprocess
import time
from itertools import count

import guest_image
from checks import Failure
from timing import within

BOOT_SECONDS = 600
UNNEEDED_SERVICES = ["modprobe@drm", "modprobe@fuse", "modprobe@configfs", "ldconfig", "systemd-journal-catalog-update"]
KERNEL_OPTIONS = [
    "root=/dev/vda rw console=ttyS0 net.ifnames=0 panic=-1",
    # The console gets every audit record, up to the moment of a power cut.
    "loglevel=6 sysctl.kernel.printk_ratelimit=0",
    # These are very slow under emulation.
    "mitigations=off cryptomgr.notests init_on_alloc=0 randomize_kstack_offset=off",
    f"systemd.default_device_timeout_sec={BOOT_SECONDS} systemd.default_timeout_start_sec={BOOT_SECONDS}",
    "systemd.show_status=error",
    *(f"systemd.mask={unit}.service" for unit in UNNEEDED_SERVICES),
]
# The second disk has no file system, so nothing flushes it unasked.
DISKS = {"system": "/dev/vda", "spare": "/dev/vdb"}


class Agent:
    """A connection to the QEMU guest agent, which needs neither a network nor a login."""

    def __init__(self, path):
        self.path = path
        self.numbers = count()

    def call(self, command, arguments=None, seconds=60):
        number = next(self.numbers)
        request = {"execute": command, "arguments": arguments or {}, "id": number}
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(seconds)
                connection.connect(str(self.path))
                connection.sendall(json.dumps(request).encode() + b"\n")
                with connection.makefile("rb") as lines:
                    # Answers to requests that have timed out come first.
                    answer = next((each for each in map(json.loads, lines) if each.get("id") == number), {})
        except (OSError, ValueError) as error:
            raise Failure(f"the guest agent does not answer: {error}") from error
        if "return" not in answer:
            raise Failure(f"the guest agent failed at {command}: {answer.get('error', 'the guest is off')}")
        return answer["return"]


class Guest:
    """It has two CPUs. Its interface eth0 is the tap port-NAME in the network namespace at the path `network`."""

    def __init__(self, directory, name, address, network):
        self.directory, self.name, self.address, self.network = directory, name, address, network
        self.console = directory / "console.log"
        self.agent = Agent(directory / "agent.sock")
        self.processes = []
        self.image = guest_image.cached()

    def disk(self, name):
        return self.directory / f"{name}.disk"

    def create(self, packages):
        """Puts the packages into /root, with their missing dependencies: the guest cannot reach the mirror."""
        self.directory.mkdir()
        files = {
            "/etc/hostname": f"{self.name}\n",
            "/etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n",
            "/etc/resolv.conf": "nameserver 127.0.0.1\n",
            "/etc/systemd/network/eth0.network": f"[Match]\nName=eth0\n[Network]\nAddress={self.address}/24\n",
        }
        script = [
            "apt-get update -q",
            "apt-get install -q -y --download-only --no-install-recommends /root/*.deb",
            r"find /var/cache/apt/archives -name '*.deb' -exec mv {} /root \;",
            "rm -f /etc/machine-id /var/lib/dbus/machine-id",
            "systemd-machine-id-setup",
            *(f"printf %s {shlex.quote(text)} >{path}" for path, text in files.items()),
        ]
        guest_image.copy(self.image / "disk", self.disk("system"))
        guest_image.run_on(self.disk("system"), "\n".join(script), packages)
        self.disk("spare").write_bytes(bytes(1 << 20))

    def start(self, *command):
        """The process does not outlive the tests, even if they are killed."""
        with self.console.open("ab") as log:
            self.processes.append(
                subprocess.Popen(
                    ["setpriv", "--pdeathsig", "KILL", *command],
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    env={"PATH": "/usr/sbin:/usr/bin", "TMPDIR": str(self.directory)},
                )
            )

    def attach(self, name):
        """Returns QEMU's options for a disk.

        QEMU alone would hand each write to the machine's kernel, where it survives the power cut. nbdkit's cache
        filter holds it back until the guest flushes the disk.
        """
        path, ready = self.directory / f"{name}.sock", self.directory / f"{name}.pid"
        path.unlink(missing_ok=True)
        ready.unlink(missing_ok=True)
        cache = ["--filter=cache", "file", self.disk(name), "cache=writeback"]
        self.start("nbdkit", "--foreground", "--unix", path, "--pidfile", ready, *cache)
        within(30, f"the disk '{name}' is ready", ready.exists)
        return ["-drive", f"if=virtio,format=raw,cache=writeback,file=nbd+unix:///?socket={path}"]

    def power_on(self):
        disks = [option for name in DISKS for option in self.attach(name)]
        self.start(
            *("nsenter", f"--net={self.network}", "qemu-system-x86_64", "-nodefaults", "-no-reboot"),
            *("-accel", "tcg,thread=multi", "-cpu", "Westmere", "-smp", "2", "-m", "2G"),
            *("-display", "none", "-serial", "stdio"),
            *("-kernel", self.image / "vmlinuz", "-initrd", self.image / "initrd.img"),
            *("-append", " ".join(KERNEL_OPTIONS), *disks, "-device", "virtio-rng-pci"),
            *("-netdev", f"tap,id=net,ifname=port-{self.name},script=no,downscript=no"),
            *("-device", "virtio-net-pci,netdev=net,romfile="),
            *("-chardev", f"socket,id=agent,path={self.agent.path},server=on,wait=off"),
            *("-device", "virtio-serial-pci", "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0"),
        )

    def wait_until_booted(self):
        def has_agent():
            if any(process.poll() is not None for process in self.processes):
                raise RuntimeError(f"QEMU or nbdkit has ended:\n{self.console.read_text(errors='replace')[-2000:]}")
            return self.agent.call("guest-ping", seconds=5) == {}

        within(BOOT_SECONDS, "the guest's agent answers", has_agent, interval=1)
        self.shell("systemctl is-system-running --wait || { systemctl --failed; false; }", BOOT_SECONDS)

    def cut_power(self):
        """Returns when that happened. QEMU ends first, so that the guest sees no failing disk."""
        while self.processes:
            process = self.processes.pop()
            process.kill()
            process.wait()
        return time.monotonic()

    def examine_disk(self, script):
        """Runs a script on a copy of the system disk, while the guest is off, and returns its standard output."""
        guest_image.copy(self.disk("system"), self.disk("copy"))
        try:
            return guest_image.run_on(self.disk("copy"), script)
        finally:
            self.disk("copy").unlink()

    def shell(self, script, seconds=300, text=""):
        """Runs a script as root, with `text` as its input, and returns its standard output."""
        request = {
            "path": "/bin/sh",
            "arg": ["-ec", script],
            "env": ["HOME=/root", "LC_ALL=C.UTF-8", "PATH=/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive"],
            "input-data": base64.b64encode(text.encode()).decode(),
            "capture-output": True,
        }
        process = self.agent.call("guest-exec", request)
        began = time.monotonic()
        while not (result := self.agent.call("guest-exec-status", process))["exited"]:
            if (elapsed := time.monotonic() - began) > seconds:
                raise Failure(f"'{script}' did not end within {seconds} s in the guest")
            # The agent logs each question, which slows the guest.
            time.sleep(min(0.5 + elapsed / 4, 3))
        output, errors = (
            base64.b64decode(result.get(key, "")).decode(errors="replace") for key in ("out-data", "err-data")
        )
        if result.get("exitcode") != 0:
            raise Failure(f"'{script}' failed in the guest:\n{output}{errors}")
        return output
