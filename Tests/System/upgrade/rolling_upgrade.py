"""The upgrade from the latest release, one node at a time, in the order of `tercet machine upgrade`."""

import cluster
import lab
import released_agency as agency
import released_shop as shop
from checks import Failure, check
from release import CURRENT, using
from sessions import NAME
from timing import within
from upgrade_steps import (
    WAITING,
    Upgrade,
    check_tolerance,
    feature_level,
    problems,
    released_guards,
    restart,
    wait_for_current_level,
)

STEPS = (
    "start",
    "create_resources",
    "create_edge",
    "create_tickets",
    "create_agency",
    "new_client_with_old_managers",
    "upgrade_worker",
    "upgrade_witness",
    "upgrade_secondary",
    "downgrade_secondary",
    "old_client_with_mixed_managers",
    "tolerance_reaches_released_guards",
    "upgrade_primary",
    "name_is_still_reserved",
    "change_tolerance",
    "logs_are_encrypted",
    "new_client_with_new_managers",
    "agency_still_works",
    "tickets_still_work",
    "resources_still_work",
    "edge_still_works",
    "old_client_with_new_managers",
    "finish",
)


class RollingUpgrade(Upgrade):
    def __init__(self, release, resources):
        super().__init__(release, resources)
        self.reserved = agency.ReservedName()
        self.builds = {}
        self.rounds = 0
        self.remaining = list(STEPS)

    def run_through(self, last):
        """Runs a step, and first those before it that have not run."""
        for _ in range(self.remaining.index(last) + 1):
            self.run(self.remaining.pop(0))

    def create_agency(self):
        """The release gets recorded builds, an awaited job, and an image name that only its record reserves."""
        self.builds = agency.create()
        self.reserved.create()

    def new_client_with_old_managers(self):
        """The current `tercet` reads the released managers, and reaches their database."""
        with using(CURRENT):
            self.check_status()
        self.check_sessions()

    def upgrade_worker(self):
        """The worker is upgraded before the managers."""
        with self.undisturbed():
            restart(shop.WORKER, CURRENT)
        self.resources.check_worker()

    def upgrade_witness(self):
        """The witness is the first manager to be upgraded."""
        with self.undisturbed():
            restart("c", CURRENT)
        self.check_level_waits_for("a and b")

    def upgrade_secondary(self):
        """The secondary's node is upgraded next."""
        with self.undisturbed():
            restart("b", CURRENT)
        self.check_level_waits_for("a")
        self.check_sessions()
        self.check_top()

    def downgrade_secondary(self):
        """Until the feature level is raised, a manager can be downgraded."""
        for programs in self.release.programs, CURRENT:
            with self.undisturbed():
                restart("b", programs)

    def old_client_with_mixed_managers(self):
        """The released `tercet` operates a cluster of both versions."""
        self.check_commands()
        # Both ways between the versions. The release starts a's Postgres again, so the next step still adopts one.
        self.check_promote("b")
        self.check_promote("a")

    def tolerance_reaches_released_guards(self):
        """The tolerance changes while the primary's node runs the release. A shorter one needs its guard's answer."""
        check(("a", "guard-database") in released_guards(), "the release's guards run there")
        with using(CURRENT), self.undisturbed():
            for tolerance in "5s", "600ms":
                cluster.tercet("cluster", "settings", f"tolerance={tolerance}", "--manager", "c")
                check_tolerance(tolerance)

    def upgrade_primary(self):
        """The primary's node is upgraded last, which raises the feature level if this version has a higher one."""
        with self.undisturbed():
            restart("a", CURRENT)
            wait_for_current_level()

    def name_is_still_reserved(self):
        """After the raise, a plain deployer still cannot push under the reserved name, but under another."""
        with using(CURRENT):
            self.reserved.check()

    def agency_still_works(self):
        """The release's builds keep their records, and its last deploy can be rolled back."""
        with using(CURRENT):
            agency.check_all(self.builds)

    def old_client_with_new_managers(self):
        """The released `tercet` operates the upgraded cluster."""
        self.check_commands()
        self.check_promote("b")

    # Parts of steps

    def check_level_waits_for(self, managers):
        check(feature_level() == self.level, f"the feature level is still {self.level}")
        if not self.release.is_below_current_level:
            check(not problems(WAITING), "the status waits for no manager, because both versions have that level")
            return
        text = f"an older version runs on {managers}:"
        within(30, f"the status says '{text}'", lambda: problems(text), interval=0.5)

    def check_commands(self):
        """Changes go to a second stack: the shop's containers have to last."""
        self.check_status()
        self.check_shop_is_unchanged()
        self.rounds += 1
        image, replicas = f"example/shop:{self.rounds}", self.rounds + 1
        policy = {"update_config": {"parallelism": 0, "monitor": "1s"}, "replicas": self.rounds}
        file = shop.write_stack("extra", {"web": {"image": image, "stop_grace_period": "1s", "deploy": policy}})
        (change,) = shop.answer("plan", "--stack", "extra", file, exit_code=2)["changes"]
        check(change["action"] == ("add" if self.rounds == 1 else "change"), f"plan says '{change['action']}'")
        check(shop.answer("deploy", "--stack", "extra", file)["result"] == "done", f"deploy brings {image}")
        scaled = shop.answer("scale", f"extra/web={replicas}")
        check(scaled["result"] == "done", f"scale to {replicas} is done")
        within(30, f"Docker runs {replicas} containers", lambda: len(shop.containers("extra")) == replicas)
        (service,) = shop.answer("ps", "extra")["services"]
        check([task["image"] for task in service["tasks"]] == [image] * replicas, "ps --json lists them")
        check(image in cluster.tercet("ps").stdout, "ps names their image")
        (record,) = [each for each in shop.history() if each["index"] == scaled["index"]]
        check(record["summary"] == f"scale extra/web to {replicas}", "log --json has the scaling")
        check(record["summary"] in cluster.tercet("log").stdout, "so has log")
        self.check_purge()

    def check_top(self):
        """Node a runs the release, and b this version."""

        def complete_top():
            top = shop.answer("top")
            if top["unreachable"]:
                raise Failure(f"some nodes do not answer: {top['unreachable']}")
            return top

        def names_release():
            if (untimed := complete_top()["untimed"]) != ["a"]:
                raise Failure(f"it names {untimed}")
            return True

        within(30, "the released top reads both versions", complete_top)
        with using(CURRENT):
            within(30, "the new top names the node that times nothing", names_release)

    def check_purge(self):
        for zone in lab.DATA_ZONES:
            within(30, f"zone {zone} caches the page", lambda zone=zone: shop.cache_result(zone) == "HIT")
        check(shop.answer("purge", f"http://{shop.HOST}/")["result"] == "done", "purge is done")
        check([shop.cache_result(zone) for zone in lab.DATA_ZONES] == ["MISS"] * 2, "both caches have lost the page")

    def check_promote(self, zone):
        check(shop.answer("promote", NAME)["result"] == "done", "promote is done")
        self.inserts.wait_for_writes(zone)
        shop.wait_until_healthy()
        check(cluster.database()["primary"] == zone, f"{zone} is the primary")
