"""The cluster's backup of itself, read with restic alone."""

import base64
import json
import os
import subprocess
import time

import lab
import pytest
import s3
from backed_up import PASSPHRASE, check_hidden
from checks import check, say
from timing import within
from volume_lab import fails, listing, own_lab, problems, start_zones
from volume_stacks import tercet

pytestmark = pytest.mark.full

OWN_PASSPHRASE = "only the admins' $words"


def enabling(site, repository, *options, passphrase=OWN_PASSPHRASE):
    file = site.repository / "passphrase"
    file.write_text(passphrase + "\n")
    return "cluster", "backup", "enable", repository, "--passphrase-file", file, *options


def state():
    return lab.status().get("clusterBackup")


def exports():
    return [json.loads(line) for line in tercet("cluster", "backup", "ls", "--json").splitlines()]


def newest(site):
    command = ["restic", "--no-cache", "--no-lock", "-r", site.repository / "_cluster", "dump", "latest", "export.json"]
    environment = os.environ | {"RESTIC_PASSWORD": OWN_PASSPHRASE}
    return json.loads(subprocess.run(command, env=environment, capture_output=True, check=True).stdout)


def wait_until_stored():
    began = time.monotonic()
    within(60, "an export has every change", lambda: "pendingSinceMilliseconds" not in state(), interval=0.5)
    say(f"stored after {time.monotonic() - began:.1f} s")


def create_secret(site, name, value):
    (site.repository / name).write_text(value)
    tercet("secret", "create", name, site.repository / name)


def has_secret(site, value):
    return base64.b64encode(value.encode()).decode() in [each["content"] for each in newest(site)["secrets"]]


@own_lab
def test_every_change_is_stored(site):
    """Also without the storing node. Mistaken settings and a new cluster change nothing."""
    site.deploy()
    check("does not back itself up" in tercet("status", "--verbose"), "the status advises a backup")
    tercet("backup", "create", site.volume)
    fails("deployers could read", *enabling(site, site.repository, passphrase=PASSPHRASE))
    fails("does not exist", *enabling(site, site.repository / "missing"))
    check(state() is None, "the backup is still disabled")
    say(tercet(*enabling(site, site.repository)))
    fails("does not open", *enabling(site, site.repository, passphrase="mistyped"))

    create_secret(site, "first", "the first value")
    tercet("cluster", "settings", "accessLog=off")
    wait_until_stored()
    check(has_secret(site, "the first value"), "the passphrase alone opens the new secret")
    check({"name": "accessLog", "value": "off"} in newest(site)["settings"]["values"], "it has the settings")
    check_hidden(OWN_PASSPHRASE, base64.b64encode(b"the first value").decode())

    last = state()["lastBackup"]
    tercet("backup", "create", site.volume)
    say(tercet("cluster", "backup", "verify"))
    check(state()["lastBackup"] == last and "pendingSinceMilliseconds" not in state(), "backups cause no export")
    say(tercet("status") + tercet("cluster", "backup", "ls"))

    create_secret(site, "second", "the second value")
    within(20, "an export is running", lambda: "running" in state())
    lab.crash(last["node"])
    wait_until_stored()
    check(state()["lastBackup"]["node"] != last["node"], "the other node has taken over")
    check(has_secret(site, "the second value"), "its export has the change")

    lab.run("down")
    before = listing(site.repository / "_cluster")
    start_zones()
    fails("another cluster", *enabling(site, site.repository, "--retention", "1"))
    check(listing(site.repository / "_cluster") == before, "a new cluster leaves the repository as it is")

    recovery = ("cluster", "recover", "--from", site.repository, "--passphrase-file", site.repository / "passphrase")
    latest = max((site.repository / "_cluster/snapshots").iterdir(), key=os.path.getmtime)
    hidden = latest.rename(site.repository / "hidden")
    tercet(*recovery)
    hidden.rename(latest)
    fails("since this recovery", "cluster", "confirm")
    tercet(*recovery)
    check(listing(site.repository / "_cluster") == before, "so does its rehearsal")
    tercet("cluster", "confirm")
    wait_until_stored()
    check(exports()[-1]["own"] and has_secret(site, "the second value"), "it continues after its confirmation")


@own_lab
@pytest.mark.needs("s3")
def test_bucket_retention_and_failures(site, monkeypatch):
    """The retention keeps the export that has passed a drill, and an outage is a problem that ends by itself."""
    certificate = s3.start(site.repository)
    bucket = ("s3://bucket/shop", "--endpoint", f"{lab.address('c')}:8333", "--path-style", "--ca-file", certificate)
    monkeypatch.setenv("TERCET_REPOSITORY_ACCESS_KEY", s3.ACCESS_KEY)
    monkeypatch.setenv("TERCET_REPOSITORY_SECRET_KEY", "a wrong key")
    fails("nothing was changed", *enabling(site, *bucket))
    monkeypatch.setenv("TERCET_REPOSITORY_SECRET_KEY", s3.SECRET_KEY)
    check("Everything could be recovered" in tercet(*enabling(site, *bucket, "--retention", "1")), "nothing is missing")
    tercet("cluster", "backup", "verify")
    for _ in range(2):
        tercet("cluster", "backup", "create")
    check([each["passedDrill"] for each in exports()] == [True, False], "the proven and the newest export are left")

    inner = ("cluster", "recover", "--list", "--from", f"{bucket[0]}/_cluster", *bucket[1:])
    listed = tercet(*inner, "--passphrase-file", site.repository / "passphrase")
    check(listed.strip().endswith(f"try --from {bucket[0]}"), f"a longer prefix leads to the repository: {listed}")

    hidden = certificate.rename(site.repository / "hidden")
    create_secret(site, "late", "a value")
    within(30, "the failure is a problem", lambda: "backup_failed" in problems(), interval=0.5)
    check("s3.pem: no such file" in tercet("status"), "it names the cause")
    hidden.rename(certificate)
    wait_until_stored()
    check("backup_failed" not in problems(), "the problem has ended")

    tercet("cluster", "backup", "disable")
    fails("does not back itself up", "cluster", "backup", "create")
    tercet(*enabling(site, *bucket))
    check(all(each["own"] for each in exports()), "it is enabled again without --start-over")

    check("get no later changes" in tercet(*enabling(site, site.repository)), "a move names the old repository")
    old = ("cluster", "recover", "--dry-run", "--from", *bucket, "--passphrase-file", site.repository / "passphrase")
    fails(f"moved its backup to {site.repository}", *old)
