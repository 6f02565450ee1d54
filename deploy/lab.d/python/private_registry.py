# mypy: ignore-errors
"""Debian's docker-registry in zone c, with a login that can expire, and images of busybox for it."""

import base64
import hashlib
import json
import platform
import secrets
import tarfile

import lab
from checks import check
from timing import within

HOST = f"{lab.address('c')}:5002"
WORK = lab.DIRECTORY / "private-registry"
FOREIGN = "arm64" if platform.machine() == "x86_64" else "amd64"
PASSWORD = "lab-Registry-pw-7"
BCRYPT = "$2b$04$4KoU1WS19W8Yy73.K5XY/eXd83p4X.EZKMf9Q/3NiS1F3zDEBcnY."


def start():
    """The registry ends with the lab. `WORK` is a DOCKER_CONFIG with the login `ci`."""
    is_running = WORK.exists()
    WORK.mkdir(exist_ok=True)
    admit("ci")
    if is_running:
        return
    login = base64.b64encode(f"ci:{PASSWORD}".encode()).decode()
    (WORK / "config.json").write_text(json.dumps({"auths": {HOST: {"auth": login}}}))
    settings = {
        "version": 0.1,
        "storage": {"filesystem": {"rootdirectory": str(WORK / "data")}},
        "http": {"addr": HOST},
        "auth": {"htpasswd": {"realm": "lab", "path": str(WORK / "htpasswd")}},
    }
    (WORK / "registry.yml").write_text(json.dumps(settings))
    server = "env OTEL_TRACES_EXPORTER=none docker-registry serve registry.yml"
    lab.run("exec", "c", "bash", "-c", f"cd {WORK}; setsid {server} &>registry.log &")
    within(40, "the registry answers", lambda: lab.run("exec", "c", "curl", "-s", f"{HOST}/v2/", exit_codes=(0, 7)))


def admit(user):
    """Every other login expires."""
    (WORK / "htpasswd").write_text(f"{user}:{BCRYPT}\n")


def build(zone, name, version, architecture=None):
    """With another architecture, the program is one that the machine cannot run."""
    archive = WORK / "root.tar"
    with tarfile.open(archive, "w") as tar:
        tar.add("/etc/os-release" if architecture else "/bin/busybox", "bin/busybox")
        for each in "sh", "httpd", "mkdir", "sleep", secrets.token_hex(8):
            link = tarfile.TarInfo(f"bin/{each}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(link)
    if architecture:
        load_for(architecture, zone, name, archive)
    else:
        lab.docker(zone, "import", "--change", f"ENV PATH=/bin VERSION={version}", str(archive), name)
    return name


def load_for(architecture, zone, name, layer):
    """Docker 20.10 ignores the architecture in `docker import --platform`."""
    root = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.read_bytes()).hexdigest()}"]}
    files = {
        "image.json": {"os": "linux", "architecture": architecture, "config": {"Env": ["PATH=/bin"]}, "rootfs": root},
        "manifest.json": [{"Config": "image.json", "RepoTags": [name], "Layers": [layer.name]}],
    }
    with tarfile.open(WORK / "image.tar", "w") as tar:
        tar.add(layer, layer.name)
        for file, content in files.items():
            (WORK / file).write_text(json.dumps(content))
            tar.add(WORK / file, file)
    lab.docker(zone, "load", "--input", str(WORK / "image.tar"))
    found = lab.docker(zone, "image", "inspect", "--format", "{{.Architecture}}", name).strip()
    check(found == architecture, f"{name} is for {architecture}")


def publish(repository, version, architecture=None):
    """Leaves the image in the registry only, and returns its name and its digest."""
    name = build("b", f"{HOST}/{repository}", version, architecture)
    pushed = lab.docker("b", "--config", str(WORK), "push", name)
    lab.docker("b", "rmi", name)
    return name, pushed.split("digest: ")[1].split()[0]


def publish_for_both(repository, version):
    """Like `publish`, with a manifest list that also has the foreign architecture."""
    name = f"{HOST}/{repository}"
    parts = [publish(f"{repository}-foreign", version, FOREIGN)[0], publish(f"{repository}-own", version)[0]]
    manifest = "--config", str(WORK), "manifest"
    lab.docker("b", *manifest, "create", "--insecure", name, *parts)
    return name, lab.docker("b", *manifest, "push", "--insecure", "--purge", name).split()[-1]
