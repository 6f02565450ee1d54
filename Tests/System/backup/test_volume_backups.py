"""Backups, drills and restores of volumes."""

import json

import cluster
import lab
import pytest
from checks import check, step
from docker_clients import SOCKET
from test_repositories import ACCESS_KEY, SECRET_KEY, start_s3
from timing import within
from volume_lab import IMAGE, add_odd_files, fails, listing, problems, shared_lab, shell, tercet

pytestmark = pytest.mark.full


@shared_lab
@pytest.mark.parametrize("is_bound", [False, True], ids=["named", "bound"])
def test_volume_restored(site, is_bound):
    """Owners, modes, links and sparse files return, beside the volume and in place. The replaced data is kept."""
    bound = lab.DIRECTORY / f"{site.stack}-srv/data"
    if is_bound:
        bound.mkdir(parents=True)
        site.definition = {"driver_opts": {"type": "none", "o": "bind", "device": str(bound)}}
    site.deploy(check=["sh", "-c", "test -L /data/link && echo drilled >/data/d/a"])
    data = bound if is_bound else site.directory()
    add_odd_files(data)
    original = listing(data)
    step("With no container, Docker mounts nothing at a bound volume")
    tercet("scale", f"{site.service}=0")
    tercet("backup", "create", site.volume)
    tercet("scale", f"{site.service}=1")
    tercet("backup", "verify", site.volume)
    check(listing(data) == original, "the drill's command wrote to its own copy")
    shell(data, "echo later >d/a; rm link")
    later = listing(data)
    tercet("backup", "restore", site.volume)
    check(listing(next(data.parent.glob("*.restored-*"))) == original, "the copy beside it is whole")
    check(listing(data) == later, "the volume is untouched")
    site.restore()
    check(listing(data) == original, "the volume is as it was backed up")
    check(listing(next(data.parent.glob("*.kept-*"))) == later, "the replaced data is kept")
    site.wait_until_served()
    site.check_writes(data)
    metrics = cluster.ask("c", "/metrics")[1].decode()
    check(f'tercet_backup_drill_age_seconds{{volume="{site.volume}"}}' in metrics, "the drill has its metric")
    check("backup_repository_not_shared" not in problems(), "the other node sees the repository")


@shared_lab
def test_volume_commands_and_jobs(site):
    """`before` and `after` surround the copy, a failed check is a problem, and a pack job never overlaps a backup."""
    pack = {
        "image": IMAGE,
        "user": "0",
        "command": ["sh", "-c", "echo packing >/data/state; busybox sleep 8; echo packed >/data/state"],
        "volumes": ["data:/data"],
        "deploy": {"replicas": 0, "labels": {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "@yearly"}},
    }
    site.rest = {"services": {"pack": pack}}
    before, after = ["sh", "-c", "echo dump >/data/dump"], ["busybox", "rm", "/data/dump"]
    site.deploy(profile="zodb", before=before, after=after, check=["busybox", "false"])
    data = site.directory()
    (data / "Data.fs").touch()
    tercet("job", "run", f"{site.stack}/pack", "--detach")
    within(30, "the job packs", (data / "state").exists)
    tercet("backup", "create", site.volume)
    check(not (data / "dump").exists(), "`after` has run")
    tercet("backup", "restore", site.volume)
    copy = next(data.parent.glob("*.restored-*"))
    check(shell(copy, "cat dump state") == "dump\npacked\n", "the backup has the dump, and waited for the job")
    fails("the command `check` ended with code 1", "backup", "verify", site.volume)
    check("backup_drill_failed" in problems(), "the status has the failed drill")


@shared_lab
def test_volume_backup_cancelled(site):
    """A cancelled backup runs `after`, and adds nothing to the repository."""
    site.deploy(before=["sh", "-c", "date >/data/before; busybox sleep 600"], after=["busybox", "rm", "/data/before"])
    mark = site.directory() / "before"
    tercet("backup", "create", site.volume, "--detach")
    within(60, "`before` runs", mark.exists)
    tercet("backup", "cancel", site.volume)
    within(30, "`after` has run", lambda: not mark.exists())
    check(site.status()["backup"]["lastBackup"]["outcome"] == "cancelled" and not site.labels(), "there is no backup")


