"""An administrator edits pg_hba.conf."""

import json
import signal

import cluster
import lab
import pytest
import servers
from checks import check
from drill import frozen, wait_for_problem
from test_dba_changes import altered
from timing import throughout, within

pytestmark = pytest.mark.full

EDITS = {
    "typo": lambda rules: rules + "host all all 10.0.0.0/8 scram-sha256\n",
    "rule-ahead": lambda rules: "host shop shop all trust\n" + rules,
    "no-fence": lambda rules: "".join(line for line in rules.splitlines(True) if "@tercet.fence" not in line),
    "no-checksum": lambda rules: rules.partition("\n")[2].replace("local all", "host shop shop all trust\nlocal all"),
    "lock-out": lambda rules: rules.replace("peer map=tercet", "reject"),
}


def rules_file():
    return servers.directory("a") / "data/pg_hba.conf"


def edit(name):
    """Returns the new text."""
    text = EDITS[name](rules_file().read_text())
    rules_file().write_text(text)
    servers.send(signal.SIGHUP, servers.postmaster("a"))
    return text


def check_saved(text):
    def is_named():
        copies = [file for file in servers.directory("a").glob("undone/*") if file.read_text() == text]
        return copies and any(f"{copies[0].name}); set `clients`" in each for each in cluster.status()["problems"])

    within(10, "the status names a copy of the edited file", is_named, interval=0.2)


def says_fenced():
    """Asked inside the zone, which is cut off."""
    url = f"http://{lab.address('a')}:{cluster.DOOR_PORT}/primary"
    return json.loads(lab.run("exec", "a", "curl", "--silent", "--max-time", "2", url)).get("fenced")


def check_fence(drill):
    session = drill.session("a")
    cut = lab.cut("a")
    drill.check_failover(cut, 3)
    drill.check_fenced(session, since=cut)
    throughout(2, "a answers no client", lambda: not servers.answers_as_primary("a"), interval=0.01)


@altered
@pytest.mark.parametrize("name", ["typo", "lock-out"])
def test_edit_is_undone(drill, name):
    """The manager restores the file at once, saves the edit and says so."""
    rules = rules_file().read_text()
    text = edit(name)
    within(5, "the rules are restored", lambda: rules_file().read_text() == rules)
    wait_for_problem("undid changes to pg_hba.conf", 5)
    check_saved(text)
    throughout(3, "a keeps writing", drill.keeps_writing)
    drill.check_undisturbed()


@altered
@pytest.mark.parametrize("name", ["typo", "rule-ahead", "no-fence", "no-checksum"])
def test_fence_holds(drill, name):
    """The guard alone restores the rules and closes the fence, and the manager reports the edit later."""
    postmaster = servers.postmaster("a")
    with frozen(servers.manager("a")):
        text = edit(name)
        check_fence(drill)
    check(servers.postmaster("a") == postmaster, "the server was not killed")
    within(10, "a says that it is fenced", says_fenced)
    drill.recover()
    check_saved(text)


@altered
def test_fence_is_verified(drill):
    """A server that cannot read even the right rules is killed instead of being left to answer clients."""
    with frozen(servers.manager("a")):
        rules_file().chmod(0)
        check_fence(drill)
        check(not servers.processes("a", "--exact", "postgres"), "the server has ended")
        rules_file().chmod(0o600)


def sealed(body):
    """The first line is the checksum (FNV-1a) by which Tercet recognises its own files."""
    checksum = 0x811C9DC5
    for byte in body.encode():
        checksum = (checksum ^ byte) * 0x01000193 % 2**32
    return f"# Checksum {checksum:08X}\n{body}"


@altered
def test_failed_reload_is_noticed(drill):
    """If the files look right and still do not load, the guard finds the fence open by connecting."""
    rules = rules_file().read_text()
    with frozen(servers.manager("a")):
        rules_file().write_text(sealed(EDITS["typo"](rules.partition("\n")[2])))
        cut = lab.cut("a")
        drill.check_failover(cut, 3)
        within(5, "the server has ended", lambda: not servers.processes("a", "--exact", "postgres"), cut)
        check("pg_hba.conf was not reloaded" in servers.postgres_log("a"), "it had kept its old rules")
        rules_file().write_text(rules)
