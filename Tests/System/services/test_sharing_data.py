"""The first files of a shared volume: those of a local volume, or of an image. Needs 'deploy/install juicefs'."""

import io
import json
import re
import subprocess
import tarfile
import time
from dataclasses import dataclass
from itertools import pairwise

import lab
import pytest
from checks import check, say, step
from labs import Flavour
from timing import within
from volume_stacks import IMAGE, job, service, tercet

OLD_FILES = 15
IMAGE_FILES = 20
# A line in the log acknowledges a record. Ten records share a file, so that the copy keeps up on a busy machine.
# The counter changes, and keeps its size and its time.
WRITER = """
trap exit TERM
host=$(busybox hostname) n=0
while :; do
  n=$((n + 1))
  echo $host-$n >>/data/new/$host-$((n / 10)) || exit 1
  printf %09d $n >/data/counter-$host && busybox touch -d 2020-01-01 /data/counter-$host
  read -r now _ </proc/uptime
  echo "$host-$n $now"
  busybox sleep 1 & wait $!
done
"""
LISTING = """cd /data; busybox find old | busybox sort | busybox xargs busybox stat -c '%n %F %u:%g %a %Y'
busybox find old -type f | busybox sort | busybox xargs busybox cat | busybox md5sum; busybox stat -c '%u:%g %a' ."""


@dataclass
class WithImages(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))


pytestmark = [pytest.mark.full, pytest.mark.lab(WithImages(), reusable=False)]


@pytest.fixture
def stack():
    return "site"


def deploy(stack, is_shared, **services):
    content = {
        "services": services,
        "x-databases": {stack: {"zones": ["a", "b"], "service": "db", "password": "secret"}},
        "volumes": {"data": {"x-shared": {"database": stack}} if is_shared else {}},
    }
    file = lab.DIRECTORY / f"{stack}.yml"
    file.write_text(json.dumps(content))
    return tercet("deploy", "--stack", stack, "--timeout", "15m", file, seconds=1_000)


def containers(stack, name):
    listing = "ps", "--quiet", "--no-trunc", "--filter", f"name=^{stack}_{name}"
    return [(zone, each) for zone in lab.DATA_ZONES for each in lab.docker(zone, *listing).split()]


def shell(container, script):
    zone, name = container
    return lab.docker(zone, "exec", name, "/bin/sh", "-c", script)


def replicas(stack, name):
    """One container in each zone, whose /data is a shared volume."""
    found = containers(stack, name)
    check(sorted(zone for zone, _ in found) == sorted(lab.DATA_ZONES), f"each zone has a replica ({found})")
    for each in found:
        check(" /data fuse.juicefs " in shell(each, "busybox cat /proc/mounts"), f"{each[0]} has the shared volume")
    return found


def local_directory(stack, zone):
    return lab.DIRECTORY / zone / f"docker/data/volumes/{stack}_data/_data"


def add_old_files(directory):
    (directory / "new").mkdir()
    for number in range(OLD_FILES):
        file = directory / f"old/{number % 3}/{number}"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(f"{number:09}\n".encode() * 1_000)
    (directory / "old/link").symlink_to("0/0")
    subprocess.run(["chown", "-hR", "500:501", directory], check=True)
    directory.chmod(0o2775)


def acknowledged(stack):
    """The time of each stored record, by its name. Ended tasks count too."""
    lines = re.findall(r"(?m) (\S+-\d+) (\d+\.\d+)$", lab.tercet("logs", f"{stack}/writer"))
    return {name: float(seconds) for name, seconds in lines}


def test_running_service(stack):
    """One deploy shares the volume of a service that keeps writing, and adds a replica."""
    deploy(stack, is_shared=False, writer=service("data"))
    ((home, _),) = containers(stack, "writer")
    local = local_directory(stack, home)
    add_old_files(local)
    writer = service("data") | {"command": ["sh", "-c", WRITER.replace("$", "$$")], "stop_signal": "SIGTERM"}
    deploy(stack, is_shared=False, writer=writer)
    (first,) = containers(stack, "writer")
    first_host = shell(first, "busybox hostname").strip()
    before = shell(first, LISTING)

    step("x-shared and two replicas")
    began = time.monotonic()
    deploy(stack, is_shared=True, writer=writer | {"deploy": writer["deploy"] | {"replicas": 2}})
    say(f"the deploy with {OLD_FILES} files of 10 kB takes {time.monotonic() - began:.1f} s")
    running = replicas(stack, "writer")
    new_hosts = {shell(each, "busybox hostname").strip() for each in running}
    within(60, "both write", lambda: new_hosts <= {name.rpartition("-")[0] for name in acknowledged(stack)}, interval=1)
    stored = acknowledged(stack)
    stop = max(later - earlier for earlier, later in pairwise(sorted(stored.values())))
    say(f"the longest time without a write is {stop:.1f} s, of which 1 s is the writer's pause")
    last_number = max(int(name.rpartition("-")[2]) for name in stored if name.startswith(f"{first_host}-"))
    for each in running:
        lost = set(stored) - set(shell(each, "busybox find /data/new -type f | busybox xargs busybox cat").split())
        check(not lost, f"{each[0]} has all {len(stored)} acknowledged records{sorted(lost)[:5] or ''}")
        check(int(shell(each, f"busybox cat /data/counter-{first_host}")) >= last_number, "and the last counter")
        check(shell(each, LISTING) == before, "and the old files with their owners, modes and times")
    check(len(list(local.glob("old/*/*"))) == OLD_FILES, "the local copy stays")
    local_hosts = {file.name.rpartition("-")[0] for file in local.glob("new/*")}
    check(first_host in local_hosts and not local_hosts & new_hosts, "no new task writes to the local copy")


