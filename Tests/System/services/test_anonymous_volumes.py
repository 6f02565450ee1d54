"""The data in an image's VOLUME, or in a mount without a source, outlasts its task."""

import io
import json
import re
import subprocess
import tarfile

import cluster
import engines
import lab
import pytest
from checks import check, step, wait_until
from engines import WORK, Engines

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

QUICK = {"monitor": "100ms", "parallelism": 0}
IDLE = "exec sleep 600"
ON_A = {"constraints": ["node.hostname == a"]}
DISPOSABLE = {"tercet.disposable-volumes": "true"}


def build(version, volume="/data", *changes):
    """An image with a file in its VOLUME."""
    archive = WORK / "anonymous.tar"
    with tarfile.open(archive, "w") as tar:
        tar.add("/bin/busybox", "bin/busybox", recursive=False)
        names = subprocess.run(["/bin/busybox", "--list"], capture_output=True, text=True, check=True).stdout.split()
        for each in set(names) - {"busybox"}:
            link = tarfile.TarInfo(f"bin/{each}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(link)
        code = tarfile.TarInfo(f"{volume[1:]}/lib/code")
        code.size, code.mtime = len(version), 1_700_000_000
        tar.addfile(code, io.BytesIO(version.encode()))
    options = [f"--change={each}" for each in ("ENV PATH=/bin", f"VOLUME {volume}", *changes)]
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "import", *options, str(archive), f"anon/box:{version}")


def service(line=IDLE, version="1", deploy=None, **keys):
    settings = {"update_config": QUICK, "rollback_config": QUICK, "restart_policy": {"delay": "200ms"}}
    command = {"image": f"anon/box:{version}", "command": ["sh", "-c", line], "stop_signal": "SIGKILL"}
    return command | {"deploy": settings | (deploy or {}), **keys}


class Stack:
    def __init__(self, name):
        self.name = name

    def deploy(self, exit_codes=(0,), volumes=None, **services):
        file = WORK / f"{self.name}.yml"
        file.write_text(json.dumps({"services": services, "volumes": volumes or {}}))
        return cluster.tercet("deploy", "--prune", "--stack", self.name, str(file), exit_codes=exit_codes)

    def running(self, name):
        listing = ("ps", "--quiet", "--filter", f"name={self.name}_{name}.")
        return [(zone, each) for zone in lab.DATA_ZONES for each in lab.docker(zone, *listing).split()]

    def only(self, name, besides=None):
        """The zone and the ID of the service's container, once it has exactly one."""
        wait_until(f"{name} has one container", lambda: len(now := self.running(name)) == 1 and besides not in now)
        return self.running(name)[0]

    def run(self, name, line):
        zone, container = self.only(name)
        return lab.docker(zone, "exec", container, "sh", "-c", line).strip()

    def notes(self, name, path="/data"):
        return self.run(name, f"cat {path}/notes 2>/dev/null || true").split()

    def crash(self, name):
        former = self.only(name)
        lab.docker(former[0], "kill", former[1])
        self.only(name, besides=former)

    def problems(self):
        details = lab.status().get("problemDetails", [])
        return [each for each in details if each["code"] == "service_began_empty" and self.name in each["subject"]]


def unused_volumes(zone):
    return lab.docker(zone, "volume", "ls", "--quiet", "--filter", "dangling=true").split()


def kept(zone):
    """The notes in the volumes that no container has."""
    paths = lab.docker(zone, "volume", "ls", "--filter", "dangling=true", "--format", "{{.Mountpoint}}").split()
    return sorted(lab.run("exec", zone, "sh", "-c", f"cat {path}/notes 2>/dev/null || true").strip() for path in paths)


@pytest.fixture
def stack(running_lab, request):
    if not lab.docker("a", "images", "--quiet", "anon/box:1"):
        build("1")
        build("2")
        build("3", volume="/store")
    made = Stack(request.node.name.removeprefix("test_").replace("_", "-"))
    yield made
    for zone in lab.DATA_ZONES:
        lab.tercet("activate", zone)
    engines.remove(made.name)
    for zone in lab.DATA_ZONES:
        for name in unused_volumes(zone):
            lab.docker(zone, "volume", "rm", "--force", name)


def test_crash_and_update(stack):
    """The other services make the node with the data the fuller one."""
    stack.deploy(db=service(volumes=["/uploads"]))
    home = stack.only("db")[0]
    others = {name: service(deploy={"placement": {"constraints": [f"node.hostname == {home}"]}}) for name in "xy"}
    stack.deploy(db=service(volumes=["/uploads"]), **others)
    stack.run("db", "echo row >/data/notes; echo file >/uploads/notes")

    def check_data(after):
        check(stack.notes("db") + stack.notes("db", "/uploads") == ["row", "file"], f"the data outlasts {after}")

    for count in range(1, 5):
        stack.crash("db")
        check_data(f"crash {count}")
    stack.deploy(db=service(version="2", volumes=["/uploads"]), **others)
    check_data("an update")
    failing = {"update_config": {"failure_action": "rollback", "monitor": "3s"}}
    stack.deploy(db=service("exit 1", volumes=["/uploads"], deploy=failing), exit_codes=(3,), **others)
    check_data("an update that fails and is rolled back")
    former = stack.only("db")
    lab.run("kill", home)
    lab.docker(home, "rm", "--force", former[1])
    lab.run("start", home)
    stack.only("db", besides=former)
    check_data("a container that is removed while tercetd is down")
    lab.tercet("scale", f"{stack.name}/db=0")
    wait_until("it has stopped", lambda: not stack.running("db"))
    lab.tercet("scale", f"{stack.name}/db=1")
    check_data("scaling to zero")
    check(not stack.problems() and not kept(home), "there is no problem, and no volume is left over")