@shared_lab
def test_backup_survives_docker_stack_deploy(site):
    """Docker's client sends no `x-backup`, and the volume's backups go on in the same history."""
    site.deploy()
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    before, old = site.status()["backup"], site.containers(site.node())
    site.keys = {"environment": {"VERSION": "2"}}
    file = site.file()
    file.write_text(json.dumps(json.loads(file.read_text()) | {"version": "3.8"}))
    deploy = ["stack", "deploy", "--prune", "--resolve-image", "never", "--compose-file", str(file), site.stack]
    lab.docker("a", "--host", SOCKET, *deploy)
    within(60, "the task is replaced", lambda: site.containers(site.node()) not in ([], old), interval=0.5)
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    check(site.status()["backup"]["stanza"] == before["stanza"], "the history is the same")
    site.restore()
    site.check_writes()
    site.backup = {}
    check("pass --prune" in site.deploy(exit_code=1), "Tercet's own deploy ends backups only on request")


@shared_lab
def test_stopped_service_starts_again(site):
    """The manager of the volume's node is killed while a backup has stopped the service."""
    site.keys = {"command": ["httpd", "-f", "-p", "9000", "-h", "/srv"], "stop_grace_period": "5s"}
    site.deploy(stop=True)
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    zone = site.node()
    site.wait_until_served()
    saved = list(site.acknowledged)
    with site.under_writes():
        tercet("backup", "create", site.volume, "--detach")
        within(60, "the service stops", lambda: "stopping" in site.status()["backup"]["running"]["progress"])
        lab.run("kill", zone)
        within(60, "the leader gives the backup up", lambda: "running" not in site.status()["backup"], interval=1)
        lab.run("start", zone)
    site.wait_until_served()
    site.check_writes()
    tercet("backup", "create", site.volume)
    tercet("backup", "restore", site.volume)
    site.check_writes(next(site.directory().parent.glob("*.restored-*")), saved)


