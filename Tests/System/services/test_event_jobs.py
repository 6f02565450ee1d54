"""Jobs on events and their time limits, with an nsupdate job against Knot."""

import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

import lab
import pytest
from checks import Failure, check, wait_until
from labs import Flavour
from resolver import resolve
from shop_cluster import Shop, new_path, refused, remove, stack_file
from timing import throughout, within

IMAGE = "example/nsupdate:1"
SITE = "www.site.test"
PUBLIC = {"a": "192.0.2.1", "b": "192.0.2.2"}

STACK = f"""
services:
  web:
    image: {IMAGE}
    command: [httpd, -f, -p, "8080"]
    ports: ["8090:8080"]
    stop_grace_period: 0s
    deploy: {{mode: global}}
  index:
    image: {IMAGE}
    command: [httpd, -f, -p, "8080"]
    stop_grace_period: 0s
    deploy: {{placement: {{constraints: [node.zone == a]}}, update_config: {{monitor: 200ms}}}}
  repair:
    image: {IMAGE}
    command: [sh, -c, "echo after $$TERCET_JOB_TRIGGER"]
    deploy: {{replicas: 0, labels: [tercet.job.after-outage=index]}}
"""

DNS_JOB = """
x-ingress: {}

services:
  dns:
    image: example/nsupdate:1
    command:
      - sh
      - -ec
      - |
        nsupdate -t 5 -k /run/secrets/tsig-key <<END
        server ${NAME_SERVER:?the address of the primary name server, and optionally its port}
        update delete ${SITE:?}. A
        update add ${SITE}. 10 A $${TERCET_INGRESS_LABEL_PUBLIC_IP:?}
        send
        END
    secrets: [tsig-key]
    stop_grace_period: 1s
    deploy:
      replicas: 0
      restart_policy: {delay: 1s}
      labels:
        - tercet.job.after-ingress-move=true
        - tercet.job.time-limit=30s

secrets:
  tsig-key: {file: "${TSIG_KEY_FILE:?a file with a TSIG key}"}
"""

HUNG = """
services:
  job:
    image: {image}
    command: [sh, -c, "echo stuck; sleep 1000"]
    stop_grace_period: 1s
    deploy:
      replicas: 0
      labels:
        - swarm.cronjob.enable=true
        - swarm.cronjob.schedule=@every 1s
        - swarm.cronjob.skip-running=true
        - tercet.job.time-limit={limit}
"""


def import_image():
    root = new_path("image")
    program = shutil.which("nsupdate")
    check(program, "nsupdate is installed (deploy/install nsupdate)")
    libraries = re.findall(r"/\S+", subprocess.run(["ldd", program], capture_output=True, text=True).stdout)
    for file in program, *libraries:
        (root / Path(file).parent.relative_to("/")).mkdir(parents=True, exist_ok=True)
        shutil.copy(file, f"{root}{file}")
    for name in "bin", "tmp":
        (root / name).mkdir(exist_ok=True)
    shutil.copy(shutil.which("busybox"), root / "bin/busybox")
    for name in "sh", "httpd", "sleep":
        (root / "bin" / name).symlink_to("busybox")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, "sh", "-c", f"tar -C {root} -c . | docker import -c 'ENV PATH=/bin:/usr/bin' - {IMAGE}")


def deploy_site():
    lab.run("issuer", "up")
    import_image()
    issuer = dict(line.split("=", 1) for line in lab.run("issuer", "env").splitlines())
    secret = Path(issuer["ACME_TSIG_FILE"]).read_text().strip()
    key = stack_file(f'key "lab" {{ algorithm hmac-sha256; secret "{secret}"; }};\n')
    os.environ.update(SITE=SITE, NAME_SERVER=issuer["ACME_NAME_SERVER"].replace(":", " "), TSIG_KEY_FILE=key)
    for zone, address in PUBLIC.items():
        lab.tercet("node", "label", zone, f"public-ip={address}")
    lab.show("exec", "c", "tercet", "deploy", "-c", stack_file(STACK), "-c", stack_file(DNS_JOB), "site")
    wait_until("the record names the first holder", is_settled)


