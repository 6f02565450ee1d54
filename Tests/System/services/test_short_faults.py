"""Short cuts, pauses, a starved manager and spikes do no harm to services."""

import json
import secrets
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial

import lab
import pytest
from busy_app import THREADS
from busy_site import FRONT, SLOW, TRAEFIK_PORTS, UNCHECKED, BusySite, database, post, traefik, wait_until_settled
from checks import Failure, check
from faults import check_still_running, during, running_containers
from shop_cluster import repeating
from timing import within

pytestmark = pytest.mark.full

# Just below the default tolerance.
FAULT_SECONDS = 4
SPIKE_SECONDS, REQUEST_SECONDS = 55, 10
# A visitor gives up after this time.
PATIENCE_SECONDS = 5


class BothTolerances(BusySite):
    def variants(self, options):
        return {each: BusySite(each) for each in (lab.DEFAULT_TOLERANCE, lab.SHORTEST_TOLERANCE)}


at_default = pytest.mark.lab(BusySite(lab.DEFAULT_TOLERANCE))
at_both = pytest.mark.lab(BothTolerances(""))


@at_default
@pytest.mark.parametrize("fault", ["cut-a-b", "cut-all", "pause-a", "pause-b"])
def test_sessions_survive(fault):
    """Busy and idle sessions between the zones, a running POST and new connections all survive a short fault."""
    before, epoch, name = running_containers(), database()["epoch"], secrets.token_hex(4)
    front = partial(post, "b", FRONT)
    front(f"/sessions/idle-{name}")
    with ThreadPoolExecutor() as pool, ExitStack() as clients:
        running = pool.submit(front, f"/forward/{FAULT_SECONDS + 2}")
        for path in f"/sessions/busy-{name}", "/forward/0", "/connect":
            front(path)
            clients.enter_context(repeating(partial(front, path), 0.1))
        lab.run(*fault.split("-"), "--for", str(FAULT_SECONDS))
        running.result()
    wait_until_settled()
    front(f"/sessions/idle-{name}")
    check(database()["epoch"] == epoch, "the database has kept its primary and its secondary")
    check(running_containers() == before, "the same containers run")


@at_default
def test_connections_wait_for_failover():
    """Connections that are made after the primary's loss reach its successor."""
    with during("cut a", "heal"), ThreadPoolExecutor(12) as pool:
        commits = []
        for _ in range(12):
            commits.append(pool.submit(post, "b", FRONT, "/connect"))
            time.sleep(0.5)
        errors = [each.exception() for each in commits if each.exception()]
        check(not errors, f"all {len(commits)} have committed {errors or ''}")
        check(database()["primary"] == "b", "b is the primary")


def slow_containers():
    return {each for each in running_containers() if "busy_slow" in each}


@contextmanager
def keeping_slow_tasks():
    """The containers of `slow` serve their zones throughout, and in the end no others run."""
    before = slow_containers()
    check(sorted(each[0] for each in before) == ["a", "b"], "each zone has a slow task")
    with ExitStack() as visitors:
        for zone in lab.DATA_ZONES:
            visitors.enter_context(repeating(partial(post, zone, SLOW, "/work/0"), 0.2))
        yield
        wait_until_settled()
        check_still_running(before)
        within(30, "only the original containers run", lambda: slow_containers() == before, interval=1)


def wait_for_replacement():
    def is_starting():
        services = json.loads(lab.tercet("ps", "--json", "--manager", "a"))["services"]
        (tasks,) = [each["tasks"] for each in services if each["name"] == "busy/slow"]
        return sum(task["zone"] == "a" for task in tasks) == 2

    within(30, "zone a starts a replacement", is_starting, interval=0.5)


@at_both
def test_silent_zone():
    """A zone keeps its tasks after 4 s of silence, and after a longer one that ends while the replacements start."""
    with keeping_slow_tasks():
        lab.run("cut", "b", "--for", "4")
    with keeping_slow_tasks(), during("cut b", "heal"):
        wait_for_replacement()