@shared_lab
def test_volume_failures(site):
    """An unreachable or full repository, a wrong passphrase, a stale lock and a full disk harm nothing."""
    site.keys = {"deploy": {"placement": {"constraints": ["node.hostname == a"]}}}
    small = lab.DIRECTORY / "small"
    for name, size in ("repository", "60m"), ("disk", "400m"):
        (small / name).mkdir(parents=True)
        lab.run("exec", "a", "mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", str(small / name))

    def in_zone(script):
        return lab.run("exec", "a", "sh", "-ec", f"cd {small}; {script}")

    in_zone("mkdir repository/backups disk/data; head -c 20M /dev/urandom >disk/data/file")
    site.definition = {"driver_opts": {"type": "none", "o": "bind", "device": str(small / "disk/data")}}
    site.deploy(repository=str(small / "repository/backups"))
    tercet("backup", "create", site.volume)
    good, content = site.labels(), in_zone("md5sum disk/data/*")

    def check_unharmed():
        check(site.labels()[: len(good)] == good and in_zone("md5sum disk/data/file") == content, "nothing is harmed")

    within(30, "b says that it lacks the repository", lambda: "backup_repository_not_shared" in problems(), interval=1)
    step("The repository is not mounted")
    in_zone("mv repository/backups repository/away")
    fails("does not exist on this node", "backup", "create", site.volume)
    check("backup_failed" in problems(), "the status has the problem")
    in_zone("mkdir repository/backups")
    fails("as if it were not mounted", "backup", "create", site.volume)
    in_zone("rmdir repository/backups; mv repository/away repository/backups")
    check_unharmed()
    step("The repository is full")
    in_zone("head -c 60M /dev/urandom >disk/data/large")
    fails("is full", "backup", "create", site.volume)
    in_zone("rm disk/data/large; mount -o remount,size=200m repository")
    check_unharmed()
    step("A wrong passphrase")
    right, site.passphrase = site.passphrase, "another passphrase"
    check("does not open" in site.deploy("--manager", "a", exit_code=1), "the deploy is refused")
    site.passphrase = right
    site.deploy()
    step("A lock, first of a live process and then of a dead one")
    holder = " ".join(site.restic("backup", "--stdin", "--quiet"))
    locks = f"repository/backups/_volumes/{site.volume}/locks"
    in_zone(f"mkfifo pipe; {holder} <>pipe >/dev/null 2>&1 & echo $! >pid")
    within(30, "restic holds a lock", lambda: in_zone(f"ls {locks}"))
    fails("locked by PID", "backup", "create", site.volume)
    in_zone("kill -9 $(cat pid)")
    tercet("backup", "create", site.volume)
    check(not in_zone(f"ls {locks}"), "the stale lock is gone")
    step("The volume's disk is too full for a restore")
    in_zone("head -c 130M /dev/zero >disk/filler")
    fails("is full", "backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
    within(20, "the restore has left nothing", lambda: in_zone("ls disk").split() == ["data", "filler"])
    in_zone("rm disk/filler")
    check_unharmed()
    site.wait_until_served()
    tercet("backup", "verify", site.volume)


@shared_lab
def test_lost_source_ages_nothing_out(site):
    """A service that was released without its data fills a new volume, and the good backup stays."""
    site.deploy(retention=1)
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    good, saved = site.labels(), list(site.acknowledged)
    tercet("release", site.service, "--yes")
    site.wait_until_served()
    fails("is not the one that was backed up", "backup", "create", site.volume)
    check(site.labels() == good, "the good backup is kept")
    site.restore()
    site.check_writes(expected=saved)


@shared_lab
@pytest.mark.needs("s3")
def test_volume_on_s3(site):
    """An encrypted repository on S3, and a server that does not answer."""
    certificate = start_s3(site)
    site.deploy(
        repository="s3://bucket/backups",
        endpoint=f"{lab.address('c')}:8333",
        path_style=True,
        ca_file=str(certificate),
        access_key=ACCESS_KEY,
        secret_key=SECRET_KEY,
    )
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    tercet("backup", "verify", site.volume)
    site.deploy(endpoint=f"{lab.address('c')}:8334")
    fails("s3://bucket/backups", "backup", "create", site.volume)
    site.deploy(endpoint=f"{lab.address('c')}:8333")
    site.restore()
    site.check_writes()


@shared_lab
def test_deployer_reaches_only_its_volumes(site):
    """A plain deployer backs its own volume up, and can name neither a repository nor another stack's volume."""
    site.deploy()
    tercet("authority", "import", lab.DIRECTORY / "cluster/authority")
    homes = {}
    for stack in site.stack, "other":
        token = json.loads(tercet("operator", "add", f"ci-{stack}", "--role", "deployer", "--stack", stack, "--json"))
        homes[stack] = ("--home", lab.DIRECTORY / f"ci-{stack}")
        tercet("join", token["token"], *homes[stack])
    tercet("backup", "create", site.volume, *homes[site.stack])
    site.restore(*homes[site.stack])
    site.deploy(*homes[site.stack])
    for command in "create", "ls", "verify", "restore":
        fails("may not", "backup", command, site.volume, *homes["other"])
    fails("needs an admin", "move", site.service, *homes[site.stack])
    check("privileged" in site.deploy(*homes[site.stack], exit_code=1, repository="/etc"), "a host path is refused")


@shared_lab
def test_unprotected_volumes_are_named(site):
    """`plan`, `doctor` and `cluster export` name a volume without a backup, until it is disposable."""
    site.backup = {}
    site.deploy()

    def outputs():
        export = tercet("cluster", "export", lab.DIRECTORY / "export")
        doctor = lab.tercet("doctor", exit_codes=(0, 1))
        return [tercet("plan", "--stack", site.stack, site.file()).partition("Without a backup")[2], doctor, export]

    check(all(f"{site.stack}_data" in each for each in outputs()), "all three name the volume")
    check(f"image {IMAGE} is in no registry" in outputs()[2], "the export names the local image")
    site.definition = {"x-disposable": True}
    site.deploy()
    check(not any(f"{site.stack}_data" in each for each in outputs()), "none names a disposable one")
