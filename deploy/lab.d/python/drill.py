# mypy: ignore-errors
"""A database under inserts: its lab, the steps that tests share, and the checks that follow every test."""

import os
import signal
import time
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace

import cluster
import lab
import pytest
import servers
from checks import check, say
from inserts import Inserts
from labs import Flavour
from sessions import NAME, as_owner
from timing import within

DISK_MEGABYTES = 768
FENCE_SECONDS = 3


@dataclass
class Postgres(Flavour):
    """Managers and one database. A test begins with the primary in zone a, the secondary in b and the leader in c."""

    # Each test deploys these two anew, so they may differ between tests that share a lab.
    relax_after: str = field(default="5s", compare=False)
    parameters: dict = field(default_factory=dict, compare=False)
    timings: dict = field(default_factory=lambda: cluster.NO_FLAP_DAMPING)
    tolerance: str = lab.SHORTEST_TOLERANCE
    # The zone whose Postgres has a small file system of its own.
    disk: str | None = None
    round_trip_milliseconds: int = 0
    # Saves the syncs of initdb and of the first copy. A zone's power cut keeps unsynced writes either way.
    in_memory: bool = True
    # Whether the managers probe a host that stands for the internet.
    has_outside: bool = False
    # It begins on cluster.OLD_VERSION whatever is asked for, and needs 18 too.
    upgrades: bool = False
    # With --full it runs on both versions.
    also_on_18: bool = field(default=False, compare=False)
    # Other tests may have used the lab before.
    shared: bool = False
    version: int = cluster.DEFAULT_VERSION

    def variants(self, options):
        versions = [cluster.OLD_VERSION if self.upgrades else options.postgres or self.version]
        if self.also_on_18 and options.full and not options.postgres:
            versions.append(18)
        return {f"postgres{version}": replace(self, version=version) for version in versions}

    @property
    def needs(self):
        return ("postgres18",) if self.upgrades or self.version == 18 else ()

    def create(self, resources):
        os.environ["TERCET_LAB_TOLERANCE"] = self.tolerance
        # The clean-up of Tests/run must find a stalled disk's image after the sandbox's mounts are gone.
        cluster.create_zones(self.round_trip_milliseconds, self.in_memory and not self.disk)
        if self.disk:
            lab.run("disk", self.disk, str(DISK_MEGABYTES))
        if self.has_outside:
            lab.run("outside", "up")
        cluster.start_managers(self.version, self.timings, cluster.OLD_BINARIES if self.upgrades else None)

    def begin(self, created, resources):
        drill = resources.enter_context(Drill(self))
        drill.begin()
        return drill

    def end(self, drill):
        drill.end()


def case(**settings):
    """Marks a test that takes the fixture `drill`. It gets a lab of its own unless it says `shared=True`."""
    flavour = Postgres(**settings)
    return pytest.mark.lab(flavour, reusable=flavour.shared)


def grace(seconds):
    return cluster.NO_FLAP_DAMPING | {"databaseGraceSeconds": seconds}


def check_seconds(seconds, limit, claim):
    check(seconds <= limit, f"{claim} within {limit:g} s ({seconds:.2f} s)")


def has_problem(text):
    return any(text in problem for problem in cluster.status().get("problems", []))


def wait_for_problem(text, seconds):
    within(seconds, f"the status has a problem with '{text}'", lambda: has_problem(text), interval=0.2)


def problem(code):
    """The messages with this code, joined; empty if there is none."""
    return "\n".join(each["message"] for each in cluster.status().get("problemDetails", []) if each["code"] == code)


def wait_for_code(code, seconds, *words):
    def has_words():
        return (text := problem(code)) and all(word in text for word in words)

    within(seconds, f"the status has the problem {code} {' … '.join(words)}", has_words, interval=0.2)
    say(problem(code))


def wait_for_end(code, seconds):
    within(seconds, f"the problem {code} has ended", lambda: not problem(code), interval=0.2)


@contextmanager
def frozen(*pids):
    """Yields when they were stopped. The descriptors keep SIGCONT from a later process with the same id."""
    with ExitStack() as stack:
        for pid in pids:
            with suppress(ProcessLookupError):
                descriptor = os.pidfd_open(pid)
                stack.callback(resume, descriptor)
                signal.pidfd_send_signal(descriptor, signal.SIGSTOP)
        yield time.monotonic()


def resume(descriptor):
    with suppress(ProcessLookupError):
        signal.pidfd_send_signal(descriptor, signal.SIGCONT)
    os.close(descriptor)


