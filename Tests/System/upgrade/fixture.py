"""The parts that all releases' fixtures share. Tests/Support/Fixtures/README.md describes their files."""

import http.client
import json
import os
import re
import shutil
import signal
import sqlite3
import ssl
import tempfile
import uuid
from contextlib import closing

import cluster
import lab
import released_shop as shop
import servers
from checks import Failure, check
from timing import within

DATA = lab.DIRECTORY / "c/tercet"
LIMIT_BYTES = 1_200_000
# An idle manager makes a snapshot after 256 KiB of entries.
FILLER_BYTES, FILLER_ROUNDS = 30_000, 9

TOOLS = {
    "agent": {
        "image": "example/shop:1",
        "hostname": "agent-{{.Node.Hostname}}",
        "working_dir": "/app",
        "environment": {"GREETING": "grüß dich", "EMPTY": ""},
        "labels": {"role": "agent"},
        "read_only": True,
        "tmpfs": ["/tmp"],
        "cap_drop": ["NET_RAW"],
        "extra_hosts": ["mail.example:192.0.2.1"],
        "ulimits": {"nofile": {"soft": 1024, "hard": 2048}},
        "logging": {"driver": "json-file", "options": {"max-size": "1m"}},
        "stop_grace_period": "1s",
        "deploy": {"mode": "global", "labels": {"team": "operations"}},
    },
    "files": {
        "image": "example/shop:1",
        "volumes": ["files:/data"],
        "ports": [{"target": 8080, "published": 8090, "mode": "host"}],
        "stop_grace_period": "1s",
        "deploy": {
            "placement": {"constraints": ["node.hostname == a"]},
            "resources": {"reservations": {"cpus": "0.1", "memory": "16M"}},
        },
    },
    "job": {
        "image": "example/shop:1",
        "entrypoint": ["/bin/sh", "-c"],
        "command": ["exit 0"],
        "deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 2}},
    },
}

pending = []


def api(path):
    """Asks manager c from this process, because all answers have to be read between two entries."""
    home = lab.DIRECTORY / "cluster/operator"
    tls = ssl.create_default_context(cafile=home / "authority.pem")
    tls.load_cert_chain(home / "operator.pem", home / "operator.key")
    try:
        with closing(http.client.HTTPSConnection(lab.address("c"), 7443, timeout=20, context=tls)) as connection:
            connection.request("GET", f"/v1/{path}")
            response = connection.getresponse()
            body = response.read()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"GET /v1/{path}: {error}") from error
    if response.status != 200:
        raise Failure(f"GET /v1/{path} has status {response.status}")
    return json.loads(body)


def curl(*arguments):
    return lab.run("exec", "c", "curl", "--silent", "--show-error", "--fail", "--max-time", "20", *arguments)


def purge(**request):
    url = f"http://{lab.address('c')}:{cluster.DOOR_PORT}/v1/purge"
    # Only a request with an identity is told its index.
    body = json.dumps(request | {"requestID": uuid.uuid4().hex})
    pending.append(request | {"index": json.loads(curl("--json", body, url))["index"]})


def deploy_shop(version, exit_code=0):
    os.environ["SHOP_VERSION"] = version
    cluster.tercet("deploy", "--stack", shop.STACK, shop.FILE, exit_codes=(exit_code,))


def stored_snapshot():
    """Its index and state. The manager locks the file, so this reads a copy."""
    with tempfile.TemporaryDirectory() as copy:
        try:
            shutil.copytree(DATA, copy, dirs_exist_ok=True)
            with closing(sqlite3.connect(f"{copy}/raft.sqlite")) as database:
                return database.execute("SELECT log_index, state FROM snapshot").fetchone()
        except (OSError, sqlite3.Error) as error:
            raise Failure(f"the copy of the log cannot be read: {error}") from error


def leave_purges_pending():
    """Stops cache b, and purges."""
    servers.send(signal.SIGTERM, servers.process("b", "--oldest", "--exact", "varnishd"))
    within(30, "cache b is unreachable", lambda: not api("status")["caches"][1]["reachable"], interval=0.5)
    purge(urls=[f"http://{shop.HOST}/", f"http://{shop.HOST}/news?page=2"])
    purge(bans=["obj.http.x-url ~ ^/archive/"])
    purge(keys=["front-page"], softKeys=["navigation"])


def fill_log():
    """A large stack comes and goes until a snapshot is due."""
    make_snapshot_due()
    wait_for_snapshot()


def make_snapshot_due():
    service = {"image": "example/shop:1", "environment": {"TEXT": "x" * FILLER_BYTES}, "deploy": {"replicas": 0}}
    file = shop.write_stack("filler", {"idle": service})
    for _ in range(FILLER_ROUNDS):
        cluster.tercet("deploy", "--stack", "filler", file)
        cluster.tercet("remove", "filler", "-y")


def wait_for_snapshot():
    claim = "manager c has stored a snapshot after the purges"
    within(60, claim, lambda: stored_snapshot()[0] > pending[-1]["index"], interval=1)


def read_answers(read_more):
    """All at one index."""
    answers = {"status": api("status?current=1"), "services": api("services")}
    answers["stacks"] = [api(f"stacks/{name}") for name in answers["status"]["stacks"]]
    answers |= read_more()
    answers["history"] = api("history")
    if answers["history"]["appliedIndex"] != answers["status"]["appliedIndex"]:
        raise Failure("entries were applied meanwhile")
    return answers


def directory(release):
    return lab.ROOT / "Tests/Support/Fixtures" / release.commit


def save(release, read_more):
    """Stops manager c, and saves its data with its answers and those from `read_more`. Returns the directory."""
    answers = {"purges": pending}
    within(90, "the answers show one state", lambda: answers.update(read_answers(read_more)) or True, interval=1)
    lab.run("stop", "c")
    target = directory(release)
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(DATA, target / "data", copy_function=shutil.copyfile)
    for name, document in answers.items():
        (target / f"{name}.json").write_text(json.dumps(document, indent=1, sort_keys=True) + "\n")
    return target


def check_contents(release, target, absent=()):
    contents = b"".join(file.read_bytes() for file in target.rglob("*") if file.is_file())
    check(len(contents) < LIMIT_BYTES, f"it has {len(contents)} bytes, fewer than {LIMIT_BYTES}")
    # The log records where a restore or a move has left a volume's data.
    contents = re.sub(re.escape(bytes(lab.DIRECTORY)) + rb"/\w/docker/data/volumes/", b"", contents)
    for text in *absent, str(lab.DIRECTORY), str(lab.ROOT), str(release.programs):
        check(text.encode() not in contents, f"it does not contain '{text}'")
