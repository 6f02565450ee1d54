"""The upgrade from a release below the minimum feature level: all daemons stop, and the new ones start together."""

import os
import signal
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from pathlib import Path

import cluster
import lab
import lab_machines
import released_shop as shop
import released_store as store
import servers
from certificates import check_own_certificate
from checks import check
from release import CURRENT, MINIMUM_LEVEL, using
from sessions import NAME, PORT
from timing import within
from upgrade_steps import (
    SETTLE_SECONDS,
    Upgrade,
    check_runs,
    check_same,
    feature_level,
    problems,
    restart,
    wait_for_current_level,
)

# After the raise. It is longer than the lab's nodes may be silent (released_shop.TIMINGS), and the leader waits 30 s.
LATE_SECONDS = 17
ALL_AT_ONCE = "--all-at-once"
SHARED_KEY = "`tercet db certificate"
ORDERED = "ordered"


def nodes():
    return [*shop.docker_nodes(), "c"]


def stop_all(zones, paused=()):
    """`paused`: the ids of stopped processes. Those that outlive the daemons then go on."""
    daemons = [servers.manager(zone) for zone in zones]
    servers.send(signal.SIGTERM, *daemons)
    within(60, "all daemons have ended", lambda: not any(os.path.exists(f"/proc/{each}/exe") for each in daemons))
    servers.send(signal.SIGCONT, *paused)


def start_together(zones):
    with using(CURRENT), ThreadPoolExecutor() as pool:
        list(pool.map(lambda zone: lab.run("manager", zone, "start"), zones))
    for zone in zones:
        check_runs(zone, CURRENT)


def wait_for_minimum_level():
    with using(CURRENT):
        within(30, f"the feature level reaches {MINIMUM_LEVEL}", lambda: feature_level() == MINIMUM_LEVEL, interval=0.5)


def summaries(after):
    return [each["summary"] for each in shop.history() if each["index"] > after]


def leader(manager):
    return shop.answer("status", "--manager", manager).get("leader", {}).get("name")


def pause_program(pattern):
    """Stops a program of a data node as soon as it runs. Returns the ids of its processes."""
    found = []

    def has_begun():
        found.extend(each for zone in lab.DATA_ZONES for each in servers.processes(zone, "--full", pattern))
        servers.send(signal.SIGSTOP, *found)
        return found

    within(60, f"'{pattern}' is paused", has_begun, interval=0.01)
    return found


def large_file():
    return lab.DIRECTORY / store.holder() / f"docker/data/volumes/{store.STACK}_data/_data/large"


def ordered_stack():
    """Returns the file of a single replica whose `order: stop-first` is written, although that is the default."""
    policy = {"update_config": {"order": "stop-first", "monitor": "1s"}}
    return shop.write_stack(ORDERED, {"web": {"image": "example/shop:1", "stop_grace_period": "1s", "deploy": policy}})


def served_certificate(zone):
    command = f"openssl s_client -starttls postgres -connect {lab.address(zone)}:{PORT} 2>/dev/null | openssl x509"
    return ssl.PEM_cert_to_DER_cert(lab.run("exec", "c", "timeout", "10", "sh", "-c", command))