def test_docker_volume(stack):
    """A volume that only Docker knows, as after a migration from Swarm, is found and copied."""
    script = "echo found >/data/note; busybox chown 500:501 /data /data/note"
    options = "--rm", "--user=0", "--network=none", f"--volume={stack}_data:/data"
    lab.docker("b", "run", *options, IMAGE, "sh", "-c", script)
    deploy(stack, is_shared=True, web=service("data", replicas=2))
    for each in replicas(stack, "web"):
        seen = shell(each, "busybox cat /data/note; busybox stat -c %u:%g /data /data/note").split()
        check(seen == ["found", "500:501", "500:501"], f"{each[0]} has the file and its owner ({seen})")
    check((local_directory(stack, "b") / "note").exists(), "the local copy stays")
    check(not local_directory(stack, "a").exists(), "the other node gets no local volume")


def import_image_with_files():
    """Its user owns its VOLUME, which has many entries."""
    archive = lab.DIRECTORY / "with-files.tar"
    with tarfile.open(archive, "w") as tar:
        tar.add("/bin/busybox", "bin/busybox")
        link = tarfile.TarInfo("bin/sh")
        link.type = tarfile.SYMTYPE
        link.linkname = "busybox"
        tar.addfile(link)
        directory = tarfile.TarInfo("data")
        directory.type = tarfile.DIRTYPE
        directory.mode = 0o750
        directory.uid = directory.gid = 33
        tar.addfile(directory)
        for number in range(IMAGE_FILES):
            file = tarfile.TarInfo(f"data/theme-{number}")
            file.size = 5
            file.uid = file.gid = 33
            tar.addfile(file, io.BytesIO(b"image"))
    changes = [f"--change={each}" for each in ("ENV PATH=/bin", "VOLUME /data", "USER 33:33")]
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "import", *changes, str(archive), "example/files:1")


def local_volumes(zone):
    """A container that protects an image from pruning gets that image's VOLUME. Such volumes are left out."""
    holders = "ps", "--all", "--no-trunc", "--filter", "name=^tercet-retained-", "--format", "{{.Mounts}}"
    return set(lab.docker(zone, "volume", "ls", "--quiet").split()) - set(lab.docker(zone, *holders).split())


def test_image_files(stack):
    """An image fills a new volume under two replicas. A job and a one-off container see the same files."""
    import_image_with_files()
    script = "busybox cat /data/theme-* | busybox wc -c >/data/seen-$$(busybox hostname) && exec busybox sleep 3600"
    web = service("data", replicas=2) | {"image": "example/files:1", "user": "33:33", "command": ["sh", "-c", script]}
    volumes = {zone: local_volumes(zone) for zone in lab.DATA_ZONES}
    deploy(stack, is_shared=True, web=web, reader=job("data"))
    running = replicas(stack, "web")
    for each in running:
        seen = shell(each, "busybox cat /data/seen-*; busybox stat -c '%u:%g %a' /data").split()
        check(seen == [str(5 * IMAGE_FILES)] * 2 + ["33:33", "750"], f"both have started on all files ({seen})")
        zone = each[0]
        added = local_volumes(zone) - volumes[zone]
        check(not added, f"{zone} has no new local volume{added or ''}")
        check("tercet-image-files" not in lab.docker(zone, "ps", "--all"), "and no container for the copy")

    step("a one-off container and a job")
    tercet("job", "run", f"{stack}/reader", exit_code=1)
    tercet("run", f"{stack}/web", "--", "sh", "-c", "busybox rm /data/theme-0; echo once >/data/note")
    tercet("job", "run", f"{stack}/reader")
    for each in running:
        seen = shell(each, "busybox cat /data/note; test -e /data/theme-0 || echo gone").split()
        check(seen == ["once", "gone"], f"{each[0]} sees the changes, and no launch has undone them")
