"""The steps that the rolling and the stopped upgrade share. Each step builds on those before it."""

import os
import time
from contextlib import contextmanager
from pathlib import Path

import cluster
import lab
import released_edge as edge
import released_shop as shop
import servers
from checks import Failure, check, step
from inserts import Inserts
from release import CURRENT, current_feature_level, has_programs, using
from released_exports import Exports
from released_resources import Resources
from released_store import Store, query
from released_tickets import Tickets
from sessions import NAME, PASSWORD, as_owner
from shop_visitors import no_failed_request, pooled_session
from timing import within

# A manager that has just started needs some reconcile passes before it would restart anything.
SETTLE_SECONDS = 5
RAISED = "all managers understand feature level "
WAITING = "stays at feature level"


def feature_level():
    raised = [each["summary"].removeprefix(RAISED) for each in shop.history() if each["summary"].startswith(RAISED)]
    return max(map(int, raised), default=1)


def problems(text):
    return [each for each in shop.answer("status")["problems"] if text in each]


def check_same(before, after, claim):
    check(before == after, claim if before == after else f"{claim} (before: {before}; now: {after})")


def zones_with_plain_password():
    def has_it(zone):
        files = filter(Path.is_file, (lab.DIRECTORY / zone / "tercet").rglob("*"))
        return any(PASSWORD.encode() in file.read_bytes() for file in files)

    return [zone for zone in "abc" if has_it(zone)]


def check_runs(zone, programs):
    running = Path(os.readlink(f"/proc/{servers.manager(zone)}/exe"))
    check(running == (programs / "tercetd").resolve(), f"zone {zone} runs {running}")


def restart(zone, programs):
    lab.run("stop", zone)
    with using(programs):
        lab.run("start", zone)
    check_runs(zone, programs)


def wait_for_current_level():
    level = current_feature_level()
    within(30, f"the feature level reaches {level}", lambda: feature_level() == level, interval=0.5)
    within(10, "the status waits for no manager", lambda: not problems(WAITING), interval=0.5)


def released_guards():
    """The zone and the command of each guard that does not run the current program."""
    return [
        (zone, command)
        for zone in ("c", *shop.docker_nodes())
        for command in ("guard-database", "guard-ingress")
        for guard in servers.processes(zone, "--full", command)
        if not os.path.samefile(f"/proc/{guard}/exe", CURRENT / "tercetd")
    ]


def check_tolerance(tolerance):
    settings = shop.answer("cluster", "settings", "--manager", "c")
    check(settings["tolerance"] == settings["toleranceInForce"] == tolerance, f"{tolerance} is in force ({settings})")


