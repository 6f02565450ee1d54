"""`extensions`, `roles`, `locale` and free ports; imports that need them; and the comparison of the machines."""

import json
import subprocess
import time
from contextlib import contextmanager

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from drill import problem, wait_for_code, wait_for_end
from labs import Flavour
from sessions import PASSWORD, Session, connect_from
from stack_files import stack_file
from timing import within

VERSION = cluster.DEFAULT_VERSION
SHARE, LIBRARIES = (f"/usr/share/postgresql/{VERSION}", f"/usr/lib/postgresql/{VERSION}/lib")
DIFFERS = "database_machine_differs"
ORDER = "SELECT string_agg(w, ' ' ORDER BY w) FROM unnest(ARRAY['Zebra', 'Ärger', 'apple', 'Birne']) AS w"
GERMAN = "apple Ärger Birne Zebra"
IS_SUPERUSER = "SELECT current_setting('is_superuser')::boolean"
REPORTS = {"reports": {"password": PASSWORD}}


class Managers(Flavour):
    """Each test deploys databases of its own."""

    needs = ("postgres18",)
    binaries = None

    def create(self, resources):
        cluster.create_zones(in_memory=True)
        cluster.start_managers(VERSION, cluster.NO_FLAP_DAMPING, self.binaries)

    def end(self, _):
        for each in cluster.status()["databases"]:
            cluster.tercet("db", "remove", each["name"], "--confirm", each["name"])


class ManagersBeforeUpgrade(Managers):
    needs = ("postgres17", "postgres18")
    binaries = "/opt/tercet-postgres-17/bin"


pytestmark = [pytest.mark.full, pytest.mark.lab(Managers(), reusable=True), pytest.mark.usefixtures("running_lab")]


def tercet(*arguments, exit_code=0):
    result = cluster.tercet(*map(str, arguments), exit_codes=(exit_code,))
    return result.stdout + result.stderr


def deploy(name, exit_code=0, port=None, **keys):
    return tercet("deploy", "--stack", name, stack_file(name, port, **keys), exit_code=exit_code)


def state(name):
    return next(each for each in cluster.status()["databases"] if each["name"] == name)


def wait_until_replicated(name):
    within(90, f"{name} is replicated", lambda: state(name)["replicated"], interval=0.5)


def login(name, user=None, password=PASSWORD, zone="a", port=5432):
    return connect_from(
        zone, {"host": lab.address(zone), "port": port, "dbname": name, "user": user or name, "password": password}, 10
    )


def ask(name, statement, user=None, **where):
    """The first value of the result, or the error."""
    try:
        with login(name, user, **where) as session:
            return (session.query(statement) or [[None]])[0][0]
    except Failure as failure:
        return str(failure)


def expect(found, text, claim):
    check(str(text) in str(found) if isinstance(text, str) else found == text, f"{claim} ({str(found)[-300:].strip()})")


def socket(name):
    return str(servers.postgres_directory("a") / name / "run")


def as_superuser(name, statement, database=None):
    with Session(10, host=socket(name), port=5432, user="postgres", dbname=database or name) as session:
        return session.query(statement, seconds=90)


def foreign_dump(name, kind="custom", binaries=cluster.BINARIES[VERSION]):
    """Dumps the database `old` with pg_dump, as an administrator would."""
    file = lab.DIRECTORY / f"old.{kind}"
    options = ["-h", socket(name), "-p", "5432", "-U", "postgres", "-F", kind, "-f", file, "--no-owner", "--no-acl"]
    subprocess.run([f"{binaries}/pg_dump", *options, "old"], check=True, timeout=60)
    return file


def load(name, file, exit_code=0, options=()):
    return tercet("db", "import", name, file, "--replace", "--confirm", name, *options, exit_code=exit_code)


@contextmanager
def changed(zone, directory, script):
    """Only the zone sees the script's changes to the directory."""
    mount = f"mount -t overlay -o lowerdir={directory},upperdir=$d/u,workdir=$d/w overlay {directory}"
    lab.run("exec", zone, "sh", "-ec", f"d=$(mktemp -d -p /run); mkdir $d/u $d/w; {mount}; cd {directory}; {script}")
    try:
        yield
    finally:
        lab.run("exec", zone, "umount", "--lazy", directory)


