"""Data that belongs together is restored together, and a backup that does not happen is a problem."""

import json
import shutil
import subprocess

import lab
import pytest
from checks import check
from timing import within
from volume_lab import IMAGE, fails, keep_export, own_lab, problems, shared_lab, start_zones, tercet

pytestmark = pytest.mark.full


class Shop:
    """A store with a database of the stack's name, whose rows name the volume's files."""

    def __init__(self, site, zones=("a", "b"), **backup):
        self.site, self.name = site, site.stack
        entry = {"zones": zones, "password": "secret", "backup": dict(site.backup)}
        site.rest["x-databases"] = {self.name: entry}
        site.deploy(database=self.name, **backup)
        self.query("CREATE TABLE files (name text)")

    def query(self, statement):
        return tercet("db", "psql", self.name, "--", "--no-psqlrc", "-Atc", statement).split()

    def add(self, name):
        (self.site.directory() / name).write_text(name)
        self.query(f"INSERT INTO files VALUES ('{name}')")

    def check(self, *expected):
        rows = self.query("SELECT name FROM files ORDER BY 1")
        files = sorted(path.name for path in self.site.directory().iterdir())
        check(rows == files == list(expected), f"rows and files are {expected} ({rows}, {files})")

    def check_restore_fails(self):
        site = self.site
        before = site.containers(site.node())
        fails("nothing was replaced", "backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
        check(before and site.containers(site.node()) == before, "the store was not stopped")

    def remove(self):
        tercet("db", "remove", self.name, "--confirm", self.name)


def add_second_volume(site, **definition):
    """Returns a function that gives its directory in a zone."""
    site.keys["volumes"] = ["data:/data", "more:/more"]
    site.rest["volumes"] = {"more": definition}
    return lambda zone: lab.DIRECTORY / zone / f"docker/data/volumes/{site.stack}_more/_data"


@shared_lab
def test_first_automatic_backups(site):
    """The first backups, which begin by themselves, restore the volume and its database."""
    shop = Shop(site)
    shop.add("a")

    def are_backed_up():
        return all("lastGoodBackup" in each["backup"] for each in (site.status(), lab.status()["databases"][0]))

    within(120, "both are backed up", are_backed_up, interval=1)
    shop.add("b")
    check("warning" not in site.restore(), "the restore has no warning")
    shop.check("a")
    site.wait_until_served()
    shop.remove()


@shared_lab
def test_after_earlier_restore(site):
    """A volume's backup right after a restore of its database matches it, also with a stop and a later switchover."""
    shop = Shop(site, stop=True)
    shop.add("a")
    tercet("backup", "create", shop.name)
    tercet("backup", "restore", shop.name, "--in-place", "--confirm", shop.name)
    within(60, "the store runs", lambda: site.containers(site.node()))
    shop.add("b")
    check("warning" not in tercet("backup", "create", site.volume), "the backup has no warning")
    shop.add("c")
    within(60, "the database is replicated", lambda: lab.status()["databases"][0]["replicated"])
    tercet("promote", shop.name)
    tercet("backup", "create", shop.name)
    site.restore()
    shop.check("a", "b")
    shop.remove()


@shared_lab
def test_repeated_restores(site):
    """Each restore begins a history on a later timeline, and the restore points in that history restore too."""
    shop = Shop(site, zones=["a"])
    for name in "ab":
        shop.add(name)
        tercet("backup", "create", site.volume)
        shop.add("later")
        site.restore()
    shop.check("a", "b")
    check(shop.query("SHOW fsync") == ["on"], "the scratch server's settings are gone")
    shop.remove()


@shared_lab
def test_drill_tries_restore_point(site):
    """The database's drill fails if the volume's restore point is out of reach, until the volume's next backup."""
    shop = Shop(site, zones=["a"])
    shop.add("a")
    tercet("backup", "create", site.volume)
    [files] = (site.repository / shop.name).glob("backup/*/2*F/bundle")
    tercet("backup", "create", shop.name, "--full")
    files.rename(files.with_name("hidden"))
    fails(f"run `tercet backup create {site.volume}`", "backup", "verify", shop.name)
    check("backup_drill_failed" in problems(), "that is a problem")
    tercet("backup", "create", site.volume)
    output = tercet("backup", "verify", shop.name)
    check(f"reached the restore point of volume {site.volume}" in output, f"the drill names the volume ({output})")
    check("backup_drill_failed" not in problems(), "the problem has ended")
    shop.remove()


@shared_lab
def test_new_repository_renews_point(site):
    """The volume is backed up again when its restore point stays behind in the database's former repository."""
    shop = Shop(site, zones=["a"])
    tercet("backup", "create", site.volume)
    first = site.status()["backup"]["lastGoodBackup"]["id"]
    shop.add("a")
    other = site.repository / f"{shop.name}-other"
    other.mkdir()
    shutil.chown(other, "postgres")
    site.rest["x-databases"][shop.name]["backup"]["repository"] = str(other)
    site.deploy()
    tercet("backup", "create", shop.name)
    within(60, "the volume is backed up", lambda: site.status()["backup"]["lastGoodBackup"]["id"] > first, interval=1)
    site.restore()
    shop.check("a")
    shop.remove()


@shared_lab
def test_without_restore_point(site):
    """A backup without a restore point is matched by its time, and replaces nothing if the database lacks that time."""
    shop = Shop(site)
    shop.add("a")
    for name in shop.name, site.volume, site.volume:
        tercet("backup", "create", name)
    snapshots = json.loads(subprocess.check_output(site.restic("snapshots", "--json")))
    points = [tag for each in snapshots for tag in each["tags"] if tag.startswith("restore-point=")]
    subprocess.run(site.restic("tag", "--remove", ",".join(["none", *points])), check=True, capture_output=True)
    shop.add("b")
    [files] = (site.repository / shop.name).glob("backup/*/2*F/bundle")
    hidden = files.rename(files.with_name("hidden"))
    shop.check_restore_fails()
    shop.check("a", "b")
    hidden.rename(files)
    [result] = [json.loads(line) for line in site.restore("--json").splitlines() if line.startswith("{")]
    check("no restore point" in result["warnings"][0], "the restore says how it has matched them")
    shop.check("a")
    shop.remove()


@shared_lab
def test_hanging_job(site):
    """A backup that a `not_during` job keeps waiting is a problem."""
    hang = ["sh", "-c", "trap exit TERM; httpd -f -p 9001 & wait"]
    site.rest["services"] = {"tidy": {"image": IMAGE, "command": hang, "deploy": {"mode": "replicated-job"}}}
    site.deploy("--detach", not_during="tidy", time_limit="2s")
    site.wait_until_served()
    tercet("backup", "create", site.volume, "--detach")
    check("waiting for job" in site.status()["backup"]["running"]["progress"], "the backup waits")
    within(10, "that is a problem", lambda: "backup_overdue" in problems(), interval=0.5)
    tercet("job", "stop", f"{site.stack}/tidy")
    within(60, "the backup is made", lambda: "lastGoodBackup" in site.status()["backup"], interval=0.5)
    check("backup_overdue" not in problems(), "the problem has ended")


@shared_lab
def test_failing_pruning(site):
    """Pruning that fails is a problem until it succeeds."""
    site.deploy(retention=1)
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    # restic prunes nothing while somebody else's snapshot lacks its data.
    place = site.repository / "_volumes" / site.volume
    before = set(place.glob("data/*/*"))
    subprocess.run(site.restic("backup", "--stdin", "--tag", "other"), input=b"other", check=True, capture_output=True)
    for pack in set(place.glob("data/*/*")) - before:
        pack.write_bytes(bytes(pack.stat().st_size))
    check("have not expired" in tercet("backup", "create", site.volume), "the pruning fails")
    check("backup_warning" in problems(), "that is a problem")
    [other] = json.loads(subprocess.check_output(site.restic("snapshots", "--json", "--tag", "other")))
    subprocess.run(site.restic("forget", other["id"]), check=True, capture_output=True)
    tercet("backup", "create", site.volume)
    check("backup_warning" not in problems(), "the problem has ended")


@shared_lab
def test_backup_first_of_added_volume(site):
    """One deploy adds a volume and `tercet.backup-first` for it."""
    site.deploy()
    add_second_volume(site, **{"x-backup": site.backup})
    site.keys["deploy"] = {"labels": {"tercet.before-update": "sh -c :", "tercet.backup-first": f"{site.stack}/more"}}
    site.deploy("--timeout", "25s")
    site.wait_until_served()


@shared_lab
def test_group_on_another_node(site):
    """A restore on another node names and restores the service's other volume, and does not succeed without it."""
    directory, more = add_second_volume(site, **{"x-backup": site.backup}), f"{site.stack}/more"
    site.deploy()
    site.wait_until_served()
    old, new = site.node(), lab.other(site.node())
    (directory(old) / "file").write_text("kept")
    for name in site.volume, more:
        tercet("backup", "create", name)
    restore = ["backup", "restore", site.volume, "--in-place", "--on", new]
    place = site.repository / "_volumes" / more
    hidden = place.rename(place.with_name("hidden"))
    check("still wait" in tercet(*restore, "--confirm", site.volume, exit_code=4), "it is not done without the other")
    hidden.rename(place)
    fails(f"and that of volume {more}", *restore)
    site.restore("--node", new)
    site.wait_until_served()
    site.check_writes(site.directory(new))
    check((directory(new) / "file").read_text() == "kept", "the other volume is restored")


@shared_lab
def test_copy_needs_no_region(site):
    """`db copy` has the stack file's defaults for a bucket."""
    keys = [f"TERCET_REPOSITORY_{key}_KEY=key" for key in ("ACCESS", "SECRET")]
    copy = ["tercet", "db", "copy", "shop", site.stack, "--repository", "s3://bucket", "--endpoint", "localhost"]
    result = subprocess.run([lab.SCRIPT, "exec", "c", "env", *keys, *copy], capture_output=True, text=True, check=False)
    check(f"no database {site.stack}" in result.stderr, f"only the target is missing ({result.stderr})")


@shared_lab
def test_drill_needs_no_live_server(site):
    """A drill fails if the WAL replays only with a limit that the live server knows, and the next backup cures that."""
    shop = Shop(site)
    tercet("backup", "create", shop.name)
    entry = site.rest["x-databases"][shop.name]
    entry["parameters"] = {"max_prepared_transactions": 2}
    site.deploy()
    tercet("db", "restart", shop.name, "--pending")
    shop.query("BEGIN; INSERT INTO files VALUES ('a'); PREPARE TRANSACTION 'a'")
    shop.query("COMMIT PREPARED 'a'")
    [first, *_] = tercet("backup", "ls", shop.name, "--json").splitlines()
    del entry["parameters"]
    site.deploy()
    fails("prepared transactions", "backup", "verify", shop.name, "--backup", json.loads(first)["label"])
    # The drill also replays to the volume's newest restore point, which its first scheduled backup may have set by now.
    for name in shop.name, site.volume:
        tercet("backup", "create", name)
    tercet("backup", "verify", shop.name)
    shop.remove()


@own_lab
def test_recovery_matches_volumes(site):
    """A new cluster gets the database at the earlier restore point of its two volumes."""
    add_second_volume(site, **{"x-backup": site.backup})
    shop = Shop(site)
    shop.add("a")
    tercet("backup", "create", site.volume)
    shop.add("b")
    for name in f"{site.stack}/more", shop.name:
        tercet("backup", "create", name)
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    tercet("cluster", "recover", *source)
    shop.check("a")
