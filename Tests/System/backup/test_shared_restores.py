"""Restores, copies and dumps of a database that holds a shared volume. Needs 'deploy/install juicefs'."""

import json
import subprocess
from dataclasses import dataclass
from pathlib import Path

import lab
import pytest
from backed_up import meanwhile, repository
from checks import check, say, step
from labs import Flavour
from timing import within
from volume_lab import enable_cluster_backup, fails, faults, start_zones
from volume_stacks import IMAGE, Replicas, tercet

# The application writes a file, and then its row. JuiceFS caches a block by its ID and size, so all sizes are equal.
UPLOAD = """set -e; cd /uploads
for n in $(busybox seq $2); do
  head -c 100000 /dev/urandom >/tmp/$1
  busybox dd if=/tmp/$1 of=$1-$n conv=fsync status=none
  digest=$(busybox md5sum </tmp/$1 | head -c 32)
  psql -qc "INSERT INTO files VALUES ('$1-$n', '$digest', clock_timestamp())"
done"""


@dataclass
class Site(Replicas):
    """A stack and its database, which have one name."""

    name: str
    port: int
    repository: Path | None = None

    def __post_init__(self):
        super().__init__(f"{self.name}_web")

    def deploy(self, replicas=2, is_shared=True):
        web = {
            "image": IMAGE,
            "user": "0",
            "command": ["busybox", "sleep", "3600"],
            "stop_signal": "SIGKILL",
            "environment": {"PGHOST": "db", "PGUSER": self.name, "PGPASSWORD": "secret"},
            "volumes": ["uploads:/uploads"],
            "deploy": {"replicas": replicas, "update_config": {"monitor": "1s"}},
        }
        volume = {"x-shared": {"database": self.name}} if is_shared else {}
        tercet("deploy", "--stack", self.name, self.stack_file(services={"web": web}, volumes={"uploads": volume}))

    def stack_file(self, **sections):
        database = {"zones": ["a", "b"], "service": "db", "password": "secret", "port": self.port}
        # No node has an address in this network.
        database["clients"] = ["172.31.255.0/24"]
        if self.repository:
            database["backup"] = {"repository": str(self.repository), "schedule": "@yearly", "drill": "never"}
        file = lab.DIRECTORY / f"{self.name}.yml"
        file.write_text(json.dumps(sections | {"x-databases": {self.name: database}}))
        return file

    def remove(self):
        tercet("deploy", "--stack", self.name, "--prune", self.stack_file())
        tercet("volume", "remove", f"{self.name}_uploads", "--yes")
        tercet("db", "remove", self.name, "--confirm", self.name)
        tercet("remove", "--yes", self.name)

    def sql(self, statement):
        return lab.tercet("db", "psql", self.name, "--", "--no-psqlrc", "-qAtc", statement).splitlines()

    def now(self):
        return self.sql("SELECT clock_timestamp()")[0]

    def upload(self, zone, prefix, count=5):
        self.shell(zone, UPLOAD, prefix, str(count))

    def rows(self, until="infinity"):
        return dict(line.split("|") for line in self.sql(f"SELECT name, digest FROM files WHERE at <= '{until}'"))

    def inodes(self, zone, prefix):
        return set(self.shell(zone, f"busybox stat -c %i /uploads/{prefix}-*").split())

    def check_files(self):
        rows = self.rows()
        for zone in lab.DATA_ZONES:
            files = self.files(zone)
            wrong = [name for name, digest in rows.items() if files.get(name) != digest]
            check(rows and not wrong, f"{zone} has the files of all {len(rows)} rows of {self.name}{wrong[:5] or ''}")

    def wait_until_settled(self):
        def is_settled():
            status = lab.status()
            return (
                all(each["converged"] for each in status["services"])
                and all(each["replicated"] for each in status["databases"])
                and all(len(self.containers(zone)) == 1 for zone in lab.DATA_ZONES)
            )

        within(180, f"{self.name} runs in both zones, and is replicated", is_settled, interval=1)

    def restore(self, time):
        say(tercet("backup", "restore", self.name, "--to", time, "--in-place", "--confirm", self.name))
        self.wait_until_settled()

    def wait_for_backup(self):
        """Restored data can be neither drilled nor restored before its first backup, which follows by itself."""

        def is_backed_up():
            return all(each["code"] != "backup_missing" for each in lab.status().get("problemDetails", []))

        within(180, f"the present data of {self.name} has a backup", is_backed_up, interval=1)


@dataclass
class Production:
    site: Site
    # The zone that has the local volume, the files in that volume, and a time before it was shared.
    origin: str
    local_files: dict
    before_sharing: str


@dataclass
class WithUploads(Flavour):
    def create(self, resources):
        site = Site("site", 5432, repository(resources))
        start_zones()
        site.deploy(replicas=1, is_shared=False)
        (origin,) = (zone for zone in lab.DATA_ZONES if site.containers(zone))
        site.sql("CREATE TABLE files (name text PRIMARY KEY, digest text, at timestamptz)")
        tercet("backup", "create", site.name)
        site.upload(origin, "local")
        # A backup's end is known to the second.
        site.sql("SELECT pg_sleep(1)")
        production = Production(site, origin, site.rows(), site.now())
        site.deploy(replicas=1)
        site.deploy()
        return production

    def begin(self, production, resources):
        production.site.wait_until_settled()
        return production


pytestmark = [pytest.mark.full, pytest.mark.lab(WithUploads())]


@pytest.fixture
def production(running_lab):
    return running_lab