def test_free_ports():
    """A second database gets a free port, and keeps it when a lower one becomes free."""
    deploy("first", zones=["a"])
    expect(deploy("second", zones=["a"]), "has port 5433", "the deploy names the port")
    tercet("db", "remove", "first", "--confirm", "first")
    tercet("plan", "--stack", "second", stack_file("second", None, zones=["a"]))
    deploy("second", zones=["a"])
    expect((state("second")["port"], ask("second", "SELECT 1", port=5433)), (5433, 1), "it serves on the same port")


def test_roles():
    """Roles reach earlier and later tables, and follow the stack file through a switchover, a fence and a copy."""
    deploy("crm")
    ask("crm", "CREATE TABLE early (id serial, note text); INSERT INTO early DEFAULT VALUES")
    as_superuser("crm", "CREATE ROLE loader SUPERUSER IN ROLE pg_read_server_files; CREATE ROLE by_hand LOGIN")
    deploy("crm", roles=REPORTS | {"loader": {"password": PASSWORD, "access": "write"}})
    ask("crm", "CREATE SCHEMA late; CREATE TABLE late.t (id serial)")
    expect(ask("crm", "INSERT INTO late.t DEFAULT VALUES RETURNING id", "loader"), 1, "loader writes a later table")
    expect(ask("crm", "SELECT count(*) FROM early, late.t", "reports"), 1, "reports reads both")
    for user, statement in [
        ("reports", "DELETE FROM early"),
        ("reports", "TABLE pg_authid"),
        ("loader", "CREATE TABLE own ()"),
        ("loader", "SET ROLE pg_read_server_files"),
    ]:
        expect(ask("crm", statement, user), "permission denied", f"{user} may not {statement}")

    ask("crm", "ALTER ROLE reports PASSWORD 'mine'", "reports")
    ask("crm", "REVOKE ALL ON early FROM tercet_read")
    within(30, "changes with SQL are undone", lambda: ask("crm", "TABLE early", "reports") == 1, interval=1)

    wait_until_replicated("crm")
    with login("crm", "reports") as session:
        lab.cut("a")
        within(15, "a fences the role", lambda: "rejects" in str(ask("crm", "SELECT 1", "reports")), interval=0.5)
        within(5, "and ends its session", lambda: not servers.answers_as_primary("a", session))
    within(30, "b is the primary", lambda: state("crm").get("primary") == "b", interval=0.5)
    with login("crm", "loader", zone="b") as session:
        session.query("BEGIN; ALTER ROLE loader PASSWORD 'blocks its removal'")
        deploy("crm", roles={"reports": {"password": "new", "access": "write"}})
        check(not servers.answers_as_primary("b", session), "a removed role's session has ended")
    lab.run("heal")
    wait_until_replicated("crm")
    tercet("db", "promote", "crm")
    expect(ask("crm", "SELECT 1", "reports"), "authentication failed", "the old password has ended")
    expect(ask("crm", "DELETE FROM late.t RETURNING id", "reports", password="new"), 1, "the new one has new rights")

    logins = "SELECT string_agg(rolname, ' ' ORDER BY rolname) FROM pg_roles WHERE rolcanlogin AND rolname !~ '^[pt]'"
    deploy("stage", zones=["a"], roles={"auditor": {"password": PASSWORD}}, extensions=["pgstattuple"])
    tercet("db", "copy", "crm", "stage", "--confirm", "stage")
    within(30, "the copy is set up", lambda: "awaitsSetup" not in state("stage"), interval=0.5)
    expect(ask("stage", logins + " AND EXISTS (TABLE early)", "auditor", port=5433), "auditor by_hand stage", "its own")
    expect(ask("stage", "SELECT to_regproc('pgstatginindex') IS NOT NULL", port=5433), True, "and has its extension")
    deploy("crm")
    expect([ask("crm", logins)], ["by_hand crm"], "the last declared role is dropped too")


