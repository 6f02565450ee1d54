"""Damaged data and promotions that fail, and the ways out of them."""

import os
import signal
import time
from contextlib import ExitStack, contextmanager

import cluster
import lab
import pytest
import servers
from checks import check
from disks import full_disk
from drill import case, wait_for_problem
from sessions import NAME, PORT
from timing import throughout, within

pytestmark = pytest.mark.full


def delete_site_files(zone):
    ((oid,),) = servers.query(zone, "SELECT oid FROM pg_database WHERE datname = current_database()")
    for file in (servers.directory(zone) / f"data/base/{oid}").iterdir():
        file.unlink()
    return time.monotonic()


@case()
def test_deleted_files(drill):
    """A primary that cannot open the site's database is replaced, and a secondary that cannot is copied again."""
    since = delete_site_files("a")
    wait_for_problem("on a: its data is damaged", 10)
    drill.check_failover(since, 15)
    within(60, "a has the data again", lambda: servers.query("a", "SELECT 1 FROM inserts LIMIT 1"))
    drill.recover()
    copies = drill.logged("a", "cloned from")
    delete_site_files("a")
    within(60, "a is copied", lambda: drill.logged("a", "cloned from") > copies)


@case()
def test_damaged_only_copy(drill):
    """When the only complete copy is damaged, the other is kept, and the status names a takeover that works."""
    drill.inserts.stop()
    servers.query("a", "CREATE TABLE kept AS SELECT 7")
    corrupt_a_page("a")
    cluster.tercet("db", "reinit", NAME, "b", "--detach")
    wait_for_problem("the copy from the primary has failed", 30)
    delete_site_files("a")
    wait_for_problem(f"`tercet db promote {NAME} --node b --accept-lost-commits`", 60)
    cluster.tercet("promote", NAME, "--node", "b", "--accept-lost-commits")
    check(servers.query("b", "SELECT * FROM kept") == [(7,)], "b has its data")
    drill.inserts.start("b")


@case(disk="a", parameters={"wal_keep_size": "0", "min_wal_size": "192MB"})
def test_damage_behind_a_full_disk(drill):
    """A pending copy spares the intact data while a full disk and a restart hide the primary's damage."""
    drill.inserts.stop()
    servers.query("a", "CREATE TABLE kept AS SELECT 7")
    # Spare WAL files keep the server running on a full disk.
    for _ in range(10):
        servers.query("a", "SELECT pg_logical_emit_message(true, 'test', ''), pg_switch_wal()")
    within(30, "old WAL files are recycled", lambda: spare_wal_files("a") >= 8, interval=0.5)
    ((oid,),) = servers.query("a", "SELECT oid FROM pg_database WHERE datname = current_database()")
    table = corrupt_a_page("a")
    cluster.tercet("db", "reinit", NAME, "b", "--detach")
    wait_for_problem("the copy from the primary has failed", 30)
    copies = drill.logged("b", "cloned from")
    # No checksum covers this file, and it keeps its size.
    catalog_map = servers.directory("a") / f"data/base/{oid}/pg_filenode.map"
    catalog_map.write_bytes(bytes(catalog_map.stat().st_size))
    wait_for_problem("on a: its data is damaged", 10)
    # Copies would succeed from here on.
    table.write_bytes(b"")
    with full_disk("a", leaving=8 << 20):
        wait_for_problem("disk is full", 15)
        throughout(10, "b is not copied", lambda: drill.logged("b", "cloned from") == copies)
    os.kill(servers.postmaster("a"), signal.SIGINT)
    throughout(15, "b is not copied after the restart", lambda: drill.logged("b", "cloned from") == copies)
    wait_for_problem(f"`tercet db promote {NAME} --node b --accept-lost-commits`", 60)
    cluster.tercet("promote", NAME, "--node", "b", "--accept-lost-commits")
    check(servers.query("b", "SELECT * FROM kept") == [(7,)], "b has its data")
    drill.inserts.start("b")


@contextmanager
def rule_towards_b(table, rule):
    """Applies an nftables rule to the packets that a sends to b."""
    rules = f"add table ip {table}; add chain ip {table} output {{ type filter hook output priority 0; }}; "
    lab.run("exec", "a", "nft", rules + f"add rule ip {table} output ip daddr {lab.address('b')} {rule}")
    yield
    lab.run("exec", "a", "nft", f"delete table ip {table}")


