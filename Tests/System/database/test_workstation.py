"""`tercet db psql`, `dump` and `import` on a machine that reaches only the operator API."""

import os
import pty
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from subprocess import PIPE, STDOUT

import cluster
import lab
import pytest
import servers
from checks import check, step
from drill import case, frozen
from sessions import PORT, connect_from, owner_parameters
from stack_files import stack_file
from timing import throughout, within

pytestmark = pytest.mark.full

SITE, SITE_PORT = "site", PORT + 1
# Longer than the API's limit for a silent request.
IDLE_SECONDS = 65
FILL = "CREATE TABLE big AS SELECT n, repeat(md5(n::text), 3200) AS text FROM generate_series(1, 1000) n"
DIGEST = "SELECT md5(string_agg(md5(text), '' ORDER BY n)) FROM big"


class Workstation:
    """It is on the lab's bridge, and is neither a node nor in the database's `clients`."""

    def __init__(self, drill):
        self.drill = drill
        cluster.tercet("deploy", "--stack", SITE, stack_file(SITE, SITE_PORT, clients=[f"{lab.address('a')}/32"]))
        within(60, "it is replicated", lambda: all(each["replicated"] for each in cluster.status()["databases"]))
        self.temporary = Path(drill.enter_context(tempfile.TemporaryDirectory()))
        self.temporary.chmod(0o755)
        self.enter = ["nsenter", "--net", "--target", lab.init_of("net")]
        login = owner_parameters("a") | {"port": SITE_PORT, "dbname": SITE, "user": SITE}
        self.observer = drill.enter_context(connect_from("a", login, 10))

    def ip(self, *words):
        subprocess.run([*self.enter, "ip", *words], check=True)

    def start(self, *words, has_terminal=False):
        variables = os.environ | {"TERCET_HOME": lab.DIRECTORY / "cluster/operator", "TMPDIR": self.temporary}
        command, source = [*self.enter, lab.program("tercet"), "db", *words], PIPE
        if has_terminal:
            self.keyboard, source = pty.openpty()
            for descriptor in self.keyboard, source:
                self.drill.callback(os.close, descriptor)
        command = ["setsid", *(["--ctty"] if has_terminal else []), "env", "--default-signal", *command]
        process = subprocess.Popen(command, env=variables, stdin=source, stdout=PIPE, stderr=STDOUT, text=True)
        self.drill.callback(end, process)
        return process

    def run(self, *words, exit_code=0):
        return finish(self.start(*words), exit_code)

    def psql(self, statement, *options, exit_code=0):
        return self.run("psql", SITE, *options, "--", "-XAtc", statement, exit_code=exit_code)

    def session(self):
        process = self.start("psql", SITE, "--", "-XAt")
        print("SELECT 'ready';", file=process.stdin, flush=True)
        check(process.stdout.readline() == "ready\n", "a session is open")
        return process

    def waiting(self, event):
        return self.observer.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = %s", event)


def end(process):
    if process.poll() is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def finish(process, exit_code=0, text=None):
    output = process.communicate(text, timeout=120)[0].strip()
    check(process.returncode == exit_code, f"it ends with {exit_code} ({process.returncode}: {output[-300:]!r})")
    return output


def megabytes(*pids):
    return sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in pids) * os.sysconf("SC_PAGESIZE") >> 20


@case()
def test_from_workstation(drill):
    """The commands work as on a direct connection, and the fence ends their sessions."""
    workstation = Workstation(drill)
    check(workstation.psql("SELECT current_user") == SITE, "psql logs in from outside `clients`")
    workstation.ip("rule", "add", "dport", str(SITE_PORT), "prohibit")
    check(workstation.psql("SELECT pg_is_in_recovery()", "--replica") == "t", "and with the port closed")
    suspended, began = workstation.session(), time.monotonic()
    with frozen(suspended.pid):
        for part in check_logins, check_transfers, check_slow_reader, check_interrupts:
            step(part.__doc__)
            part(workstation)
        time.sleep(max(0, began + IDLE_SECONDS - time.monotonic()))
    check(finish(suspended, text="SELECT 'still here'") == "still here", "a suspended session goes on")
    step("The primary is cut off from the other nodes, but not from the workstation")
    session = workstation.session()
    lab.cut("a")
    within(10, "a is fenced", lambda: not servers.answers_as_primary("a", workstation.observer))
    check("unfenced" not in finish(session, 2, "SELECT 'unfenced'"), "its session has ended")
    within(60, "a new one reaches b", lambda: workstation.psql("CREATE TABLE later ()"), interval=1)
    check(not any(workstation.temporary.iterdir()), "no socket is left")