def test_extensions():
    """None of the owner's code runs in the superuser's session, and a missing package stops the deploy."""
    deploy("maps", zones=["a"])
    traps = """
        CREATE FUNCTION lower(varchar) RETURNS text LANGUAGE sql AS $$ ALTER ROLE maps SUPERUSER; SELECT 'x' $$;
        CREATE FUNCTION glue(varchar, varchar) RETURNS text LANGUAGE sql AS 'SELECT public.lower($1)';
        CREATE OPERATOR || (function = glue, leftarg = varchar, rightarg = varchar);
        ALTER DATABASE maps SET search_path = public, pg_catalog"""
    expect(ask("maps", traps), None, "the owner has overloaded a function and an operator")
    careless = (
        "echo default_version = 1 >careless.control;"
        "echo \"SELECT lower('a'::varchar), 'a'::varchar || 'b'::varchar;\" >careless--1.sql"
    )
    keys = {"zones": ["a"], "extensions": ["careless", "postgis_topology", {"name": "postgis", "schema": "gis"}]}
    expect(deploy("maps", 4, **keys), "the extension careless is not installed on a", "the deploy says why it stops")
    with changed("a", f"{SHARE}/extension", careless):
        within(60, "the node goes on by itself", lambda: "awaitsSetup" not in state("maps"), interval=0.5)
        expect(ask("maps", IS_SUPERUSER), False, "the owner is no superuser")
        expect(ask("maps", "SHOW search_path"), "public, pg_catalog, topology", "it keeps its search path")
        deploy("maps", zones=["a"])
        expect(ask("maps", "SELECT gis.ST_X('POINT(3 4)'::gis.geometry)"), 3, "an extension outlasts its key")
        as_superuser("maps", "DROP EXTENSION careless; CREATE EXTENSION careless")
        expect(ask("maps", IS_SUPERUSER), True, "by hand, the same extension falls into the trap")


def test_extension_behind_a_transaction():
    """A long transaction delays an extension, without failing the deploy or blocking other clients."""
    deploy("busy", zones=["a"])
    with login("busy") as long, login("busy") as other:
        long.query("BEGIN; SELECT pg_current_xact_id()")
        other.query("SET lock_timeout = 1")
        tercet("deploy", "--detach", "--stack", "busy", stack_file("busy", None, zones=["a"], extensions=["amcheck"]))
        deadline = time.monotonic() + 30
        while f"process {long.value('SELECT pg_backend_pid()')}" not in problem("database_step_failed"):
            other.query("BEGIN; CREATE TEMP TABLE t (); ROLLBACK")
            assert time.monotonic() < deadline, "the status does not name the transaction"
        check(state("busy").keys() & {"awaitsSetup", "setupFailure"} == {"awaitsSetup"}, "that is no failure")
    deploy("busy", zones=["a"], extensions=["amcheck"])


def test_imports_with_extensions():
    """Foreign dumps and Tercet's own import in both formats, with the owner's rights alone."""
    deploy("geo", zones=["a"])
    as_superuser("geo", "CREATE DATABASE old")
    as_superuser("geo", "CREATE EXTENSION pg_stat_statements; CREATE EXTENSION citext", "old")
    expect(load("geo", foreign_dump("geo")), "pg_stat_statements is left out", "a tool does not stop an import")
    content = """
        CREATE EXTENSION postgis_topology CASCADE; SELECT topology.CreateTopology('roads');
        INSERT INTO spatial_ref_sys (srid) VALUES (990001);
        CREATE TABLE places AS SELECT 'SRID=990001;POINT(3 4)'::geometry AS point, 'A'::citext AS name"""
    as_superuser("geo", content, "old")
    expect(load("geo", foreign_dump("geo"), 1), "add [postgis, {name: postgis_topology", "it names the missing keys")
    extensions = ["postgis", {"name": "postgis_topology", "schema": "topology"}, "pg_stat_statements"]
    deploy("geo", zones=["a"], extensions=extensions, roles=REPORTS)
    tercet("db", "restart", "geo")
    expect(ask("geo", "SELECT count(*) >= 0 FROM pg_stat_statements"), True, "its library is preloaded")
    place = "SELECT ST_X(point) FROM places p, spatial_ref_sys s, topology.topology WHERE s.srid = ST_SRID(p.point)"
    for kind in "custom", "plain":
        own = lab.DIRECTORY / f"own.{kind}"
        load("geo", foreign_dump("geo", kind))
        tercet("db", "dump", "geo", own, "--format", kind)
        load("geo", own)
        expect(ask("geo", place, "reports"), 3, f"a role reads the data of both {kind} dumps")
    own.write_text("RESET ROLE; RESET SESSION AUTHORIZATION; ALTER ROLE geo SUPERUSER;\n" + own.read_text())
    load("geo", own, 1)
    expect(ask("geo", IS_SUPERUSER), False, "a dump gains no rights")


