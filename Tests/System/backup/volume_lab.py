"""A lab with a small service that keeps its writes in a volume, and the steps that the volumes' cases share."""

import http.client
import json
import secrets
import shutil
import subprocess
import threading
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import lab
import pytest
from backed_up import PASSPHRASE, meanwhile, repository
from checks import Failure, check, say
from labs import Flavour
from timing import within
from volume_stacks import IMAGE, tercet

PORT = 9000
# A write is acknowledged after it has reached the file.
WRITE = '#!/bin/sh\necho "$QUERY_STRING" >>/data/log && printf "Content-Type: text/plain\\r\\n\\r\\nok"\n'


def fails(words, *arguments):
    output = tercet(*arguments, exit_code=1)
    check(words in output, f"'tercet {arguments[0]}' says '{words}' ({output.splitlines()[-1]})")


def shell(directory, script):
    return subprocess.run(["sh", "-ec", script], cwd=directory, capture_output=True, text=True, check=True).stdout


def listing(directory):
    """Names, types, owners, modes, links, sparseness and content."""
    return shell(
        directory,
        "find . -printf '%p %y %U:%G %m %l\\n' | sort; find . -type f -printf '%p %n\\n' | sort;"
        "find . -type f -size +1M -printf '%p %k\\n' | awk '{print $1, $2 < 1000}' | sort;"
        "find . -type f | sort | xargs -r md5sum",
    )


def add_odd_files(directory):
    shell(
        directory,
        "mkdir -p d/empty; echo a >d/a; ln d/a hard; ln -s /etc/passwd link; truncate -s 50M sparse;"
        "chown 500:501 . d d/a; chmod 2750 .; chmod 4755 d/a",
    )


def start_zones():
    lab.run("up")
    lab.join_network("net")
    build = str(lab.EXAMPLES / "shop/build-image")
    with meanwhile(lab.run, "exec", "a", build):
        lab.run("exec", "b", build)


def keep_export(directory):
    tercet("cluster", "export", directory / "export")
    shutil.copytree(lab.DIRECTORY / "cluster/authority", directory / "authority")
    return directory / "export", "--authority", directory / "authority"


def enable_cluster_backup(directory):
    """Returns the options with its passphrase."""
    (directory / "passphrase").write_text("the passphrase of the cluster itself")
    options = "--passphrase-file", directory / "passphrase"
    tercet("cluster", "backup", "enable", directory, *options)
    return options


def problems():
    return {each["code"] for each in lab.status()["problemDetails"]}


def faults():
    return {each["code"] for each in lab.status()["problemDetails"] if each["severity"] != "advice"}


@dataclass
class WithVolumes(Flavour):
    # Other tests may have used the lab before. Unequal flavours keep `own_lab` from inheriting such a lab.
    shared: bool = True

    def create(self, resources):
        path = repository(resources)
        start_zones()
        return path

    def begin(self, path, resources):
        return Store(path)

    def end(self, store):
        status = lab.status()
        if store.stack in status["stacks"] and not status["databases"]:
            tercet("remove", "--yes", store.stack)


shared_lab = pytest.mark.lab(WithVolumes())
own_lab = pytest.mark.lab(WithVolumes(shared=False), reusable=False)


class Store:
    """A stack of its own, with the service `store` and the volume `data`."""

    def __init__(self, path, port=PORT):
        self.stack = f"s{secrets.token_hex(3)}"
        self.volume, self.service = f"{self.stack}/data", f"{self.stack}/store"
        self.repository, self.port = path, port
        self.backup = {"repository": str(path), "passphrase_secret": "key", "schedule": "@yearly", "drill": "never"}
        self.passphrase = PASSPHRASE
        # Further keys of the volume, of the service and of the file.
        self.definition, self.keys, self.rest = {}, {}, {}
        self.acknowledged = []

    def file(self, **changes):
        """`changes` are keys of `x-backup`."""
        if changes:
            self.backup |= changes
        directory = lab.DIRECTORY / self.stack
        directory.mkdir(exist_ok=True)
        (directory / "write").write_text(WRITE)
        (directory / "key").write_text(self.passphrase)
        store = {
            "image": IMAGE,
            "user": "0",
            "command": ["sh", "-c", f"trap exit TERM; httpd -f -p {PORT} -h /srv & wait"],
            "ports": [f"{self.port}:{PORT}"],
            "volumes": ["data:/data"],
            "configs": [{"source": "write", "target": "/srv/cgi-bin/write", "mode": 0o555}],
        }
        content = {
            "services": {"store": store | self.keys},
            "volumes": {"data": self.definition | ({"x-backup": self.backup} if self.backup else {})},
            "configs": {"write": {"file": str(directory / "write")}},
            "secrets": {"key": {"file": str(directory / "key")}},
        }
        for key, value in self.rest.items():
            content[key] = content.get(key, {}) | value
        (directory / "stack.yml").write_text(json.dumps(content))
        return directory / "stack.yml"

    def deploy(self, *options, exit_code=0, **changes):
        return tercet("deploy", "--stack", self.stack, self.file(**changes), *options, exit_code=exit_code)

    def status(self):
        return next(each for each in lab.status()["volumes"] if each["name"] == self.volume)

    def node(self):
        return self.status()["nodes"][0]

    def directory(self, zone=None):
        return lab.DIRECTORY / (zone or self.node()) / f"docker/data/volumes/{self.stack}_data/_data"

    def restic(self, *arguments):
        """The command line that reaches the volume's repository without Tercet."""
        place = Path(self.backup["repository"]) / "_volumes" / self.volume
        return ["restic", "--no-cache", "-r", str(place), "-p", str(lab.DIRECTORY / self.stack / "key"), *arguments]

    def labels(self):
        lines = tercet("backup", "ls", self.volume, "--json").splitlines()
        return [json.loads(line)["label"] for line in lines]

    def restore(self, *options):
        return tercet("backup", "restore", self.volume, "--in-place", "--confirm", self.volume, *options)

    def containers(self, zone):
        return lab.docker(zone, "ps", "--quiet", "--filter", f"name={self.stack}_store.").split()

    def write(self, zone="a"):
        """Returns whether the store has acknowledged it."""
        word = secrets.token_hex(8)
        connection = http.client.HTTPConnection(lab.address(zone), self.port, timeout=2)
        with suppress(OSError, http.client.HTTPException):
            connection.request("GET", f"/cgi-bin/write?{word}")
            if connection.getresponse().read() == b"ok":
                self.acknowledged.append(word)
        connection.close()
        return word in self.acknowledged[-1:]

    def wait_until_served(self, seconds=60):
        within(seconds, "the store takes writes", lambda: any(self.write(zone) for zone in lab.DATA_ZONES))

    @contextmanager
    def under_writes(self):
        done = threading.Event()

        def write():
            while not done.wait(0.02):
                for zone in lab.DATA_ZONES:
                    self.write(zone)

        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def check_writes(self, directory=None, expected=None):
        expected = set(self.acknowledged if expected is None else expected)
        lost = expected - set(((directory or self.directory()) / "log").read_text().split())
        if lost or not expected:
            raise Failure(f"{len(lost)} of {len(expected)} acknowledged writes are lost")
        say(f"ok: the volume has all {len(expected)} acknowledged writes")
