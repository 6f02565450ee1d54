"""The volumes of the last release that pinned services, and not volumes."""

import lab
import pytest
from checks import check, step
from release import LAST_WITH_PINNED_SERVICES, RELEASES, using
from released_shop import containers
from released_zones import ReleasedZones
from stopped_upgrade import start_together, stop_all
from timing import throughout
from upgrade_steps import SETTLE_SECONDS, wait_for_current_level
from volume_stacks import Stack, job, service, tercet

RELEASE = RELEASES[LAST_WITH_PINNED_SERVICES]


def steady_containers():
    return {each for each in containers("files") if "_stray." not in each}


@pytest.mark.full
@pytest.mark.lab(ReleasedZones(LAST_WITH_PINNED_SERVICES), reusable=False)
def test_volumes_are_adopted():
    """Pinned, moved and backed-up volumes keep their containers and their files, and their backups restore."""
    stack = Stack("files", "/var/backups/tercet")
    stack.backed_up = ["moved"]
    with using(RELEASE.programs):
        others = {"app": service("moved"), "report": job("pinned"), "web": service("cache", replicas=2)}
        # The readers stay where they are when their constraints go. One has never seen the data.
        for near, far in ("a", "b"), (None, None):
            readers = {"proxy": service("pinned:ro", on=near), "stray": service("pinned:ro", on=far)}
            stack.deploy(search=service("pinned", on=near), **readers, **others)
        stack.write("search", "pinned")
        stack.write("app", "moved")
        tercet("backup", "create", stack / "moved")
        saved, old = dict(stack.notes), stack.node("app")
        tercet("move", stack / "app")
        stack.wait_until_set_aside("moved", old)
        stack.write("app", "moved", text="second")
        before = steady_containers()
    check(len(before) == 5 and stack.node("stray") == "b", "the release runs five containers, and the stray reader")

    step("All managers are stopped, and the new ones start together")
    stop_all("abc")
    start_together("abc")
    wait_for_current_level()
    stack.wait_until_ready()
    stack.wait_until_marked("moved", "pinned")
    throughout(SETTLE_SECONDS, "the containers are the same", lambda: steady_containers() == before, interval=1)
    stack.check_sees("app", "moved")
    stack.wait_until_ready()
    for reader in "proxy", "stray":
        stack.check_sees(reader, "pinned")
    check(tercet("exec", stack / "app", "--", "busybox", "ls", "-A", "/moved") == "note\n", "there is no new file")
    check(stack.listed("moved")["nodes"] == [lab.other(old)], "the volume is where it was")
    check(stack.causes() == {"replicas_share_volume"}, "the only problem is that of the replicas with one volume")
    tercet("job", "run", stack / "report")

    step("The release's backup, and the copy that it has set aside")
    tercet("backup", "restore", stack / "moved", "--in-place", "--confirm", stack / "moved")
    stack.notes = saved
    stack.wait_until_ready()
    stack.check_sees("app", "moved")
    (kept,) = stack.directory("moved", old).parent.glob("_data.kept-*")
    check("it has no mark" in tercet("volume", "prune", "--yes") and kept.exists(), "a prune spares the copy")
    tercet("volume", "prune", stack / "moved", "--force", "--yes")
    check(not kept.exists(), "it is deleted on request")