def test_newer_dumps():
    """Postgres 18's programs set `transaction_timeout`, which this server lacks. A row with that text stays."""
    deploy("older", zones=["a"])
    line = "SET transaction_timeout = 0;"
    as_superuser("older", "CREATE DATABASE old")
    as_superuser("older", f"CREATE TABLE notes AS SELECT '{line}' FROM generate_series(1, 50000)", "old")
    newer = ["--binaries", cluster.BINARIES[18]]
    for kind, options in ("plain", []), ("plain", newer), ("custom", newer):
        load("older", foreign_dump("older", kind, cluster.BINARIES[18]), options=options)
        expect(ask("older", "SELECT count(*) FROM notes"), 50000, f"a {kind} dump imports with {options}")


def test_dumped_tables_of_extensions():
    """Rows that the owner may not write fail the import, unless a flag leaves them out. An empty table needs none."""
    files = """echo default_version = 1 >planner.control; cat >planner--1.sql <<'END'
        CREATE TABLE "Planned jobs" (id serial, command text);
        SELECT pg_extension_config_dump('"Planned jobs"', '');
        SELECT pg_extension_config_dump('"Planned jobs_id_seq"', '');
END"""
    with changed("a", f"{SHARE}/extension", files):
        deploy("plans", zones=["a"], extensions=["planner"])
        ask("plans", "CREATE TABLE own (id serial); INSERT INTO own DEFAULT VALUES")
        for rows in 0, 1:
            for kind in "custom", "plain":
                own = lab.DIRECTORY / f"plans.{kind}"
                tercet("db", "dump", "plans", own, "--format", kind, "--force")
                if rows:
                    ask("plans", "CREATE TABLE later ()")
                    expect("--without-extension-rows" in load("plans", own, 1), True, f"{kind} is refused")
                    expect(ask("plans", "SELECT count(*) FROM later"), 0, "and has replaced nothing")
                output = load("plans", own, options=["--without-extension-rows"] * rows)
                expect('public."Planned jobs"' in output, rows > 0, f"a warning for {rows} rows ({kind})")
                expect(ask("plans", "SELECT id + last_value FROM own, own_id_seq"), 2, "the owner's data is there")
                expect(ask("plans", 'SELECT count(*) FROM "Planned jobs"'), rows, "the extension's table is untouched")
            as_superuser("plans", 'INSERT INTO "Planned jobs" DEFAULT VALUES')


@pytest.mark.lab(ManagersBeforeUpgrade())
def test_update_of_extensions():
    """An upgrade names the command, which updates the superuser's and the owner's extensions."""
    deploy("aged", zones=["a"], extensions=["pg_buffercache"])
    ask("aged", "CREATE EXTENSION citext; CREATE TABLE names AS SELECT 'A'::citext AS name")
    expect(tercet("db", "upgrade", "aged", "--to", "18"), "tercet db update-extensions aged", "the upgrade names it")
    outdated = "SELECT count(*) FROM pg_available_extensions WHERE installed_version <> default_version"
    expect(tercet("db", "update-extensions", "aged", "--check"), "pg_buffercache", "--check lists them")
    expect(ask("aged", outdated), 2, "and changes nothing")
    updates = json.loads(tercet("db", "update-extensions", "aged", "--json"))["extensions"]
    expect(sorted(each["name"] for each in updates), ["citext", "pg_buffercache"], "both are updated")
    expect((ask("aged", outdated), ask("aged", "SELECT name = 'a' FROM names")), (0, True), "and they work")
    expect(tercet("db", "update-extensions", "aged"), "up to date", "a second run has nothing to do")