class Upgrade:
    """Commands use the released `tercet` unless a step says otherwise."""

    def __init__(self, release, resources):
        """`resources` is the lab's ExitStack."""
        if not has_programs(CURRENT):
            raise Failure(f"{CURRENT} lacks tercet or tercetd; run deploy/build, or set TERCET_BIN")
        release.provide()
        resources.enter_context(using(release.programs))
        self.release = release
        self.level = release.feature_level
        self.inserts = resources.enter_context(Inserts())
        self.resources = Resources()
        self.store = Store()
        self.tickets = Tickets()
        self.exports = Exports()
        self.has_ingress = False
        self.shop_containers = set()

    def run(self, *names):
        for name in names:
            method = getattr(self, name)
            step(method.__doc__)
            method()

    def start(self):
        """The release runs its shop example."""
        shop.start(self.release)
        if cluster.database()["primary"] != "a":
            cluster.tercet("promote", NAME)
            shop.wait_until_healthy()
        check(feature_level() == self.level, f"the feature level is {self.level}")
        self.shop_containers = shop.containers(shop.STACK)
        check(len(self.shop_containers) == 2, "the shop has two containers")
        plain = [] if self.release.has_level_7 else list("abc")
        check_same(plain, zones_with_plain_password(), f"the password is unencrypted in {len(plain)} logs")
        self.check_encryption()
        self.inserts.start("a")

    def create_resources(self):
        """The release gets secrets, a job, operators, a token, a backup and an export."""
        self.resources.create()

    def create_edge(self):
        """The release gets an ingress, a certificate, a job on events, and objects that Docker's client makes."""
        edge.deploy(self.release)
        edge.create_with_docker()
        self.has_ingress = True

    def create_store(self):
        """The release gets a volume with a backup and a move, update commands, a template and an internal network."""
        self.store.create()

    def create_tickets(self):
        """The release gets a route with a password and a canonical host, a port on one address, and a second login."""
        self.tickets.create()

    def create_exports(self):
        """The release gets cluster settings, backs itself up, and seals an export with a passphrase."""
        self.exports.create()

    def change_tolerance(self):
        """The cluster has kept 600 ms. A longer tolerance finds only new guards, which then outlast a cut."""
        with using(CURRENT):
            check_tolerance("600ms")
            check_same([], released_guards(), "the release's guards have been replaced")
            with self.undisturbed():
                cluster.tercet("cluster", "settings", "tolerance=5s")
                check_tolerance("5s")
            # A guard that still used 600 ms would fence the primary during this cut.
            with as_owner("a", seconds=10) as session:
                lab.run("cut", "a", "--for", "3.5")
                shop.wait_until_healthy()
                check(session.value("SELECT NOT pg_is_in_recovery()"), "the primary has kept its session")
            cluster.tercet("cluster", "settings", "tolerance=600ms")

    def logs_are_encrypted(self):
        """No data directory holds the database password, and the encrypted log opens again."""
        within(30, "no data directory holds the password", lambda: not zones_with_plain_password(), interval=0.5)
        with self.undisturbed():
            restart("b", CURRENT)

    def new_client_with_new_managers(self):
        """The current `tercet` reaches the database, and finds no change in the stack file and no pending restart."""
        with using(CURRENT), self.undisturbed():
            self.check_status()
            self.check_shop_is_unchanged()
            self.check_sessions()
            (database,) = [each for each in shop.answer("db", "status")["databases"] if each["name"] == NAME]
            pending = [name for server in database["servers"] for name in server.get("pendingRestart", [])]
            check(not pending, f"no parameter needs a restart (found: {pending or 'none'})")
            check("parameterChange" not in database, "no parameter is rejected")

    def exports_still_work(self):
        """The release's settings are kept, its exports open, and the cluster goes on in the release's repository."""
        with using(CURRENT):
            self.exports.check()

    def tickets_still_work(self):
        """The release's protected route, its port on one address and its second login work as before."""
        with using(CURRENT):
            self.tickets.check()

    def store_still_works(self):
        """The release's volume repository and annotated backups restore, and its other resources of level 9 work."""
        with using(CURRENT):
            self.store.check()

    def resources_still_work(self):
        """The release's secrets, job, operators, token, backup and export work with the current programs."""
        with using(CURRENT):
            self.resources.check()

    def edge_still_works(self):
        """The release's ingress, certificate, job on events and Docker objects work with the current programs."""
        with using(CURRENT):
            edge.check_all()

    def finish(self):
        """No acknowledged row is lost, and the shop still has its first containers."""
        self.inserts.wait_for_writes()
        self.inserts.stop()
        self.inserts.check_one_primary()
        for zone in lab.DATA_ZONES:
            self.inserts.check_none_lost(zone)
        check_same(self.shop_containers, shop.containers(shop.STACK), "no container of the shop was ever restarted")

    # Parts of steps

    @contextmanager
    def no_failure(self):
        """For the writers, the visitors and a task's session."""
        began = time.monotonic()
        # A late node's guard of feature level 8 gives up the ingress address, and the command warns of that.
        with no_failed_request(self.has_ingress and self.release.has_level_9), pooled_session("b"):
            yield
        errors = self.inserts.errors("a", began)
        check(not errors, f"no session with a has ended (errors: {errors[:1] or 'none'})")

    @contextmanager
    def undisturbed(self):
        containers, postmasters = shop.containers(), servers.postmasters()
        with self.no_failure():
            yield
            shop.wait_until_healthy()
            time.sleep(SETTLE_SECONDS)
        self.check_unchanged(containers, shop.containers(), postmasters)

    def check_unchanged(self, containers_before, containers, postmasters):
        self.check_encryption()
        check_same(containers_before, containers, "no container was restarted")
        check_same(postmasters, servers.postmasters(), "no Postgres was restarted")
        check(cluster.database()["primary"] == "a", "a is still the primary")
        self.inserts.wait_for_writes("a")

    def check_encryption(self):
        """A cluster keeps its setting."""
        if self.release.has_level_7:
            is_on, network = self.release.has_level_9, shop.answer("network", "ls")
            found = {network.get("encryption") == "on", *(bool(each.get("encrypted")) for each in network["nodes"])}
            check(found == {is_on}, f"the network is {'' if is_on else 'not '}encrypted")

    def check_sessions(self):
        """The current client connects through the nodes' API."""
        with using(CURRENT):
            for zone, *options in ("a",), ("b", "--replica"):
                source = query(NAME, "SELECT inet_client_addr()", *options)
                check(source == "127.0.0.1", f"db psql reaches {zone} from {source}")
            dump = cluster.tercet("db", "dump", NAME, "-", "--format", "plain").stdout
            check("database dump complete" in dump, "db dump works")

    def check_status(self):
        def is_answered_by(manager):
            status = shop.answer("status", "--manager", manager)
            found = (len(status["nodes"]), status["databases"][0]["name"], shop.STACK in status["stacks"])
            assert found == (len(shop.docker_nodes()) + 1, NAME, True)
            return status["answeredBy"] == manager

        # The command asks the next manager if this one is slow.
        for manager in "abc":
            within(30, f"status --json from {manager}", lambda manager=manager: is_answered_by(manager))
        check(f"{shop.STACK}/web" in cluster.tercet("status").stdout, "status names the service")

    def check_shop_is_unchanged(self):
        changes = shop.answer("plan", "--stack", shop.STACK, shop.FILE)["changes"]
        check(all(each["action"] == "keep" for each in changes), "plan finds no change in the shop")
        outcome = shop.answer("deploy", "--stack", shop.STACK, shop.FILE).get("outcome")
        check(outcome == "unchanged", f"deploying the shop again changes nothing (outcome: {outcome})")
