"""The retention spares the newest backup that passed a drill."""

import pytest
import servers
from backed_up import backed_up, backup, check_restores, fails, labels, listing, note, query
from checks import check

pytestmark = pytest.mark.full


def lose_table():
    query("CREATE TABLE lost AS SELECT generate_series(1, 1000)")
    query("CHECKPOINT")
    (servers.directory("a") / "data" / query("SELECT pg_relation_filepath('lost')")[0][0]).unlink()


@backed_up(retention=2)
def test_proven_backup_is_kept(site):
    """Backups of damaged data do not displace the last good one, on either node, until another passes a drill."""
    note("one")
    backup("create")
    backup("verify")
    (good,) = labels()
    lose_table()
    backup("create", "--full")
    fails("lost", "verify")
    result = backup("create", "--full")
    check(good in labels(), "the backup that passed its drill is still there")
    check(f"{good} and its WAL are kept" in result, "the result says why")
    note("two")
    site.switch_over()
    backup("create", "--full")
    kept = [(each["label"] == good, each["passedDrill"]) for each in listing()]
    check(kept == [(True, True), (False, False), (False, False)], f"it outlives a later one ({kept})")
    check_restores("one", "two", options=("--backup", good))
    backup("verify")
    backup("create", "--full")
    check(good not in labels() and len(labels()) == 2, "it expires when a later one has passed")
    check(not list(site.repository.glob("*/archive/*/*/00000001*/*")), "and so does its WAL")
    manifests = sorted(each.name.partition(".")[0] for each in site.repository.glob("*/backup/*/backup.history/*/*"))
    check(manifests == sorted(labels()), f"no expired backup's manifest is left ({manifests})")


@backed_up(retention=1)
def test_no_backup_has_passed(site):
    """If the first drill fails, it is unknown which backup is good, and all are kept."""
    site.stop_inserts()
    backup("create")
    (first,) = labels()
    lose_table()
    backup("create")
    fails("lost", "verify")
    backup("create", "--full")
    check(first in labels(), "the first backup is still there")