class DNSFailover(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        deploy_site()


pytestmark = pytest.mark.lab(DNSFailover())


def holder():
    return lab.status()["ingresses"][0].get("holder")


def history(job):
    return [json.loads(line) for line in lab.tercet("job", "history", job, "--json").splitlines()]


def problems():
    return {(each["code"], each.get("subject")) for each in lab.status()["problemDetails"]}


def is_settled():
    status = lab.status()
    if status["problems"]:
        raise Failure("; ".join(status["problems"]))
    is_idle = not any(job["active"] or job.get("awaitedServices") for job in status["jobs"])
    return is_idle and all(each["converged"] for each in status["services"]) and resolve(SITE) == PUBLIC.get(holder())


@pytest.mark.lab(Shop())
def test_both_triggers():
    """A move of the ingress updates the record, and a service's outage is followed by its repair."""
    deploy_site()
    target = lab.other(holder())
    lab.tercet("ingress", "move", "site", target, "--detach")
    within(10, f"the record names {target}", lambda: resolve(SITE) == PUBLIC[target])
    check(history("site/dns")[-1]["trigger"] == "ingress", "the move has started the run")
    wait_until("the cluster has settled", is_settled)
    before = len(repairs())
    lab.tercet("restart", "site/index")
    wait_until("a run has followed the outage", lambda: len(repairs()) > before)
    wait_until("the job knows its trigger", lambda: "after outage" in lab.tercet("job", "logs", "site/repair"))
    remove("site")


@pytest.mark.full
def test_record_follows_the_holder():
    """After a cut of either zone, the record names the other."""
    for _ in range(2):
        lost = holder()
        survivor = lab.other(lost)
        cut_at = lab.cut(lost)
        within(10, f"the record names {survivor}", lambda zone=survivor: resolve(SITE) == PUBLIC[zone], cut_at)
        run = history("site/dns")[-1]
        check((run["trigger"], run["cause"]) == ("ingress", f"{survivor} holds the ingress"), "the run has its cause")
        lab.run("heal")
        wait_until("the cluster has settled", is_settled)
        check(holder() == survivor, "the record stays")
    lab.show("exec", "c", "tercet", "job", "history", "site/dns")


@pytest.mark.full
def test_name_server_down():
    """The run is retried, is a problem meanwhile, and succeeds for the newest holder."""
    lab.run("issuer", "down")
    refused("job site/dns: attempt 3 failed", "ingress", "move", "site", lab.other(holder()))
    wait_until("the job keeps failing", lambda: ("job_keeps_failing", "site/dns") in problems())
    lab.show("exec", "c", "tercet", "job", "ls")
    lab.run("issuer", "point", "a")
    wait_until("the record names the holder, and the problem has ended", is_settled)


def repairs():
    return [run for run in history("site/repair") if run["state"] == "succeeded"]


def cut_between_data_zones():
    lab.run("cut", "a", "b")
    wait_until("the status shows that a run is due", lambda: "due after the return of index" in lab.tercet("status"))
    lab.run("heal")


def cut_without_quorum():
    for zone in "ab":
        lab.cut(zone)
    time.sleep(3)
    lab.run("heal")


def crash_task():
    lab.docker("a", "kill", *lab.docker("a", "ps", "--quiet", "--filter", "name=site_index").split())


@pytest.mark.full
def test_outages():
    """Each kind of outage is followed by a run; the loss of the other zone is not."""
    for outage in cut_between_data_zones, cut_without_quorum, crash_task:
        before = len(repairs())
        outage()
        wait_until(f"a run has followed {outage.__name__}", lambda count=before: len(repairs()) > count)
        wait_until("the cluster has settled", is_settled)
    check("after outage" in lab.tercet("job", "logs", "site/repair"), "the job learns its trigger")
    before = len(history("site/repair"))
    lab.cut("b")
    wait_until("b is lost", lambda: ("node_lost", "b") in problems())
    lab.run("heal")
    wait_until("the cluster has settled", is_settled)
    throughout(6, "no run follows", lambda: len(history("site/repair")) == before)
    lab.show("exec", "c", "tercet", "job", "history", "site/repair")


@pytest.mark.full
def test_hung_job():
    """A run that makes others be skipped is reported; a time limit ends it, and the schedule goes on."""
    lab.tercet("deploy", "-c", stack_file(HUNG.format(image=IMAGE, limit="1h")), "hung")
    wait_until("the run is a problem", lambda: ("job_overrunning", "hung/job") in problems(), seconds=15)
    lab.show("exec", "c", "tercet", "status")
    lab.tercet("deploy", "-c", stack_file(HUNG.format(image=IMAGE, limit="3s")), "hung")

    def ended():
        return [run for run in history("hung/job") if run["state"] == "failed" and "time limit" in run["reason"]]

    wait_until("that run and a later one have been stopped", lambda: len(ended()) >= 2, seconds=30)
    logs = "job", "logs", "hung/job", "--run", str(ended()[-1]["run"])
    wait_until("the stopped run's output is kept", lambda: "stuck" in lab.tercet(*logs), seconds=8)
    lab.tercet("remove", "hung", "--yes")
    wait_until("the cluster has settled", is_settled)