@at_both
def test_starved_manager():
    with keeping_slow_tasks(), during("starve b 0.1 --manager", "relieve b"):
        wait_for_replacement()


@at_both
def test_link_to_witness():
    """The cut lasts longer than a replacement needs to start."""
    within(90, "the witness leads", lambda: lab.status().get("leader", {}).get("name") == "c", interval=1)
    with keeping_slow_tasks():
        lab.run("cut", "b", "c", "--for", "35")


def spike(port, patience):
    """Returns the spike's errors, and the seconds until the last failed visit began.

    The senders of the spike's requests leave after `patience` seconds.
    """
    began, requests, visits = time.monotonic(), [], []
    with ThreadPoolExecutor(100) as pool:
        for _ in range(SPIKE_SECONDS * THREADS // REQUEST_SECONDS):
            requests += [pool.submit(post, zone, port, f"/work/{REQUEST_SECONDS}", patience) for zone in lab.DATA_ZONES]
            # In a single burst, the timing of the zones' load reports would decide how many requests each task gets.
            time.sleep(0.25)
        # Visits go on after the spike, because one may succeed just before the tasks are stopped.
        while (now := time.monotonic() - began) < SPIKE_SECONDS + 30:
            visits += [(now, pool.submit(post, zone, port, "/work/0", PATIENCE_SECONDS)) for zone in lab.DATA_ZONES]
            time.sleep(1)
    failed = [at for at, visit in visits if visit.exception()]
    if not failed:
        raise Failure(f"the spike has not overloaded the service at port {port}")
    errors = [each.exception() for each in requests if each.exception()]
    if patience < REQUEST_SECONDS:
        errors = [each for each in errors if not isinstance(each.__cause__, TimeoutError)]
    return errors, max(failed)


def check_spike(ports=(SLOW, UNCHECKED), patience=150):
    # A task serves from its early check, but Docker counts no failure in `start_period` before its own first pass.
    healthy = ["ps", "--quiet", "--filter=name=busy_slow", "--filter=health=healthy"]
    within(30, "Docker's own checks pass", lambda: all(lab.docker(zone, *healthy).strip() for zone in lab.DATA_ZONES))
    events = ["events", "--filter=event=health_status", f"--until={time.time() + SPIKE_SECONDS:.0f}"]
    with ThreadPoolExecutor() as pool:
        health = [pool.submit(lab.docker, zone, *events) for zone in lab.DATA_ZONES]
        (errors, seconds), (twin_errors, twin_seconds) = pool.map(partial(spike, patience=patience), ports)
    check(all("unhealthy" in each.result() for each in health), "Docker has found both tasks unhealthy")
    check(not twin_errors, f"without a check no request fails, and visits fail for {twin_seconds:.0f} s")
    # Visits are a second apart.
    check(
        not errors and seconds <= twin_seconds + 2,
        f"with a check it is no worse: {len(errors)} requests fail {errors[:1] or ''}, and visits for {seconds:.0f} s",
    )


@pytest.mark.lab(BothTolerances(""), first=True)
def test_spike():
    """A service whose health checks fail in a spike does no worse than its twin without a check."""
    check_spike()


@pytest.mark.lab(BusySite(lab.DEFAULT_TOLERANCE), first=True)
def test_spike_of_leaving_browsers():
    """The same holds if every sender leaves before its answer, and neither task is taken for hung and stopped."""
    before = slow_containers()
    check_spike(patience=PATIENCE_SECONDS)
    check_still_running(before)


@pytest.mark.needs("traefik")
@pytest.mark.lab(BusySite(lab.DEFAULT_TOLERANCE), first=True)
def test_spike_past_haproxy():
    """The same holds if Traefik sends the requests straight to the tasks, so that HAProxy sees no progress."""
    before = slow_containers()
    with traefik():
        check_spike(ports=(TRAEFIK_PORTS[SLOW], TRAEFIK_PORTS[UNCHECKED]))
    check_still_running(before)
