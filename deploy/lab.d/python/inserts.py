"""Writers that insert unique keys into both servers, and the two invariants that their records must show."""

import itertools
import math
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Self

import lab
from checks import Failure, check
from sessions import Session, as_owner, owner_parameters
from timing import within

INSERT = "INSERT INTO inserts VALUES (%s) RETURNING left(pg_walfile_name(pg_current_wal_lsn()), 8)"
PAUSE_SECONDS = 0.02
RECONNECT_SECONDS = 0.05


@dataclass(frozen=True)
class Write:
    """An acknowledged insert."""

    key: int
    server: str
    timeline: int
    began: float
    ended: float


class Writer(threading.Thread):
    """Writes from one zone to one server whenever that is not in recovery, whatever the managers say of it."""

    pause_seconds = PAUSE_SECONDS
    # Between two questions to a standby, so it is the resolution of a failover's time.
    standby_pause_seconds = PAUSE_SECONDS
    reconnect_seconds = RECONNECT_SECONDS

    def __init__(self, origin: str, server: str, keys: Iterator[int]) -> None:
        super().__init__(name=f"writer from {origin} to {server}", daemon=True)
        self.origin, self.server, self.keys = origin, server, keys
        self.parameters = owner_parameters(server)
        self.writes: list[Write] = []
        self.errors: list[tuple[float, str]] = []
        self.last_seen_as_primary = -math.inf
        self.stopping = threading.Event()

    def run(self) -> None:
        lab.join_network(self.origin)
        while not self.stopping.is_set():
            try:
                with Session(2, **self.parameters) as session:
                    self.use(session)
            except Failure as failure:
                self.errors.append((time.monotonic(), str(failure)))
                self.stopping.wait(self.reconnect_seconds)

    def use(self, session: Session) -> None:
        while self.ask(session, "SELECT pg_is_in_recovery()") == "True":
            self.stopping.wait(self.standby_pause_seconds)
        self.last_seen_as_primary = time.monotonic()
        while True:
            key, began = next(self.keys), time.monotonic()
            timeline = int(self.ask(session, INSERT, key), 16)
            self.writes.append(Write(key, self.server, timeline, began, time.monotonic()))
            self.stopping.wait(self.pause_seconds)

    def ask(self, session: Session, statement: str, *arguments: object) -> str:
        """Waits as long as the load runs: a late acknowledgement is the one that matters."""
        session.send(statement, *arguments)
        while not self.stopping.is_set():
            if session.has_finished(0.1):
                return str(session.rows()[0][0])
        raise Failure("the writer was stopped")


class Inserts:
    """Two writers for each server: one in zone c, one in the server's own zone. They run inside a `with` block."""

    def __init__(self) -> None:
        self.writers: list[Writer] = []
        self.keys = itertools.count()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self, primary: str) -> None:
        """Begins a new record in a new table."""
        with as_owner(primary, seconds=10) as session:
            session.query("DROP TABLE IF EXISTS inserts; CREATE TABLE inserts (key bigint PRIMARY KEY)")
        self.writers = []
        for zone in (*lab.DATA_ZONES, "c"):
            self.enter(zone)
        self.wait_for_writes()

    def enter(self, zone: str) -> None:
        if any(each.origin == zone and not each.stopping.is_set() for each in self.writers):
            return
        for server in lab.DATA_ZONES if zone == "c" else [zone]:
            self.writers.append(Writer(zone, server, self.keys))
            self.writers[-1].start()

    def stop(self, zone: str | None = None) -> None:
        """A zone's writers must stop before it is powered off: they would keep its network alive."""
        writers = [each for each in self.writers if zone in (None, each.origin) and not each.stopping.is_set()]
        dead = [each.name for each in writers if not each.is_alive()]
        for writer in writers:
            writer.stopping.set()
        for writer in writers:
            writer.join()
        if dead:
            raise Failure(f"ended early: {', '.join(dead)}")

    def writes(self, server: str | None = None, since: float = -math.inf) -> list[Write]:
        """Those that began after `since`, in the order of their acknowledgements."""
        writers = [each for each in self.writers if server in (None, each.server)]
        writes = [write for writer in writers for write in writer.writes if write.began >= since]
        return sorted(writes, key=lambda write: write.ended)

    def errors(self, server: str, since: float) -> list[str]:
        writers = [each for each in self.writers if each.server == server]
        return [f"{each.name}: {text}" for each in writers for at, text in each.errors if at >= since]

    def was_primary(self, server: str, since: float) -> bool:
        """Whether a session has found the server newly out of recovery."""
        return any(each.last_seen_as_primary >= since for each in self.writers if each.server == server)

    def wait_for_writes(self, server: str | None = None, seconds: float = 30) -> None:
        now = time.monotonic()
        within(seconds, f"{server or 'a server'} acknowledges writes", lambda: len(self.writes(server, now)) >= 10)

    def seconds_to_first_write(self, server: str | None, since: float, seconds: float = 60) -> float:
        within(seconds, f"{server or 'a server'} acknowledges a write", lambda: self.writes(server, since), since)
        return self.writes(server, since)[0].ended - since

    def longest_gap(self, since: float) -> float:
        """The longest time without an acknowledgement from `since` on. Waits until writes go through again."""
        self.wait_for_writes()
        times = [since, *(write.ended for write in self.writes() if write.ended > since)]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def check_one_primary(self) -> None:
        """Each timeline has one server, and no write begins on it after a later timeline has acknowledged one."""
        writes = self.writes()
        first: dict[int, Write] = {}
        for write in writes:
            first.setdefault(write.timeline, write)
        for write in writes:
            for rival in first.values():
                is_shared = rival.timeline == write.timeline and rival.server != write.server
                if is_shared or (rival.timeline > write.timeline and rival.ended < write.began):
                    raise Failure(f"two servers acknowledged writes: {rival} and {write}")
        check(writes, f"never two servers acknowledging (timelines: {len(first)})")

    def check_none_lost(self, server: str) -> None:
        acknowledged = {write.key for write in self.writes()}

        def has_all() -> bool:
            with as_owner(server) as session:
                lost = acknowledged - {key for (key,) in session.query("SELECT key FROM inserts")}
            if lost:
                raise Failure(f"{len(lost)} are lost, such as {sorted(lost)[:5]}")
            return True

        # A secondary may still be replaying them.
        within(10, f"{server} has all {len(acknowledged)} acknowledged rows", has_all)
