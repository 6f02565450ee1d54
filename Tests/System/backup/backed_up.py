"""A lab with one database that has `backup:`, and the steps that cases share."""

import json
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import cluster
import lab
import pytest
import servers
from checks import check, say
from drill import Drill, Postgres
from sessions import NAME, PASSWORD, PORT
from timing import within

PASSPHRASE = "correct horse #battery"


def repository(resources, megabytes=None):
    """A directory that all zones see and that outlives the lab; with a size, a file system of its own."""
    path = Path(tempfile.mkdtemp(prefix="tercet-repository-"))
    resources.callback(shutil.rmtree, path)
    if megabytes:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", path], check=True)
        resources.callback(subprocess.run, ["umount", "--lazy", path], check=True)
    shutil.chown(path, "postgres")
    return path


@dataclass
class PostgresWithBackups(Postgres):
    # The size of the repository's own file system.
    megabytes: int | None = None
    # Keys of `backup:`.
    settings: dict = field(default_factory=dict)

    def variants(self, options):
        """Debian 12's pgBackRest does not know Postgres 18."""
        return {"": self}

    def create(self, resources):
        # Zones see only the file systems that were mounted before them.
        path = repository(resources, self.megabytes)
        super().create(resources)
        return path

    def begin(self, path, resources):
        site = resources.enter_context(BackedUp(self, path))
        site.begin()
        return site

    def end(self, site):
        if site.has_inserts:
            site.end()


def backed_up(megabytes=None, timings=None, parameters=None, upgrades=False, **settings):
    """Marks a test that takes the fixture `site`, on a lab of its own. `settings` are keys of `backup:`."""
    timings = cluster.NO_FLAP_DAMPING | (timings or {})
    flavour = PostgresWithBackups(
        "1s", parameters or {}, timings, upgrades=upgrades, megabytes=megabytes, settings=settings
    )
    return pytest.mark.lab(flavour, reusable=False)


class BackedUp(Drill):
    """Runs under inserts. Unless `stop_inserts` was called, the checks of `Drill` follow the test."""

    def __init__(self, case, path):
        super().__init__(case)
        self.repository = path
        self.settings = {"repository": str(path), "schedule": "@yearly", "drill": "never"} | case.settings
        self.rest = {}
        self.has_inserts = True

    def deploy(self, *options, exit_code=0, verb="deploy", **changes):
        self.settings |= changes
        entry = {
            "zones": lab.DATA_ZONES,
            "port": PORT,
            "password": PASSWORD,
            "relax_after": self.case.relax_after,
            "parameters": self.case.parameters,
        }
        file = lab.DIRECTORY / "stack.yml"
        backup = {"backup": self.settings} if self.settings else {}
        file.write_text(json.dumps({"x-databases": {NAME: entry | backup}} | self.rest))
        return cluster.tercet(verb, "--stack", NAME, str(file), *options, exit_codes=(exit_code,))

    def stop_inserts(self):
        self.end()
        self.has_inserts = False


def backup(*arguments, exit_code=0, database=NAME):
    """Returns what `tercet backup` printed."""
    result = cluster.tercet("backup", arguments[0], database, *arguments[1:], exit_codes=(exit_code,))
    text = result.stdout + result.stderr
    last = (result.stderr.splitlines() if exit_code else []) or [
        line for line in text.splitlines() if "backup 2" in line
    ]
    if arguments[0] != "ls":
        say(f"tercet backup {' '.join(arguments)}: {last[-1] if last else 'done'}")
    return text


def fails(words, *arguments):
    check(words in backup(*arguments, exit_code=1), f"it says '{words}'")


@contextmanager
def meanwhile(function, *arguments, **options):
    """Runs the function beside the block, and raises its failure afterwards."""
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(function, *arguments, **options)
        yield
        future.result()


def listing():
    return [json.loads(line) for line in backup("ls", "--json").splitlines() if line.startswith("{")]


def labels():
    return [each["label"] for each in listing()]


def state():
    return cluster.database()["backup"]


def query(statement, *arguments):
    """As the superuser on the primary."""
    return servers.query(cluster.database()["primary"], statement, *arguments)


def note(text):
    query("CREATE TABLE IF NOT EXISTS notes (id serial, text text); GRANT SELECT ON notes TO PUBLIC")
    query("INSERT INTO notes (text) VALUES (%s)", text)


def now():
    return query("SELECT clock_timestamp()::text, pg_sleep(0.01)")[0][0]


def switch_wal():
    """Commits and ends the current segment. Returns its name."""
    return query("SELECT pg_current_xact_id(); COMMIT; SELECT pg_walfile_name(pg_switch_wal())")[0][0]


def wait_until_confirmed(segment):
    within(30, "the repository has the segment", lambda: state().get("confirmedSegment", "") >= segment, interval=0.2)


def wait_past_backups():
    """A backup's end is known to the second."""
    ended = listing()[-1]["endedMilliseconds"]
    query("SELECT pg_sleep_until(to_timestamp(%s / 1000.0))", ended + 10)


def psql(database, statement):
    result = cluster.tercet("db", "psql", database, "--", "--no-psqlrc", "-Atc", statement)
    return result.stdout.split()


def check_notes(database, *expected):
    found = psql(database, "SELECT text FROM notes ORDER BY id")
    check(found == list(expected), f"{database} has the notes {' '.join(expected)} (found: {' '.join(found)})")


def check_restores(*expected, options=()):
    """Restores into a new database, compares its notes and removes it."""
    backup("restore", "--into", "trial", *options)
    check_notes("trial", *expected)
    cluster.tercet("db", "remove", "trial", "--confirm", "trial")


def check_tidy():
    def is_tidy():
        return not any(
            list(servers.postgres_directory(zone).glob(".restore-*"))
            or servers.processes(zone, "--full", "^[^ ]*pgbackrest .*/run-")
            for zone in lab.DATA_ZONES
        )

    within(20, "no files or processes of a run are left", is_tidy, interval=0.2)


def check_hidden(*secrets):
    """In no file under the zones' directories, and in nothing that the commands print."""
    texts = [cluster.tercet(*command).stdout for command in (["status", "--json"], ["log"])]
    directories = [lab.DIRECTORY / zone for zone in "abc"]
    for secret in secrets:
        search = ["grep", "-rlF", "--devices=skip", "--", secret, *directories]
        files = subprocess.run(search, capture_output=True, text=True, check=False).stdout.split()
        check(not files and not any(secret in text for text in texts), f"a key is in no file or output ({files})")


def metric(name):
    lines = cluster.ask("c", "/metrics")[1].decode().splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(f'{name}{{database="{NAME}"}}')), None)