class Drill(ExitStack):
    def __init__(self, case):
        super().__init__()
        self.case, self.version = replace(case), case.version
        self.inserts = self.enter_context(Inserts())

    def begin(self):
        self.deploy()
        cluster.wait_until_replicated()
        if self.case.shared and servers.setting("a", "in_hot_standby") == "on":
            cluster.tercet("promote", NAME)
            within(30, "a is the primary again", lambda: cluster.database()["primary"] == "a")
            cluster.wait_until_replicated()
        within(30, "the witness leads", lambda: cluster.status().get("leader", {}).get("name") == "c", interval=0.2)
        version = int(servers.setting("a", "server_version_num")) // 10_000
        check(version == self.version, f"Postgres {self.version} is on a")
        # This fails unless a is the primary.
        self.inserts.start("a")
        self.log_starts = {zone: len(servers.manager_log(zone)) for zone in lab.DATA_ZONES}
        self.began = time.monotonic()
        say("the case begins")

    def end(self):
        self.recover()
        self.check_invariants()

    def recover(self):
        lab.run("heal")
        if not all(lab.init_of(zone) and servers.processes(zone, "--exact", "tercetd") for zone in "abc"):
            lab.run("up")
        for zone in lab.DATA_ZONES:
            self.inserts.enter(zone)
        cluster.wait_until_replicated()
        self.inserts.wait_for_writes()

    def check_invariants(self):
        self.inserts.stop()
        self.inserts.check_one_primary()
        for zone in lab.DATA_ZONES:
            self.inserts.check_none_lost(zone)

    # Actions

    def deploy(self, exit_code=0, **parameters):
        return cluster.deploy(self.case.parameters | parameters, self.case.relax_after, exit_code)

    def crash(self, zone):
        self.inserts.stop(zone)
        return lab.crash(zone)

    def start(self, zone):
        lab.run("start", zone)
        self.inserts.enter(zone)

    def session(self, zone):
        """Opens a session as the owner from inside the zone. It is closed with the drill."""
        return self.enter_context(as_owner(zone, seconds=10))

    def switch_over(self):
        """Returns the longest time without a write."""
        began, target = time.monotonic(), cluster.database()["secondary"]
        cluster.tercet("promote", NAME)
        self.inserts.wait_for_writes(target)
        cluster.wait_until_replicated()
        return self.inserts.longest_gap(began)

    def lose_secondary(self, fault=lab.cut):
        """Returns when the primary has gone on alone."""
        fault("b")
        within(15, "a goes on alone", lambda: not cluster.database()["replicated"], interval=0.1)
        self.inserts.wait_for_writes("a")

    # Checks

    def logged(self, zone, text):
        """How often the zone's manager has logged this during the case."""
        return servers.manager_log(zone)[self.log_starts[zone] :].count(text)

    def check_copies(self, rewound="", cloned=""):
        """Exactly these zones were rewound, and these copied in full, once each."""
        for text, expected in ("rewound to", rewound), ("cloned from", cloned):
            found = "".join(zone * self.logged(zone, text) for zone in lab.DATA_ZONES)
            check(found == expected, f"'{text}' is logged in {expected or 'no zone'} (found: {found or 'none'})")

    def check_failover(self, since, limit):
        """Returns when b acknowledged its first write."""
        seconds = self.inserts.seconds_to_first_write("b", since, limit + 20)
        check_seconds(seconds, limit, "b is writable")
        return since + seconds

    def check_fenced(self, session, since):
        """`session` is an idle one with a, which was opened before the fault."""
        for client, each in ("an open session", session), ("new clients", None):
            claim = f"a no longer answers {client} as primary"
            within(FENCE_SECONDS, claim, lambda each=each: not servers.answers_as_primary("a", each), since)

    def check_no_writes(self, zone, since):
        writes = self.inserts.writes(zone, since)
        check(not writes, f"{zone} has acknowledged nothing since (found: {len(writes)} writes)")

    def has_not_failed_over(self):
        return not self.inserts.was_primary("b", self.began)

    def check_no_failover(self):
        self.inserts.wait_for_writes("a")
        check(self.has_not_failed_over() and cluster.database()["primary"] == "a", "a is still the primary")

    def check_undisturbed(self):
        errors = self.inserts.errors("a", self.began)
        check(not errors, f"no session with a has ended (errors: {errors[:1] or 'none'})")
        self.check_no_failover()

    def keeps_writing(self):
        """A condition for `throughout`."""
        return self.has_not_failed_over() and self.inserts.writes("a", time.monotonic() - 2)