def slow_copies():
    return rule_towards_b("slow", f"tcp sport {PORT} limit rate over 6 mbytes/second drop")


def lose_catalog():
    """b is to be copied. a restarts without its file of pg_proc, so it takes connections and runs no query."""
    ((path,),) = servers.query("a", "SELECT pg_relation_filepath('pg_proc')")
    # The recovery would write the file's changed pages again.
    servers.query("a", "CHECKPOINT")
    postmaster = servers.postmaster("a")
    cluster.tercet("db", "reinit", NAME, "b", "--detach")
    (servers.directory("a") / "data" / path).unlink()
    os.kill(postmaster, signal.SIGQUIT)


def damage_then_cut(drill):
    with ExitStack() as cut:
        with ExitStack() as rejecting:
            with slow_copies():
                lose_catalog()
                rejecting.enter_context(rule_towards_b("rejected", f"tcp sport {PORT} reject with tcp reset"))
            wait_for_problem("on a: its data is damaged", 20)
            cut.enter_context(rule_towards_b("cut", f"tcp sport != {PORT} drop"))
        throughout(12, "b is not copied from a primary that it does not hear", lambda: not is_copied(drill))


def damage_in_slow_copy(drill):
    with slow_copies():
        lose_catalog()
        wait_for_problem("on a: its data is damaged", 20)
        throughout(20, "a copy that has begun does not replace b's data", lambda: not is_copied(drill))


def is_copied(drill):
    return drill.logged("b", "cloned from") > 0


@case()
@pytest.mark.parametrize("fault", [damage_then_cut, damage_in_slow_copy])
def test_reinit_from_damaged_primary(drill, fault):
    """The secondary's intact data stays, and the status says how to serve from it."""
    drill.inserts.stop()
    servers.query("a", "CREATE TABLE kept AS SELECT 7")
    fault(drill)
    wait_for_problem(f"`tercet db promote {NAME} --node b --accept-lost-commits`", 60)
    cluster.tercet("promote", NAME, "--node", "b", "--accept-lost-commits")
    check(servers.query("b", "SELECT * FROM kept") == [(7,)], "b has its data")
    drill.inserts.start("b")


def spare_wal_files(zone):
    servers.query(zone, "CHECKPOINT")
    ((count,),) = servers.query(
        zone, "SELECT count(*) FROM pg_ls_waldir() WHERE name > pg_walfile_name(pg_current_wal_lsn())"
    )
    return count


def corrupt_a_page(zone):
    path = servers.write_ballast(zone, 1)
    # Nothing is to write the page again.
    servers.query(zone, "VACUUM (FREEZE, ANALYZE) ballast")
    servers.query(zone, "CHECKPOINT")
    table = servers.directory(zone) / "data" / path
    with table.open("r+b") as file:
        file.seek(8192 + 4000)
        file.write(b"damage")
    return table


@case(parameters={"wal_keep_size": "0", "min_wal_size": "32MB"})
def test_cancelled_reinit(drill):
    """A reinit that fails on a corrupt page is cancelled; the old data follows again and can take over."""
    corrupt_a_page("a")
    cluster.tercet("db", "reinit", NAME, "b", "--cancel", exit_codes=(1,))
    cluster.tercet("db", "reinit", NAME, "b", "--detach")
    wait_for_problem("has failed 3 times", 60)
    wait_for_problem(f"`tercet db reinit {NAME} b --cancel`", 5)
    cluster.tercet("db", "reinit", NAME, "b", "--cancel")
    drill.check_copies()
    drill.switch_over()
    check(servers.query("b", "SELECT count(*) FROM ballast") == [(900,)], "b reads the table")


@case()
def test_unfinished_promotion(drill):
    """A promotion that cannot finish is abandoned, and the old primary resumes without losing a commit."""
    # The promotion cannot write its record there.
    obstacle = servers.directory("b") / "promotion"
    obstacle.mkdir()
    cluster.tercet("promote", NAME, "--detach")
    within(10, "b is being promoted", lambda: cluster.database()["mode"] == "promoting")
    throughout(5, "the promotion does not finish", lambda: cluster.database()["mode"] == "promoting")
    drill.inserts.wait_for_writes("a", seconds=45)
    check("was abandoned" in cluster.tercet("db", "history", NAME).stdout, "the history has the reason")
    drill.recover()
    obstacle.rmdir()
    drill.switch_over()
    drill.check_copies()