def test_update_scripts_of_extensions():
    """A script sees none of the owner's functions, and one that fails does not stop the others."""
    first = "for e in broken careless; do echo default_version = 1 >$e.control; echo >$e--1.sql; done"
    second = f"""cd {SHARE}/extension; sed -i s/1/2/ broken.control careless.control
        echo 'SELECT 1 / 0;' >broken--1--2.sql
        echo "CREATE VIEW public.chosen AS SELECT lower('A'::varchar);" >careless--1--2.sql"""
    with changed("a", f"{SHARE}/extension", first):
        deploy("tools", zones=["a"], extensions=["broken", "careless"])
        ask("tools", "CREATE FUNCTION lower(varchar) RETURNS text RETURN 'own'")
        lab.run("exec", "a", "sh", "-ec", second)
        expect(tercet("db", "update-extensions", "tools", exit_code=1), "division by zero", "the failure is named")
        expect(as_superuser("tools", "TABLE chosen"), [("a",)], "the other script has used Postgres' function")
        expect(ask("tools", "SELECT lower('A'::varchar)"), "own", "the owner's is back")


def test_second_login_of_the_owner():
    """A role with `access: owner` makes objects for the owner, until it loses that access."""
    deploy("twin", zones=["a"], roles=REPORTS | {"second": {"password": PASSWORD, "access": "owner"}})
    ask("twin", "CREATE TABLE early ()")
    with login("twin", "second") as session:
        session.query("DISCARD ALL")
        session.query("ALTER TABLE early ADD id int; CREATE TABLE late AS SELECT 1")
        expect(
            ask("twin", "SELECT tableowner FROM pg_tables, late WHERE tablename = 'late'", "reports"), "twin", "owner"
        )
        expect(load("twin", "-", 1), "has clients", "an import counts its session")
        ask("twin", "SET ROLE NONE; ALTER ROLE second RESET role", "second")
        within(30, "SQL is undone", lambda: ask("twin", "SELECT current_user", "second") == "twin", interval=1)
        deploy("twin", zones=["a"], roles={"second": {"password": PASSWORD}})
        check(not servers.answers_as_primary("a", session), "the session with the owner's rights has ended")
    expect(ask("twin", "SET ROLE twin", "second"), "permission denied", "a new one only reads")
    deploy("twin", zones=["a"])
    expect(ask("twin", "SELECT to_regrole('second') IS NULL FROM late"), True, "its table outlasts the role")


@pytest.mark.lab(ManagersBeforeUpgrade())
def test_locale():
    """An import names a change of order first. The locale, roles and extensions outlast an upgrade."""
    deploy("words", zones=["a"])
    as_superuser("words", "CREATE DATABASE old TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'")
    as_superuser("words", "CREATE TABLE fruit AS SELECT 'apple'", "old")
    dump = foreign_dump("words", binaries=ManagersBeforeUpgrade.binaries)
    programs = ["--binaries", ManagersBeforeUpgrade.binaries]
    output = load("words", dump, options=programs)
    expect(output.partition("importing")[0], "`locale: de-DE`", "the import warns before it begins")
    expect(deploy("words", 1, zones=["a"], locale="de-DE"), "its locale stays C.UTF-8", "a change is refused")
    tercet("db", "remove", "words", "--confirm", "words")
    expect(deploy("words", 4, zones=["a"], locale="qq-DE"), "a language that ICU lacks", "a misspelling is named")
    deploy("words", zones=["a"], locale="de-DE", roles=REPORTS, extensions=["pgstattuple"])
    summary = json.loads(tercet("db", "import", "words", dump, "--json", *programs))
    expect(summary.get("warnings"), None, "with the source's locale there is no warning")
    expect(ask("words", ORDER), GERMAN, "and text keeps its order")
    tercet("db", "upgrade", "words", "--to", "18")
    expect(ask("words", ORDER + ", fruit", "reports"), GERMAN, "also for a role on Postgres 18")
    roles = {"reports": {"password": PASSWORD, "access": "write"}}
    deploy("words", zones=["a"], locale="de-DE", roles=roles, extensions=["earthdistance"])
    expect(ask("words", "DELETE FROM fruit RETURNING earth() > 0", "reports"), True, "which takes changes too")


