"""pgbench's tables and transactions, as the size and the write load of a database on the lab."""

import math
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import cluster
import lab
from checks import Failure, say
from sessions import NAME, PASSWORD, PORT, as_owner
from timing import within

MEGABYTES_PER_SCALE = 15


def start(server: str, *options: str) -> subprocess.Popen[str]:
    """In the calling thread's zone."""
    program = f"{cluster.BINARIES[cluster.DEFAULT_VERSION]}/pgbench"
    return subprocess.Popen(
        [program, f"--host={lab.address(server)}", f"--port={PORT}", f"--username={NAME}", *options, NAME],
        env={"PGPASSWORD": PASSWORD, "PGSSLMODE": "disable"},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )


def fill(primary: str, megabytes: int) -> None:
    """Returns when the secondary has replayed it."""
    process = start(primary, "--initialize", "--quiet", f"--scale={math.ceil(megabytes / MEGABYTES_PER_SCALE)}")
    _, errors = process.communicate()
    if process.returncode:
        raise Failure(f"pgbench has not loaded its tables:\n{errors}")
    with as_owner(primary, seconds=10) as session:
        say(f"the database has {session.value('SELECT pg_size_pretty(pg_database_size(current_database()))')}")
        end = session.value("SELECT pg_current_wal_lsn()")

    def is_replayed() -> bool:
        with as_owner(lab.other(primary)) as session:
            return bool(session.value("SELECT pg_last_wal_replay_lsn() >= %s", end))

    within(600, "the secondary has replayed it", is_replayed, interval=0.5)


@contextmanager
def writing(primary: str, rate: int) -> Iterator[None]:
    """Fails if the load does not last until the end of the block."""
    if not rate:
        yield
        return
    with start(primary, "--no-vacuum", "--client=4", f"--rate={rate}", "--time=7200") as process:
        try:
            yield
            if process.poll() is not None:
                raise Failure(f"pgbench has ended early:\n{process.communicate()[1]}")
        finally:
            process.kill()
