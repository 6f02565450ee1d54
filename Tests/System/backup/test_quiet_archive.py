"""A backed-up database with a commit now and then, and the default `archive_timeout`."""

import re
import time

import cluster
import lab
import pytest
import servers
from backed_up import (
    backed_up,
    backup,
    check_notes,
    note,
    now,
    query,
    state,
    switch_wal,
    wait_past_backups,
    wait_until_confirmed,
)
from checks import check, say
from drill import has_problem, wait_for_code, wait_for_end, wait_for_problem
from sessions import NAME, PORT
from test_copies import STAGING, copy, deploy
from test_histories import power_cycle
from test_idle_archive import IN_PLACE, fall_idle, is_restorable
from timing import within

pytestmark = pytest.mark.full

MONTH_SECONDS = 30 * 86_400
# Ethernet, IP and TCP with timestamps, and a tunnel such as WireGuard around them.
HEADER_BYTES = 66 + 60
# The payload of a full packet in that tunnel. The lab's packets may be larger.
PAYLOAD_BYTES = 1_368


def connection_bytes():
    """By client port, the bytes of each of the secondary's connections so far, in both directions and with headers."""
    primary, result = cluster.database()["primary"], {}
    for (port,) in query("SELECT client_port FROM pg_stat_replication"):
        text = lab.run("exec", primary, "ss", "--tcp", "--info", "--numeric", f"sport = :{PORT} and dport = :{port}")
        counts = {name: int(value) for name, value in re.findall(r"\b((?:bytes|segs)_\w+):(\d+)", text)}
        packets = max(counts["segs_out"], counts["bytes_sent"] // PAYLOAD_BYTES) + counts["segs_in"]
        result[port] = counts["bytes_sent"] + counts["bytes_received"] + packets * HEADER_BYTES
    return result


def bytes_since(before):
    after = connection_bytes()
    check(after.keys() == before.keys(), "the secondary has kept its connections")
    say(f"their bytes are {sorted(after[port] - before[port] for port in after)}")
    return sum(after.values()) - sum(before.values())


def open_segment():
    return query("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")[0][0]


def is_archived(site, segment):
    return any(site.repository.glob(f"*/archive/*/*/*/{segment}-*"))


def close_segment():
    """Returns when the repository and the secondary have the whole segment."""
    wait_until_confirmed(switch_wal())
    caught_up = "SELECT flush_lsn >= pg_current_wal_lsn() FROM pg_stat_replication WHERE state = 'streaming'"
    within(30, "the secondary has all WAL", lambda: query(caught_up) == [(True,)])


def archived_note(text):
    """Returns a restorable time after the note's commit."""
    note(text)
    moment = now()
    # The promise is a minute. The rest is for a loaded machine.
    within(90, f"the repository has the note '{text}'", lambda: is_restorable(moment), interval=2)
    return moment


def vacuum_catalogs():
    """Autovacuum would do this once in a new server's first minutes, and that would be scaled to a month."""
    for (database,) in query("SELECT datname FROM pg_database WHERE datallowconn"):
        with servers.as_superuser(cluster.database()["primary"], database) as session:
            session.query("ANALYZE")
            session.query("VACUUM")


@backed_up()
def test_monthly_traffic(site):
    """Measures two minutes with a commit each and one closed segment, and scales them to a month."""
    fall_idle(site)
    vacuum_catalogs()
    # The measured segment must be nearly empty.
    close_segment()
    note("two")
    before = connection_bytes()
    close_segment()
    segment_bytes = bytes_since(before)
    ((timeout,),) = query("SELECT setting::int FROM pg_settings WHERE name = 'archive_timeout'")
    before, began, segment = connection_bytes(), time.monotonic(), open_segment()
    for minute in 1, 2:
        archived_note(f"minute-{minute}")
        query("CHECKPOINT")
        time.sleep(max(0, began + 60 * minute - time.monotonic()))
    rate = bytes_since(before) / (time.monotonic() - began)
    if open_segment() == segment:
        rate += segment_bytes / timeout
    gigabytes = rate * MONTH_SECONDS / 1e9
    say(f"a closed segment costs {segment_bytes / 1e6:.1f} MB, and archive_timeout is {timeout} s")
    check(gigabytes < 50, f"30 days cost {gigabytes:.1f} GB between the zones, which is under 50")


@backed_up()
def test_open_segment(site):
    """The commits of a segment that was never closed are restored from the repository alone, also on a new timeline."""
    deploy(STAGING, 5500)
    fall_idle(site)
    cluster.tercet("promote", NAME)
    within(60, "b is the primary", lambda: cluster.database()["primary"] == "b", interval=0.2)
    # The backup that follows a promotion closes the segment.
    within(120, "b has made a backup", lambda: state()["lastGoodBackup"]["node"] == "b", interval=1)
    wait_past_backups()
    # A failed copy names the time of this segment's last commit.
    close_segment()
    segment = open_segment()
    note("two")
    between = now()
    after = archived_note("three")
    check(open_segment() == segment, "the segment with the last notes is still open")

    def check_copy(*notes, options=()):
        copy("--repository", str(site.repository), *options)
        check_notes(STAGING, "zero", *notes)

    check_copy("one", "two", "three")
    check_copy("one", "two", options=("--to", between))
    check_copy("one", "two", "three", options=("--to", after))
    (file,) = site.repository.glob("*/archive/*/*/tercet.open")
    # The primary would replace the file.
    file.parent.chmod(0o500)

    def refusal(words, *options):
        text = copy("--repository", str(site.repository), *options, exit_code=1)
        check(words in text, f"the copy fails and says '{words}'")
        return text

    file.unlink()
    refusal("tercet.open is missing")
    file.write_bytes(b"damaged")
    refusal("tercet.open is damaged", "--to", after)
    (remedy,) = set(re.findall(r"restores with `--to '?([^'`]+)", refusal("tercet.open is damaged")))
    check_notes(STAGING, "zero", "one", "two", "three")
    check_copy("one", options=("--to", remedy))
    wait_for_code("backup_archive_failed", 90)
    file.parent.chmod(0o700)
    wait_for_end("backup_archive_failed", 60)
    check_copy("one", "two", "three")


@backed_up(passphrase="quiet")
def test_all_servers_lost(site):
    """A large write closes its segment within the minute. A small one is restored from an encrypted repository."""
    fall_idle(site)
    close_segment()
    segment = open_segment()
    query("SELECT pg_logical_emit_message(true, 'test', repeat('x', 5000000))")
    within(90, "a segment with 5 MB is archived", lambda: is_archived(site, segment), interval=1)
    lab.crash("b")
    within(30, "a goes on alone", lambda: cluster.database()["mode"] == "solo", interval=0.2)
    archived_note("two")
    check(not is_archived(site, open_segment()), "the segment with the last note is still open")
    lab.crash("a")
    lab.run("start", "b")
    within(30, "a counts as lost", lambda: has_problem("node a in zone a is lost"), interval=0.2)
    within(30, "b is back", lambda: not has_problem("node b in zone b is lost"), interval=0.2)
    backup(*IN_PLACE, "--on", "b")
    check_notes(NAME, "zero", "one", "two")


@backed_up()
def test_reverted_within_a_segment(site):
    """All machines return to a snapshot of the same segment. Their commits do not replace those in the repository."""
    fall_idle(site)
    power_cycle(lab.snapshot)
    archived_note("two")
    power_cycle(lambda zone: lab.revert(zone, "machine"))
    note("other")
    wait_for_problem("WAL that the present data did not write", 90)
    backup(*IN_PLACE)
    check_notes(NAME, "zero", "one", "two")