class StoppedUpgrade(Upgrade):
    def __init__(self, release, resources):
        super().__init__(release, resources)
        self.ordered_containers = set()
        # The service whose container a move replaces.
        self.moving = None

    def create_written_order(self):
        """The release gets a service with a written `order: stop-first`, which it does not tell from the default."""
        cluster.tercet("deploy", "--stack", ORDERED, ordered_stack())
        self.ordered_containers = shop.containers(ORDERED)
        check(len(self.ordered_containers) == 1, "it has one container")

    def new_client_is_refused(self):
        """The current `tercet` changes nothing in the release's cluster, and says how to upgrade it."""
        index = shop.answer("status")["appliedIndex"]
        with using(CURRENT):
            message = cluster.tercet("scale", f"{shop.STACK}/web=3", exit_codes=(1,)).stderr
            is_clear = f"feature level {self.level}" in message and ALL_AT_ONCE in message
            check(is_clear, f"a change is refused: {message.strip()}")
            message = lab_machines.upgrade(self.release, exit_code=1)
            check(ALL_AT_ONCE in message, f"so is an upgrade of one node at a time: {message.strip()}")
            check(lab_machines.scripts() <= {"identify", "survey"}, "nothing was installed")
        check(not [each for each in summaries(index) if "scale" in each], "the history has no scaling")

    def one_new_manager_stands_back(self):
        """The witness alone is upgraded, and wins an election. It decides nothing, and hands its leadership over."""
        with self.undisturbed():
            restart("c", CURRENT)
            index = shop.answer("status", "--manager", "a")["appliedIndex"]
            # Of b and c, only c then has the whole log, so only c can be elected.
            lab.run("stop", "b")
            cluster.tercet("node", "label", "a", "seen=a-and-c", "--manager", "a")
            lab.run("stop", "a")
            lab.run("start", "b")
            within(30, "b has got the leadership", lambda: leader("b") == "b", interval=0.2)
            lab.run("start", "a")
            file = shop.write_stack("meanwhile", {"web": {"image": "example/shop:1", "stop_grace_period": "1s"}})
            cluster.tercet("deploy", "--stack", "meanwhile", file, "--manager", "b")
            check(len(shop.containers("meanwhile")) == 1, "the released managers deploy a stack")
            cluster.tercet("remove", "meanwhile", "--yes", "--manager", "b")
            records = shop.lines("log", "--limit", "2000", "--manager", "b")
            own = [each for each in records if each["index"] > index and each["origin"].endswith("/c")]
            check(not own, f"c has proposed nothing {own or ''}")
            restart("c", self.release.programs)
        check(feature_level() == self.level, f"the feature level is still {self.level}")

    def upgrade_with_late_nodes(self):
        """All daemons restart, during a backup and a volume's move if the release has those. The primary's is late."""
        late = [each for each in nodes() if each in ("a", shop.WORKER)]
        has_volume = self.store.backups is not None
        with self.keeping_everything(), self.operations_under_way() if has_volume else nullcontext(()) as paused:
            stop_all(nodes(), paused)
            start_together([each for each in nodes() if each not in late])
            wait_for_minimum_level()
            time.sleep(LATE_SECONDS)
            start_together(late)

    def upgrade_without_witness(self):
        """The witness stays down. The other two managers raise the level to the minimum, and work. It joins later."""
        with self.keeping_everything(absent="c"):
            stop_all(nodes())
            start_together(shop.docker_nodes())
            wait_for_minimum_level()
            with using(CURRENT):
                cluster.tercet("deploy", "--stack", ORDERED, ordered_stack())
                check(len(shop.containers(ORDERED)) == 1, "they deploy a stack")
                cluster.tercet("remove", ORDERED, "--yes")
                check(feature_level() == MINIMUM_LEVEL, "a higher level waits for the witness")
            start_together(["c"])

    def upgrade_around_old_leader(self):
        """The leader keeps running the release. The other managers outvote it, and it exits at their raise."""
        old = leader("c")
        with self.keeping_everything():
            for zone in nodes():
                if zone != old:
                    restart(zone, CURRENT)
            wait_for_minimum_level()
            within(15, f"the release has ended on {old}", lambda: not servers.processes(old, "--exact", "tercetd"))
            start_together([old])

    def upgrade_by_command(self):
        """`tercet machine upgrade --all-at-once` installs on all nodes, and then restarts their daemons."""
        with self.keeping_everything():
            output = lab_machines.upgrade(self.release, ALL_AT_ONCE)
            check("fails over" in output, f"it says that nothing fails over meanwhile:\n{output}")
            for zone in nodes():
                check_runs(zone, CURRENT)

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

    # Parts of steps

    @contextmanager
    def keeping_everything(self, absent=None):
        """The block upgrades all nodes. `absent`: the node that may count as lost meanwhile."""
        containers, postmasters = shop.containers(), servers.postmasters()
        index = shop.answer("status")["appliedIndex"]
        # An encrypted cluster of an earlier release moves its connections to the database into the tunnel.
        ends_sessions = self.release.has_level_9 and not self.release.has_level_10
        with nullcontext() if ends_sessions else self.no_failure():
            yield
            with using(CURRENT):
                wait_for_current_level()
                shop.wait_until_healthy()
            time.sleep(SETTLE_SECONDS)
        # The release's `tercet` has no further use.
        os.environ["TERCET_BIN"] = str(CURRENT)
        self.check_unchanged(self.unmoved(containers), self.unmoved(shop.containers()), postmasters)
        lost = [each for each in summaries(index) if "is lost" in each and each != f"node {absent} is lost"]
        check(not lost, f"no node that has started was counted as lost {lost or ''}")

    def unmoved(self, containers):
        return {each for each in containers if not self.moving or f"/{self.moving}." not in each}

    @contextmanager
    def operations_under_way(self):
        """Yields the paused processes of a database's backup and a volume's move. Both must succeed in the end."""
        content, target = os.urandom(50 << 20), lab.other(store.holder())
        large_file().write_bytes(content)
        self.moving = store.SERVICE.replace("/", "_")
        cluster.tercet("backup", "create", NAME, "--detach")
        paused = pause_program("pgbackrest .*backup")
        cluster.tercet("move", store.SERVICE, target, "--detach")
        paused += pause_program("rsync ")
        check("running" in cluster.database()["backup"] and shop.answer("status")["moves"], "both are under way")
        yield paused
        with using(CURRENT):
            within(120, "the move has ended", lambda: not shop.answer("status").get("moves"), interval=1)
            within(120, "the backup has ended", lambda: "running" not in cluster.database()["backup"], interval=1)
            last = cluster.database()["backup"]["lastBackup"]
            check(last["outcome"] == "succeeded", f"the backup has succeeded ({last})")
            is_whole = large_file().read_bytes() == content
            check(store.holder() == target and is_whole, f"the volume is on {target}, with its large file")
            large_file().unlink()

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
