"""The guide's "Move to a new cluster", with its steps after a break-in."""

import json
from pathlib import Path
from typing import Any

import lab
import pytest
from checks import check, step
from test_exports_by_hand import add_database
from test_recovery_from_repository import back_up, note, notes, passphrase_file
from timing import within
from volume_lab import own_lab, start_zones, tercet

pytestmark = pytest.mark.full


def directory(parent: Path, name: str) -> Path:
    (parent / name).mkdir()
    (parent / name).chmod(0o777)
    return parent / name


def files(repository: Path) -> dict[Path, tuple[int, int]]:
    """With the directories, whose times show a file that came and went, such as a lock."""
    return {path: (path.lstat().st_size, path.lstat().st_mtime_ns) for path in repository.rglob("*")}


def recovered_keys() -> dict[str, list[str]]:
    items = json.loads(tercet("cluster", "confirm", "--dry-run", "--json"))["repositories"]
    return {item["name"]: item["recoveredKeys"] for item in items}


@own_lab
def test_move_after_a_break_in(site: Any) -> None:
    """The data is the newest, the stacks are those from before the break-in, and the old repositories get nothing."""
    old, new = directory(site.repository, "old"), directory(site.repository, "new")
    add_database(site)
    site.deploy(repository=str(old))
    tercet("cluster", "backup", "enable", old, *passphrase_file(site))
    note("early")
    back_up(site)
    tercet("cluster", "backup", "create")
    label = json.loads(tercet("cluster", "backup", "ls", "--json").splitlines()[-1])["label"]
    tercet("secret", "create", "intruder", passphrase_file(site, "planted")[1])
    tercet("cluster", "backup", "create")

    step("The old cluster stops its exports and its writers, and makes the final backups")
    tercet("cluster", "backup", "disable")
    note("late")
    site.wait_until_served()
    site.keys = {"deploy": {"replicas": 0}}
    site.deploy("--resolve-image", "changed")
    site.keys = {}
    final = []
    for name in "shop", site.volume:
        tercet("backup", "create", name)
        final.append(json.loads(tercet("backup", "ls", name, "--json").splitlines()[-1])["label"])
    # The lab has one cluster at a time.
    lab.run("down")
    before = files(old)
    start_zones()

    step("The recovery")
    recover = "cluster", "recover", "--from", old, *passphrase_file(site), "--backup", label
    ages = tercet(*recover, "--dry-run")
    check(all(each in ages for each in final), f"the dry run shows the final backups {final}:\n{ages}")
    tercet(*recover)
    check(notes() == ["early", "late"], "the rows from after the export are back")
    site.check_writes()
    check("intruder" not in tercet("secret", "ls"), "the intruder's secret is not")

    step("After a break-in")
    both = ["repository", "passphrase"]
    check(recovered_keys() == {"shop": both, site.volume: both, "_cluster": both}, "all three backups are named")
    check(tercet("cluster", "confirm", "--dry-run").count(str(old)) == 3, "each with its repository")
    tercet("cluster", "backup", "disable")
    site.deploy(repository=str(new))
    check(recovered_keys() == {"shop": both[1:], site.volume: both[1:]}, "the old passphrase alone is named too")
    site.passphrase = "a passphrase that the intruder lacks"
    site.deploy()
    check(not recovered_keys() and lab.status()["rehearsal"], "nothing old is left, and no dry run has confirmed")
    check("no backup uses a repository or a key of the old cluster" in tercet("cluster", "confirm"), "it says so")
    tercet("cluster", "backup", "enable", new, *passphrase_file(site, "a new passphrase of the cluster itself"))

    step("Daily work reaches only the new repository")
    tercet("secret", "create", "changed", passphrase_file(site, "a new secret")[1])
    note("new")
    back_up(site)
    tercet("cluster", "backup", "create")
    for name in "shop", site.volume:
        tercet("backup", "verify", name)
    within(30, "the new repository has WAL", lambda: any(new.glob("shop/archive/*/*/*/*")))
    changed = sorted(str(path) for path, _ in set(files(old).items()) ^ set(before.items()))
    check(before and not changed, f"the old repositories are as the old cluster left them: {changed}")
