"""The upgrade in the order of deploy/docs/upgrading.md. Each step builds on the one before."""

import os
import signal
import ssl
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import cluster
import lab
import released_edge as edge
import released_shop as shop
import servers
from certificates import check_own_certificate
from checks import check, step
from release import CURRENT, current_feature_level, using
from released_exports import Exports
from released_resources import Resources
from released_store import Store, query
from released_tickets import Tickets
from sessions import NAME, PASSWORD, PORT, as_owner
from shop_visitors import no_failed_request, pooled_session
from timing import within

# A manager that has just started needs some reconcile passes before it would restart anything.
SETTLE_SECONDS = 5
RAISED = "all managers understand feature level "
WAITING = "stays at feature level"
SHARED_KEY = "`tercet db certificate"
ORDERED = "ordered"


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


def restart(zone, programs):
    lab.run("stop", zone)
    with using(programs):
        lab.run("start", zone)
    running = Path(os.readlink(f"/proc/{servers.manager(zone)}/exe"))
    check(running == (programs / "tercetd").resolve(), f"zone {zone} runs {running}")


def ordered_stack():
    """Returns the file of a single replica whose `order: stop-first` is written, although that is the default."""
    policy = {"update_config": {"order": "stop-first", "monitor": "1s"}}
    return shop.write_stack(ORDERED, {"web": {"image": "example/shop:1", "stop_grace_period": "1s", "deploy": policy}})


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


def served_certificate(zone):
    command = f"openssl s_client -starttls postgres -connect {lab.address(zone)}:{PORT} 2>/dev/null | openssl x509"
    return ssl.PEM_cert_to_DER_cert(lab.run("exec", "c", "timeout", "10", "sh", "-c", command))


