"""The steps by which fad56e5 writes its fixture."""

import base64
import json
import os
import shutil
from unittest.mock import patch

import cluster
import fixture
import lab
import released_resources as office
import released_shop as shop
from checks import check
from fixture import TOOLS, api, deploy_shop, fill_log, leave_purges_pending, purge
from release import RELEASES
from sessions import NAME, PASSWORD
from timing import within

RELEASE = RELEASES["fad56e5"]
CLUSTER = lab.DIRECTORY / "cluster"
TOKEN = shop.DIRECTORY / "token.txt"

ONE_OFF = {"mode": "replicated-job", "restart_policy": {"condition": "none"}}
JOBS = {
    "migrate": {"image": "example/shop:1", "entrypoint": ["/bin/sh", "-c", "exit 0"], "deploy": ONE_OFF},
    "failing": {"image": "example/shop:1", "entrypoint": ["/bin/sh", "-c", "exit 3"], "deploy": ONE_OFF},
}
# No task runs, so no registry is asked.
PRIVATE = {
    "varnish": {
        "image": "registry.example/varnish:1",
        "networks": {"default": {"aliases": ["cache"]}},
        "secrets": [{"source": "key", "target": "tls/key", "uid": "500", "gid": "500", "mode": 0o400}],
        "deploy": {"replicas": 0},
    }
}


def start(release=RELEASE):
    """The shop on three managers and a worker, and a maintenance run that stops at its second node."""
    shop.start(release)
    fail_maintenance()


def fail_maintenance(*further):
    options = ["--node", shop.WORKER, "--node", "c", "--settle", "1s", "--run", f"test $TERCET_NODE = {shop.WORKER}"]
    cluster.tercet("maintain", *options, *further, exit_codes=(1,))


def deploy_private():
    login = {"auth": base64.b64encode(b"fixture:throw-away").decode()}
    (shop.DIRECTORY / "config.json").write_text(json.dumps({"auths": {"registry.example": login}}))
    sections = {"secrets": {"key": {"content": "grüß dich"}}, "x-purger": {"cache": "varnish", "sites": [shop.HOST]}}
    file = shop.write_stack("private", PRIVATE, **sections)
    with patch.dict(os.environ, DOCKER_CONFIG=str(shop.DIRECTORY)):
        cluster.tercet("deploy", "--stack", "private", file, "--with-registry-auth", "--resolve-image", "never")


def create_resources():
    """Secrets, jobs, roles, tokens, labels and a login."""
    cluster.tercet("deploy", "--stack", "tools", shop.write_stack("tools", TOOLS, volumes={"files": {}}))
    office.deploy()
    cluster.tercet("deploy", "--stack", "jobs", shop.write_stack("jobs", JOBS), exit_codes=(1,))
    deploy_private()
    deploy_shop("2")
    cluster.tercet("node", "label", shop.WORKER, "disk=ssd")
    shop.add_operator("ci", "deployer", "--stack", office.STACK)
    shop.add_operator("former", "admin")
    cluster.tercet("operator", "revoke", "former")
    TOKEN.write_text(shop.answer("token", "create", "worker")["token"] + "\n")


def before_snapshot():
    """A backup with its drill, and purges that cache b lacks."""
    shop.back_up()
    cluster.tercet("backup", "verify", NAME)
    cluster.tercet("purge", f"http://{shop.HOST}/applied")
    shop.wait_until_healthy()
    leave_purges_pending()


def after_snapshot():
    """One more change of each kind, a rollback, a refusal and a switchover."""
    cluster.tercet("activate", "c")
    cluster.tercet("scale", f"{shop.STACK}/web=3")
    office.create_secret("token", "replaced after the snapshot", "--replace")
    cluster.tercet("rollback", f"{office.STACK}/reader")
    cluster.tercet("restart", "tools/files")
    cluster.tercet("job", "run", f"{office.STACK}/report")
    cluster.tercet("operator", "role", "ci", "deployer", "--stack", office.STACK, "--stack", "tools", "--privileged")
    shop.add_operator("reader", "viewer")
    cluster.tercet("authority", "lifetime", "90d")
    cluster.tercet("drain", "unknown", exit_codes=(1,))
    cluster.wait_until_replicated()
    cluster.tercet("promote", NAME)
    cluster.wait_until_replicated()
    shop.back_up()
    purge(urls=[f"http://{shop.HOST}/after-the-snapshot"], keys=["late"])
    within(60, "all services have converged", lambda: all(each["converged"] for each in api("services")["services"]))


def read_more():
    cluster.tercet("cluster", "export", office.EXPORT)
    answers = {name: api(name) for name in ("access", "secrets", "nodes", "export")}
    answers["jobs"] = {each["name"]: api(f"jobs/{each['name']}/history") for each in api("status")["jobs"]}
    return answers | {"database": api(f"databases/{NAME}/history")}


def save(release=RELEASE):
    """The fixture is saved."""
    target = fixture.save(release, read_more)
    (target / "throw-away-keys").mkdir()
    for name in "c/manager.key", "c/manager.pem", "authority/authority.key", "authority/authority.pem":
        shutil.copyfile(CLUSTER / name, target / "throw-away-keys" / (CLUSTER / name).name)
    for file in office.EXPORT, TOKEN, CLUSTER / "operator/maintain.json":
        shutil.copyfile(file, target / os.path.basename(file))
    stored = (target / "data/raft.sqlite").read_bytes()
    check(PASSWORD.encode() not in stored and office.SECRET.encode() not in stored, "the log is encrypted")
    fixture.check_contents(release, target)


STEPS = [start, create_resources, before_snapshot, fill_log, after_snapshot, save]