def test_restore_to_a_time(production):
    """A mount reserves IDs when it first writes. The second zone does that after the time, so its IDs are reused."""
    site, first, second = production.site, production.origin, lab.other(production.origin)
    with meanwhile(site.upload, first, "across", 60):
        within(60, "uploads are under way", lambda: "across-3" in site.rows())
        time = site.now()
    site.upload(second, "lost", 20)
    lost_inodes = site.inodes(second, "lost")
    site.check_files()
    earlier = site.rows(until=time)
    check("across-60" not in earlier, "the time lies among the uploads")

    site.restore(time)
    rows = site.rows()
    # One row may have had its time, and not yet its commit.
    check(rows.items() <= earlier.items() and len(rows) >= len(earlier) - 1, "the rows are those of that time")
    site.check_files()
    check(len(site.files(second).keys() - rows.keys()) <= 1, "only an unfinished upload has a file without a row")

    step("new files with the IDs of the lost ones")
    site.upload(second, "new", 20)
    site.upload(first, "newer", 20)
    check(site.inodes(second, "new") & lost_inodes, "IDs are reused")
    site.check_files()
    site.wait_for_backup()
    tercet("backup", "verify", site.name)
    within(60, "the status has no fault", lambda: not faults(), interval=1)


def test_site_cannot_reach_files(production):
    """Neither the application's role, a dump nor an import sees or harms them, and the database cannot be removed."""
    site = production.site
    files = site.files("a")
    (store,) = site.sql("SELECT datname FROM pg_database WHERE datname LIKE 'tercet%'")
    attempts = {f"-d {store} -c 'TABLE jfs_node'": "rejects connection", f"-c 'DROP DATABASE {store}'": "must be owner"}
    for options, words in attempts.items():
        check(words in site.shell("a", f"psql {options} 2>&1 || true"), f"psql {options} says '{words}'")

    dump = lab.DIRECTORY / "site.dump"
    tercet("db", "dump", site.name, dump)
    text = subprocess.run(["pg_restore", "--file=-", dump], capture_output=True, text=True, check=True).stdout
    check("local-1" in text and "jfs_" not in text and "tercet_volume" not in text, "the dump has only the site's data")
    tercet("db", "import", site.name, dump, "--replace", "--confirm", site.name)
    site.check_files()
    check(site.files("b") == files, "the import has left the files alone")

    step("the mounts' sessions")
    servers = json.loads(lab.tercet("db", "activity", site.name, "--json"))["servers"]
    sessions = [each for each in servers[0]["sessions"] if each.get("database") == store and each["kind"] == "mount"]
    check({each["application"] for each in sessions} == {"volume uploads"}, "they name their volume")
    check(not any("query" in each for each in sessions), "they show no statement")

    step("removal")
    for options in [], ["--confirm", site.name]:
        fails("holds the files of shared volume site_uploads", "db", "remove", site.name, *options)
    site.upload("b", "still")
    site.check_files()


def test_staging(production):
    """Production and its copy give out the same IDs, on the same nodes."""
    site, staging = production.site, Site("staging", 5433)
    staging.deploy()
    script = lab.DIRECTORY / "anonymise.sql"
    script.write_text("UPDATE files SET at = '2000-01-01'")

    def copy(words, *options):
        output = tercet("db", "copy", site.name, staging.name, "--confirm", staging.name, *options)
        check(words in output, f"the output says '{words}':\n{output}")
        staging.wait_until_settled()

    copy("shared volume uploads are copied")
    check(staging.rows() == site.rows(), "staging has production's rows")
    for zone in lab.DATA_ZONES:
        for each in site, staging:
            each.upload(zone, f"own-{zone}")
    for each in site, staging, site:
        each.check_files()
    check(staging.rows()["own-a-1"] != site.rows()["own-a-1"], "files of one name have different bytes")

    step("with SQL")
    refusal = tercet("db", "copy", site.name, staging.name, "--files", exit_code=64)
    check("--files needs --sql" in refusal, "--files alone is refused")
    copy("left out, because --sql was given without --files", "--sql", script)
    check(staging.rows(until="2001-01-01") == site.rows(), "staging has the changed rows")
    check(not any(staging.files(zone) for zone in lab.DATA_ZONES), "and no file")
    staging.upload("a", "alone")
    check(staging.files("b") == {k: v for k, v in staging.rows().items() if "alone" in k}, "its empty volume works")
    copy("are copied, and the SQL file does not change them", "--sql", script, "--files")
    staging.check_files()
    check(staging.files("a") == site.files("a"), "with --files, staging has production's files and no others")
    site.check_files()

    step("staging is removed")
    staging.remove()


def test_restore_to_before_sharing(production):
    """The restored data has no file system, so the volume is filled again from the kept local copy."""
    site = production.site
    site.upload(lab.other(production.origin), "shared")
    site.restore(production.before_sharing)
    check(site.rows() == production.local_files, "the rows are those of that time")
    for zone in lab.DATA_ZONES:
        differences = sorted(site.files(zone).items() ^ production.local_files.items())
        check(not differences, f"{zone} has the files of that time, and no others{differences or ''}")
    for zone in lab.DATA_ZONES:
        site.upload(zone, f"again-{zone}")
    site.check_files()
    site.wait_for_backup()


@pytest.mark.lab(WithUploads(), reusable=False)
def test_recovery_into_a_new_cluster(production):
    """The uploads after the last backup return from the archived WAL."""
    site = production.site
    passphrase = enable_cluster_backup(site.repository)
    tercet("backup", "create", site.name)
    for zone in lab.DATA_ZONES:
        site.upload(zone, f"last-{zone}")
    # A drill waits until the archive has all commits.
    tercet("backup", "verify", site.name)
    rows = site.rows()
    lab.run("down")

    start_zones()
    say(tercet("cluster", "recover", "--from", site.repository, *passphrase))
    site.wait_until_settled()
    check(site.rows() == rows, "the rows are back")
    site.check_files()
    site.upload("b", "recovered")
    site.check_files()