def test_restored_roles():
    """A restore brings back neither a removed role nor an old password."""
    keys = {"zones": ["a"], "backup": {"repository": "/var/backups/tercet", "passphrase": "a lab's passphrase"}}
    deploy("past", roles=REPORTS | {"former": {"password": PASSWORD}}, **keys)
    within(90, "it has a backup", lambda: state("past")["backup"].get("lastGoodBackup"), interval=1)
    deploy("past", roles={"reports": {"password": "new"}}, **keys)
    tercet("backup", "restore", "past", "--to", "backup", "--in-place", "--confirm", "past")
    within(30, "it is set up", lambda: "awaitsSetup" not in state("past"), interval=0.5)
    expect(ask("past", "SELECT to_regrole('former') IS NULL", "reports", password="new"), True, "the stack file counts")


def test_machines_are_compared():
    """Files that the secondary lacks, or has in another version, are a problem while the primary still serves."""
    deploy("gis", parameters={"shared_preload_libraries": "auto_explain"})
    as_superuser("gis", "CREATE EXTENSION postgis; CREATE EXTENSION unaccent")
    ask("gis", "CREATE TEXT SEARCH DICTIONARY same (template = synonym, synonyms = synonym_sample)")
    wait_until_replicated("gis")
    removal = "rm extension/postgis.control tsearch_data/synonym_sample.syn"
    with changed("b", SHARE, removal), changed("b", LIBRARIES, "rm auto_explain.so postgis-3.so; echo >postgis-3.so"):
        wait_for_code(DIFFERS, 30, "on b", "extension postgis", "postgis-3", "auto_explain", "synonym_sample.syn")
        expect(tercet("db", "promote", "gis", exit_code=1), "its machine lacks", "a switchover is refused")
    with changed("b", SHARE, "echo x y >>tsearch_data/unaccent.rules; sed -i s/1.1/9.9/ extension/unaccent.control"):
        wait_for_code(DIFFERS, 30, "on b", "unaccent: 9.9, not 1.1", "unaccent.rules: checksum")
    wait_for_end(DIFFERS, 30)


def test_stalled_library():
    """A library that never loads is reported, and holds only one connection."""
    deploy("slow", zones=["a"])
    with changed("a", LIBRARIES, "mkfifo -m 666 stalled.so"):
        as_superuser("slow", "ALTER ROLE slow SET session_preload_libraries = stalled")
        wait_for_code(DIFFERS, 45, "the library stalled")
        loading = as_superuser("slow", "SELECT count(*) FROM pg_stat_activity WHERE query = $$LOAD 'stalled'$$")
        expect(loading, [(1,)], "one session waits")
        as_superuser("slow", "ALTER ROLE slow RESET ALL")
        lab.run("exec", "a", "sh", "-c", f": <>{LIBRARIES}/stalled.so")


def test_system_locale():
    """A secondary without the database's locale says so, and is neither damaged nor copied again."""
    generate = "localedef --no-archive -i de_LU -f UTF-8 de_LU.UTF-8"
    with changed("a", "/usr/lib/locale", generate):
        deploy("lux", locale="de_LU.utf8")
        expect(ask("lux", ORDER), GERMAN, "it sorts by the system's locale")
        wait_for_code(DIFFERS, 60, "on b", "the database's locale")
        check(not state("lux")["replicated"] and not problem("database_damaged"), "b does not count, and is intact")
        with changed("b", "/usr/lib/locale", generate):
            wait_for_end(DIFFERS, 30)
            wait_until_replicated("lux")
            expect(servers.manager_log("b").count("lux: cloned from"), 1, "b was copied once")