class Upgrade:
    """Commands use the released `tercet` unless a step says otherwise."""

    def __init__(self, release, inserts, only=None):
        """`only`: the names of the steps to run, if not all."""
        self.release = release
        self.level = release.feature_level
        self.inserts = inserts
        self.resources = Resources()
        self.store = Store()
        self.tickets = Tickets()
        self.exports = Exports()
        self.rounds = 0
        self.shop_containers = set()
        self.ordered_containers = set()
        self.remaining = list(only or self.steps(release))

    @staticmethod
    def steps(release):
        """The names of the methods, in order."""
        applies = {
            "start": True,
            "create_resources": release.has_level_7,
            "create_edge": release.has_level_8,
            "create_store": release.has_level_9,
            "create_tickets": release.has_level_11,
            "create_exports": release.has_level_11,
            "create_written_order": release.has_level_11,
            "new_client_with_old_managers": True,
            "upgrade_worker": release.has_level_7,
            "upgrade_witness": True,
            "upgrade_secondary": True,
            "downgrade_secondary": True,
            "old_client_with_mixed_managers": True,
            "tolerance_is_refused": not release.has_level_11,
            "tolerance_reaches_released_guards": release.has_level_11,
            "upgrade_primary": True,
            "change_tolerance": True,
            "logs_are_encrypted": True,
            "new_client_with_new_managers": True,
            "written_order_replaces_nothing": release.has_level_11,
            "issue_certificates": not release.has_level_7,
            "exports_still_work": release.has_level_11,
            "tickets_still_work": release.has_level_11,
            "store_still_works": release.has_level_9,
            "resources_still_work": release.has_level_7,
            "edge_still_works": release.has_level_8,
            "old_client_with_new_managers": True,
            "finish": True,
        }
        return [name for name, is_included in applies.items() if is_included]

    def run_through(self, last):
        """Runs a step, and first those before it that have not run."""
        for _ in range(self.remaining.index(last) + 1):
            method = getattr(self, self.remaining.pop(0))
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

    def create_store(self):
        """The release gets a volume with a backup and a move, update commands, a template and an internal network."""
        self.store.create()

    def create_tickets(self):
        """The release gets a route with a password and a canonical host, a port on one address, and a second login."""
        self.tickets.create()

    def create_exports(self):
        """The release gets cluster settings, backs itself up, and seals an export with a passphrase."""
        self.exports.create()

    def create_written_order(self):
        """The release gets a service with a written `order: stop-first`, which it does not tell from the default."""
        cluster.tercet("deploy", "--stack", ORDERED, ordered_stack())
        self.ordered_containers = shop.containers(ORDERED)
        check(len(self.ordered_containers) == 1, "it has one container")

    def new_client_with_old_managers(self):
        """The current `tercet` reads the released managers, and reaches their database."""
        with using(CURRENT):
            self.check_status()
        self.check_sessions(relayed="")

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
        self.check_sessions(relayed="b")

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

    def tolerance_is_refused(self):
        """The tolerance cannot change while the primary's node runs the release."""
        check(not self.release.has_level_7 or ("a", "guard-database") in released_guards(), "its guards run there")
        with using(CURRENT):
            message = cluster.tercet("cluster", "settings", "tolerance=5s", "--manager", "c", exit_codes=(1,)).stderr
            check("once all managers run" in message, f"the change is refused: {message.strip()}")
            check_tolerance("600ms")

    def tolerance_reaches_released_guards(self):
        """The tolerance changes while the primary's node runs the release. A shorter one needs its guard's answer."""
        check(("a", "guard-database") in released_guards(), "the release's guards run there")
        with using(CURRENT), self.undisturbed():
            for tolerance in "5s", "600ms":
                cluster.tercet("cluster", "settings", f"tolerance={tolerance}", "--manager", "c")
                check_tolerance(tolerance)

    def upgrade_primary(self):
        """The primary's node is upgraded last, which raises the feature level if this version has a higher one."""
        level = current_feature_level()
        with self.undisturbed(enters_tunnel=not self.release.has_level_10):
            restart("a", CURRENT)
            within(30, f"the feature level reaches {level}", lambda: feature_level() >= level, interval=0.5)
        check_same(level, feature_level(), "it is the level of the current programs")
        check(not problems(WAITING), "the status waits for no manager")
        self.check_sessions(relayed="ab")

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
        """The current `tercet` finds nothing to change in the released stack file, and no pending restart."""
        with using(CURRENT), self.undisturbed():
            self.check_status()
            self.check_shop_is_unchanged()
            (database,) = [each for each in shop.answer("db", "status")["databases"] if each["name"] == NAME]
            pending = [name for server in database["servers"] for name in server.get("pendingRestart", [])]
            check(not pending, f"no parameter needs a restart (found: {pending or 'none'})")
            check("parameterChange" not in database, "no parameter is rejected")

    def written_order_replaces_nothing(self):
        """The next deploy of the unchanged file records its `order: stop-first`, and replaces no container."""
        with using(CURRENT):
            with self.undisturbed():
                cluster.tercet("deploy", "--stack", ORDERED, ordered_stack())
            check_same(self.ordered_containers, shop.containers(ORDERED), "the release's container still runs")
            changes = shop.answer("plan", "--stack", ORDERED, ordered_stack())["changes"]
            check(all(each["action"] == "keep" for each in changes), "plan then finds no change")
            cluster.tercet("remove", ORDERED, "--yes")
        within(30, "the stack is removed", lambda: not shop.containers(ORDERED), interval=0.5)

    def issue_certificates(self):
        """`tercet db certificate` gives each Postgres its own certificate."""
        with using(CURRENT):
            within(10, "the status warns of the shared key", lambda: problems(SHARED_KEY), interval=0.5)
            for zone in "ba":
                self.issue_certificate(zone)
            check_own_certificate()
            remaining = shop.answer("status")["problems"]
            check(not remaining, f"the status lists no problem (found: {remaining or 'none'})")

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

    def old_client_with_new_managers(self):
        """The released `tercet` operates the upgraded cluster."""
        self.check_commands()
        self.check_promote("b")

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
    def undisturbed(self, enters_tunnel=False):
        """`enters_tunnel`: the step moves an encrypted cluster's database connections into the tunnel."""
        containers, postmasters, began = shop.containers(), servers.postmasters(), time.monotonic()
        with ExitStack() as clients:
            if self.release.has_level_9:
                clients.enter_context(no_failed_request())
                clients.enter_context(pooled_session("b", is_kept=not enters_tunnel))
            yield
            shop.wait_until_healthy()
            time.sleep(SETTLE_SECONDS)
        self.check_encryption()
        check_same(containers, shop.containers(), "no container was restarted")
        check_same(postmasters, servers.postmasters(), "no Postgres was restarted")
        check(cluster.database()["primary"] == "a", "a is still the primary")
        errors = self.inserts.errors("a", began)
        check(not errors, f"no session with a has ended (errors: {errors[:1] or 'none'})")
        self.inserts.wait_for_writes("a")

    def check_encryption(self):
        """A cluster keeps its setting."""
        if self.release.has_level_7:
            is_on, network = self.release.has_level_9, shop.answer("network", "ls")
            found = {network.get("encryption") == "on", *(bool(each.get("encrypted")) for each in network["nodes"])}
            check(found == {is_on}, f"the network is {'' if is_on else 'not '}encrypted")

    def check_sessions(self, relayed):
        """The current client connects through a node's API, or to its database port if it is older than level 10."""
        with using(CURRENT):
            for zone, *options in ("a",), ("b", "--replica"):
                source = query(NAME, "SELECT inet_client_addr()", *options)
                is_relayed = self.release.has_level_10 or zone in relayed
                check((source == "127.0.0.1") == is_relayed, f"db psql reaches {zone} from {source}")
            dump = cluster.tercet("db", "dump", NAME, "-", "--format", "plain").stdout
            check("database dump complete" in dump, "db dump works")

    def issue_certificate(self, zone):
        directory = lab.DIRECTORY / "cluster"
        configuration = str(directory / zone / "tercetd.yaml")
        with self.undisturbed():
            options = ["--authority", str(directory / "authority"), "--output", str(directory / zone)]
            issued = Path(shop.answer("db", "certificate", zone, *options)["certificate"]).read_text()
            report = lab.run("exec", zone, "sh", "-c", 'tercetd --check --configuration "$0" 2>&1', configuration)
            check(SHARED_KEY not in report, f"tercetd --check accepts it: {report.strip()}")
            restart(zone, CURRENT)
            expected = ssl.PEM_cert_to_DER_cert(issued.strip())
            within(30, f"Postgres in {zone} serves it", lambda: served_certificate(zone) == expected, interval=0.5)
            # A connection that stays open proves nothing about the new certificate.
            receiver = servers.auxiliary("b", "walreceiver")
            servers.send(signal.SIGTERM, receiver)
            within(30, "replication connects anew", lambda: servers.auxiliary("b", "walreceiver") != receiver)
            self.inserts.wait_for_writes("a")

    def check_level_waits_for(self, managers):
        check(feature_level() == self.level, f"the feature level is still {self.level}")
        if not self.release.is_below_current_level:
            check(not problems(WAITING), "the status waits for no manager, because both versions have that level")
            return
        text = f"an older version runs on {managers}:"
        within(30, f"the status says '{text}'", lambda: problems(text), interval=0.5)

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
