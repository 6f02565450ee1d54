"""The volumes that the latest release has let replicas split, and its tasks' anonymous volumes."""

import lab
import pytest
from checks import check, step
from release import LATEST, RELEASES, using
from released_zones import ReleasedZones
from stopped_upgrade import start_together, stop_all
from timing import throughout, within
from upgrade_steps import SETTLE_SECONDS, wait_for_current_level
from volume_stacks import Stack, service, tercet

RELEASE = RELEASES[LATEST]


def upgrade():
    stop_all("abc")
    start_together("abc")
    wait_for_current_level()


@pytest.mark.full
@pytest.mark.lab(ReleasedZones(LATEST), reusable=False)
def test_split_replicas_go_on():
    """They keep their containers and both copies, roll back and fail over, and a constraint ends their problem."""
    stack = Stack("files")
    web = service("uploads", replicas=2)
    with using(RELEASE.programs):
        stack.deploy(web=web)
        stack.deploy(web=web | {"environment": {"VERSION": "2"}})
    for zone in lab.DATA_ZONES:
        (stack.directory("uploads", zone) / "note").write_text(f"written on {zone}")
    before = stack.containers()

    step("The upgrade")
    upgrade()
    within(30, "the split is a problem", lambda: stack.causes() == {"replicas_share_volume"})
    throughout(SETTLE_SECONDS, "the containers are the same", lambda: stack.containers() == before, interval=1)
    check("would see different files" in stack.deploy(web=web, exit_code=1), "the unchanged file is refused")

    step("A rollback and a failover")
    tercet("rollback", stack / "web")
    check(all(stack.containers(zones=zone) for zone in lab.DATA_ZONES), "each node still has a replica")
    lab.cut("a")
    within(60, "both replicas run on b", lambda: len(stack.containers(zones="b")) == 2)
    lab.run("heal")

    step("The file chooses node b")
    stack.deploy(web=service("uploads", replicas=2, on="b"))
    within(30, "the problem has ended", lambda: not stack.causes())
    notes = [(stack.directory("uploads", zone) / "note").read_text() for zone in lab.DATA_ZONES]
    check(notes == ["written on a", "written on b"], "both copies are still there")


@pytest.mark.full
@pytest.mark.lab(ReleasedZones(LATEST), reusable=False)
def test_anonymous_volume_outlasts_its_task():
    """The release has made the container, and this version replaces it."""
    stack = Stack("files")
    app = service() | {"volumes": ["/data"]}
    with using(RELEASE.programs):
        stack.deploy(app=app)
        stack.write("app", "data")
    before = stack.containers()
    upgrade()
    check(stack.containers() == before, "the container is the same")
    stack.deploy(app=app | {"environment": {"VERSION": "2"}})
    check(stack.containers() != before, "an update has replaced it")
    stack.check_sees("app", "data")
