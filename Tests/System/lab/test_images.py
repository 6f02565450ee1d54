"""A push between nodes, and the life of images on a lab without stacks, with Debian's docker-registry in zone c."""

import fcntl
import json
import os
import pty
import random
import struct
import subprocess
import termios
from pathlib import Path

import lab
import pytest
from three_zones import ThreeZones, WithoutNetwork
from timing import within

WORK = lab.DIRECTORY / "images"
HOST = lab.address("c")
WEB = f"{HOST}:5000/web"
PASSWORD = "lab-Registry-pw-7"
BCRYPT = "$2b$04$4KoU1WS19W8Yy73.K5XY/eXd83p4X.EZKMf9Q/3NiS1F3zDEBcnY."
# The operator's Docker configuration, with a credential helper. The managers know nothing of it.
OPERATOR = dict(os.environ, DOCKER_CONFIG=str(WORK), PATH=f"{WORK}:{os.environ['PATH']}")
printed = []


def run(zone, *command, status=0, stdin=b""):
    done = subprocess.run(
        [lab.SCRIPT, "exec", zone, *command], input=stdin, capture_output=True, env=OPERATOR, timeout=120
    )
    printed.append(done.stdout + done.stderr)
    assert status in (None, done.returncode), f"{command} ended with {done.returncode}: {printed[-1].decode()[:3000]}"
    return done


def tercet(*arguments, **options):
    # From zone a, whose engine is also the operator's.
    return run("a", "tercet", *arguments, **options)


def document(*arguments):
    return json.loads(tercet(*arguments, "--json").stdout)


def build(zone, name, version):
    """Returns the image's ID, which differs for each import."""
    changes = ["--change", f"ENV PATH=/bin VERSION={version}"]
    return run(zone, "docker", "import", *changes, str(WORK / "root.tar"), name).stdout.decode().strip()


def publish(version):
    """Leaves the image in the registry only."""
    image = build("a", WEB, version)
    run("a", "docker", "push", WEB)
    run("a", "docker", "rmi", WEB)
    return image


def stack(name, image, placement="", replicas=1):
    (WORK / f"{name}.yml").write_text(f"""
services:
  app:
    image: {image}
    command: [sleep, "600"]
    stop_signal: SIGKILL
    deploy:
      replicas: {replicas}
      placement: {{constraints: [{placement}]}}
      update_config: {{monitor: 100ms, parallelism: 0}}
      rollback_config: {{monitor: 100ms, parallelism: 0}}
""")
    return ["--stack", name, str(WORK / f"{name}.yml")]


def tasks(name):
    return [(task["id"], task["node"]) for task in document("ps", name)["services"][0]["tasks"]]


def version(name, *options):
    return tercet("exec", *options, f"{name}/app", "sh", "-c", "echo $VERSION").stdout.decode().strip()


def has(zone, image):
    return run(zone, "docker", "image", "inspect", image, status=None).returncode == 0


def set_up():
    (WORK / "root/bin").mkdir(parents=True)
    (WORK / "root/bin/busybox").write_bytes(Path("/bin/busybox").read_bytes())
    (WORK / "root/bin/busybox").chmod(0o755)
    for name in "sh sleep cat stty head".split():
        (WORK / "root/bin" / name).symlink_to("busybox")
    subprocess.run(["tar", "-C", WORK / "root", "-cf", WORK / "root.tar", "."], check=True)
    (WORK / "htpasswd").write_text(f"ana:{BCRYPT}\n")
    (WORK / "registry.yml").write_text(f"""
version: 0.1
storage: {{filesystem: {{rootdirectory: {WORK}/registry}}}}
http: {{addr: "{HOST}:5000"}}
auth: {{htpasswd: {{realm: lab, path: {WORK}/htpasswd}}}}
""")
    (WORK / "config.json").write_text(json.dumps({"credHelpers": {f"{HOST}:5000": "lab"}}))
    # It exits without reading its input.
    helper = WORK / "docker-credential-lab"
    helper.write_text(f"""#!/bin/sh\necho '{json.dumps({"Username": "ana", "Secret": PASSWORD})}'\n""")
    helper.chmod(0o755)
    # It ends with the lab.
    server = "env OTEL_TRACES_EXPORTER=none docker-registry serve registry.yml"
    run("c", "bash", "-c", f"cd {WORK}; setsid {server} &>registry.log & echo $! >pid")
    within(40, "the registry", lambda: run("a", "curl", "-s", f"{HOST}:5000/v2/", status=None).returncode == 0)
    within(40, "all nodes", lambda: len(document("node", "ls")["nodes"]) == 3)


def registry():
    first, file = publish("1"), stack("web", WEB)
    assert b"no basic auth credentials" in tercet("plan", *file, status=2).stderr
    tercet("deploy", *file, "--with-registry-auth")
    assert version("web") == "1"
    within(40, "the node without the task has the image", lambda: has("a", first) and has("b", first))

    second = publish("2")
    assert b"~ image.build: sha256:" in tercet("plan", *file, "--with-registry-auth", status=2).stdout
    tercet("deploy", *file)  # With the stored login.
    assert version("web") == "2"
    third = publish("3")
    tercet("deploy", *file)
    before = tasks("web")
    tercet("restart", "web/app")
    assert tasks("web") != before and version("web") == "3"

    tercet("image", "prune")
    for zone in "ab":
        assert [has(zone, image) for image in (first, second, third)] == [False, True, True]

    # A registry that accepts connections and never answers.
    run("c", "kill", "-STOP", (WORK / "pid").read_text().strip())
    before = tasks("web")
    refusal = tercet("deploy", *file, status=1).stderr
    assert b"did not answer" in refusal and b"--resolve-image changed" in refusal
    tercet("deploy", *file, "--resolve-image", "changed")
    assert tasks("web") == before
    tercet("rollback", "web/app")
    assert version("web") == "2"
    assert not [problem for problem in document("status")["problems"] if "web" in problem]