def test_fresh_volumes(stack):
    """Unwritten volumes, start-first updates and disposable volumes are not passed on."""
    rolling = {"update_config": QUICK | {"order": "start-first"}, "placement": ON_A}

    def deploy(number):
        write = f"echo {number} >>/data/notes; {IDLE}"
        stack.deploy(
            code=service(f"cat /data/lib/code; {IDLE}", version="12"[number % 2], deploy={"placement": ON_A}),
            web=service(write, deploy=rolling),
            cache=service(write, deploy={"labels": DISPOSABLE, "placement": ON_A}),
        )

    for number in range(4):
        deploy(number)
        check(stack.run("code", "cat /data/lib/code") == "12"[number % 2], "an unwritten volume hides no new image")
        check(stack.notes("web") == stack.notes("cache") == [str(number)], "the others begin empty")
    wait_until("the last two of the start-first service are kept, and no others", lambda: kept("a") == ["1", "2"])
    stack.crash("web")
    check(stack.notes("web") == ["3", "3"], "after a crash, a start-first service continues with its volume")
    check(kept("a") == ["1", "2"] and not stack.problems(), "the same two are kept, without a problem")
    invalid = service(deploy={"labels": {"tercet.disposable-volumes": "yes"}})
    error = stack.deploy(web=invalid, exit_codes=(1, 65)).stderr
    check("neither `true` nor `false`" in error, "another value of the label is refused")

    step("A removed service keeps its data, and a new one of its name begins empty")
    stack.deploy(code=service())
    wait_until("its last two are kept", lambda: kept("a") == ["2", "3\n3"])
    stack.deploy(web=service(deploy={"placement": ON_A}))
    check(stack.notes("web") == [] and not stack.problems(), "it has a fresh volume")


def test_jobs(stack):
    """Each run has a fresh volume, and failing runs do not push out the last one that succeeded."""
    job = {"mode": "replicated-job", "restart_policy": {"condition": "none"}, "placement": ON_A}
    for number in range(4):
        line = f"echo {number} >>/data/notes; exit {min(number, 1)}"
        stack.deploy(report=service(line, deploy=job), exit_codes=(0, 1))
    lab.tercet("remove", stack.name, "-y")
    wait_until("the first and the last are kept", lambda: kept("a") == ["0", "3"])
    stack.deploy(idle=service())


def test_failover(stack):
    """The volume pins nothing. A single replica that begins empty is a problem, and stale data does not return."""
    stack.deploy(db=service())
    first = stack.only("db")
    home, other = first[0], lab.other(first[0])
    stack.run("db", "echo old >/data/notes")
    lab.tercet("drain", home)
    check(stack.only("db", besides=first)[0] == other and stack.notes("db") == [], "it begins empty on the other node")
    wait_until("a problem says so", stack.problems)
    message = stack.problems()[0]["message"]
    check(all(each in message for each in ("/data", "named volume", "tercet.disposable-volumes")), message)
    wait_until("the data is kept", lambda: kept(home) == ["old"])
    check(unused_volumes(home)[0][:12] in lab.tercet("volume", "ls"), "the list of volumes shows it")

    lab.tercet("activate", home)
    stack.run("db", "echo new >/data/notes")
    stack.crash("db")
    check(stack.notes("db") == ["new"], "it continues with its newest data")
    second = stack.only("db")
    lab.tercet("drain", other)
    check(stack.only("db", besides=second)[0] == home and stack.notes("db") == [], "stale data does not return")
    wait_until("both are kept", lambda: (kept(home), kept(other)) == (["old"], ["new"]))
    wait_until("it names the newest", lambda: any(f"kept on {other}" in each["message"] for each in stack.problems()))

    stack.deploy(db=service(deploy={"labels": DISPOSABLE}))
    wait_until("the label ends the problem, and nothing is kept", lambda: not stack.problems() + kept("a") + kept("b"))


def test_changed_path(stack):
    """A new image declares another path, as Postgres 18 does."""
    stack.deploy(db=service())
    stack.run("db", "echo row >/data/notes")
    stack.deploy(db=service(version="3"))
    wait_until("a problem names the former path", lambda: any("/data" in each["message"] for each in stack.problems()))
    lab.tercet("rollback", f"{stack.name}/db")
    check(stack.notes("db") == ["row"], "a rollback finds the data")
    wait_until("the problem has ended", lambda: not stack.problems())


def test_named_volume_takes_over(stack):
    """A new named volume lacks the data too. The kept volume can be adopted by its name."""
    stack.deploy(db=service())
    zone, _ = stack.only("db")
    stack.run("db", "echo row >/data/notes")
    named = service(volumes=["db:/data"], deploy={"placement": {"constraints": [f"node.hostname == {zone}"]}})
    stack.deploy(db=named, volumes={"db": {}})
    wait_until("a problem says that it began empty", stack.problems)
    (name,) = re.findall("[0-9a-f]{64}", stack.problems()[0]["message"])
    stack.deploy(db=named, volumes={"db": {"external": True, "name": name}})
    check(stack.notes("db") == ["row"], "it has its data again")
    wait_until("the problem has ended", lambda: not stack.problems())


def test_label_of_an_image(stack):
    """An image's label does not make a named volume pass to a task that has no mount of it."""
    build("4", "/data", f"LABEL tercet.inherited-volumes={stack.name}_files")
    stack.deploy(db=service(version="4", volumes=["files:/data"]), volumes={"files": {}})
    stack.run("db", "echo row >/data/notes")
    stack.deploy(db=service(version="4"))
    check(stack.notes("db") == [], "the task has a fresh volume")