def check_logins(workstation):
    """Only this user gets to the socket, and only with the password."""
    (directory,) = workstation.temporary.iterdir()
    command = ["psql", "-Xwl", "-h", directory, "-p", str(SITE_PORT)]
    result = subprocess.run(command, user="nobody", cwd="/", capture_output=True, text=True, check=False, timeout=30)
    check("Permission denied" in result.stderr, "another user cannot connect")
    for login, words in {
        "password=wrong": "password authentication failed",
        "user=postgres": "pg_hba.conf rejects",
        "user=tercet_replication replication=true": "pg_hba.conf",
    }.items():
        check(words in workstation.run("psql", SITE, "--", "-Xd", login, exit_code=2), f"{login} is refused")
    workstation.psql("SELECT 1 / 0", exit_code=1)


def check_transfers(workstation):
    """100 MB go out and in again, also in parallel jobs."""
    workstation.psql(FILL)
    expected, dump = workstation.psql(DIGEST), lab.DIRECTORY / "site.dump"
    workstation.run("dump", SITE, dump)
    workstation.psql("DROP TABLE big")
    workstation.run("import", SITE, dump)
    check(workstation.psql(DIGEST) == expected, "the import has the dump's rows")
    workstation.psql("DROP TABLE big")
    restore = f"\\echo `pg_restore -h :HOST -p :PORT -U :USER -d {SITE} --jobs 10 {dump}`"
    finish(workstation.start("psql", SITE, "--", "-X"), text=restore)
    check(workstation.psql(DIGEST) == expected, "so has a restore with ten jobs")


def check_slow_reader(workstation):
    """The server waits for a dump that nobody reads."""
    before = megabytes(servers.manager("a"))
    dump = workstation.start("dump", SITE, "-", "--format", "plain")
    within(30, "it has to wait", lambda: workstation.waiting("ClientWrite"))
    before += megabytes(dump.pid)
    throughout(10, "nothing buffers the dump", lambda: megabytes(servers.manager("a"), dump.pid) < before + 30)
    check(workstation.waiting("ClientWrite"), "it still waits")
    check("database dump complete" in finish(dump)[-500:], "the dump is complete")


def check_interrupts(workstation):
    """Ctrl-C cancels the statement on the server."""
    for has_terminal in True, False:
        psql = workstation.start("psql", SITE, "--", "-Xc", "SELECT pg_sleep(300)", has_terminal=has_terminal)
        within(30, "a statement runs", lambda: workstation.waiting("PgSleep"))
        if has_terminal:
            os.write(workstation.keyboard, b"\x03")
        else:
            psql.send_signal(signal.SIGINT)
        check("canceling statement due to user request" in finish(psql, 1), "psql has cancelled it")
    holder = workstation.session()
    print("BEGIN; LOCK big;", file=holder.stdin, flush=True)
    check([holder.stdout.readline() for _ in range(2)][-1] == "LOCK TABLE\n", "a table is locked")
    dump = workstation.start("dump", SITE, lab.DIRECTORY / "cancelled.dump", has_terminal=True)
    within(30, "a dump waits for it", lambda: workstation.waiting("relation"))
    os.write(workstation.keyboard, b"\x03")
    finish(dump, 130)
    within(5, "the server no longer waits", lambda: not workstation.waiting("relation"))
    holder.terminate()
    holder.wait(30)
    finish(holder, 143)