def local():
    """Returns the images that the engines' owner made, and one that a push made unused."""
    name = f"{HOST}:1/local"
    own = [(zone, build(zone, name, "imported")) for zone in "ab"]
    file = stack("local", name, replicas=2)
    # As deployed before tags were resolved.
    tercet("deploy", *file, "--resolve-image", "never")
    before = tasks("local")
    tercet("plan", *file)
    for _ in range(2):
        assert b"cannot resolve" not in tercet("deploy", *file).stderr
    assert tasks("local") == before

    own.append(("a", build("a", name, "pushed")))
    pushed = document("image", "push", name)["nodes"]
    assert [(node["node"], node["result"]) for node in pushed] == [("a", "present"), ("b", "pushed")]
    tercet("deploy", *file)
    assert version("local", "--node", "b") == "pushed"
    tercet("rollback", "local/app")
    assert version("local", "--node", "b") == "imported"
    tercet("remove", "local", "-y")
    assert b"cannot read the local image" in tercet("image", "push", f"{name}:missing", status=1).stderr
    return own, own[-1][1]


def commands():
    data = random.Random(1).randbytes(3 << 20)
    done = tercet("exec", "-i", "web/app.1", "sh", "-c", "cat; echo problem >&2; exit 7", stdin=data, status=7)
    assert done.stdout == data and done.stderr == b"problem\n"
    assert tercet("exec", "-i", "web/app", "head", "-c", "9", stdin=data).stdout == data[:9]
    tercet("exec", "web/app", "missing", status=126)

    outer, inner = pty.openpty()
    fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("4H", 31, 97, 0, 0))
    settings = termios.tcgetattr(inner)
    shell = [
        lab.SCRIPT,
        "exec",
        "a",
        "tercet",
        "exec",
        "-it",
        "web/app",
        "sh",
        "-c",
        "read line; stty size; exit $line",
    ]
    with subprocess.Popen(shell, stdin=inner, stdout=subprocess.PIPE) as process:
        within(40, "raw mode", lambda: termios.tcgetattr(inner) != settings)
        os.write(outer, b"5\r")
        assert b"31 97" in process.communicate(timeout=30)[0] and process.returncode == 5
    assert termios.tcgetattr(inner) == settings


def labels_and_pruning(own, unused):
    tercet("node", "label", "b", "disk=ssd")
    configuration = lab.DIRECTORY / "cluster/b/tercetd.yaml"
    text = configuration.read_text().replace("docker: {", "docker: {imageRetentionSeconds: 1, ")
    configuration.write_text(text + "labels: [rack=1]\n")
    for verb in ("stop", "start"):
        lab.run(verb, "b")
    labels = {"disk": "ssd", "rack": "1"}
    within(40, "b has registered again", lambda: document("node", "ls")["nodes"][1]["labels"] == labels)
    tercet("deploy", *stack("web", WEB, "node.labels.disk == ssd"), "--resolve-image", "changed")
    within(40, "the task is on b", lambda: [node for _, node in tasks("web")] == ["b"])

    within(40, "b has pruned the pushed image by itself", lambda: not has("b", unused))
    tercet("image", "prune")
    assert all(has(zone, image) for zone, image in own)


def secrecy():
    tercet("log")
    tercet("image", "ls")
    printed.append(run("a", "ps", "axww").stdout)
    files = [path for pattern in ("?/log/*", "?/tercet/*") for path in lab.DIRECTORY.glob(pattern) if path.is_file()]
    assert len(files) > 6
    for content in printed + [path.read_bytes() for path in files]:
        assert PASSWORD.encode() not in content


@pytest.mark.lab(ThreeZones())
def test_push():
    """An image that only zone a has runs in zone b after a push."""
    name = "example/pushed:1"
    container = lab.docker("a", "create", "example/shop:1", "sh").strip()
    lab.docker("a", "commit", "--change", "ENV VERSION=pushed", container, name)
    lab.docker("a", "rm", container)
    pushed = json.loads(lab.run("exec", "a", "tercet", "image", "push", name, "--json"))["nodes"]
    assert [(node["node"], node["result"]) for node in pushed] == [("a", "present"), ("b", "pushed")]
    assert lab.docker("b", "run", "--rm", "--entrypoint", "sh", name, "-c", "echo $VERSION") == "pushed\n"
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "rmi", name)


@pytest.mark.full
@pytest.mark.lab(WithoutNetwork(), reusable=False)
def test_image_life_cycle():
    """Builds from a registry, a push and an import roll out, back and away. `exec` and node labels work."""
    set_up()
    registry()
    commands()
    labels_and_pruning(*local())
    secrecy()
