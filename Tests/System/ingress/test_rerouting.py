"""An ingress in a proxy's stack, in front of the shop, whose address a stand-in provider routes."""

import json
import time

import lab
import pytest
from checks import check, wait_until
from provider import Provider, visit
from shop_cluster import Shop, containers, fetch, refused, repeating, wait_until_healthy
from timing import throughout, within

USUAL = "propagation_delay: 2s"


class ShopAtProvider(Shop):
    def create(self, resources):
        super().create(resources)
        provider = Provider()
        provider.start(resources)
        return provider

    def begin(self, created, resources):
        created.call_seconds, created.lag_seconds, created.is_refusing = 0, 0, False
        # A changed ingress has forgotten its failovers.
        for settings in "propagation_delay: 1s", USUAL:
            lab.tercet(*created.deployment(settings))
        settle(created)
        created.calls.clear()
        return created


pytestmark = [pytest.mark.full, pytest.mark.lab(ShopAtProvider())]


def ingress():
    return json.loads(lab.tercet("ingress", "--json"))[0]


def primary_zone():
    return lab.status()["databases"][0].get("primary")


def roles():
    holder = ingress()["holder"]
    return holder, lab.other(holder)


def settle(provider):
    def is_settled():
        seen = ingress()
        is_fit = not any("obstacle" in each for each in seen["nodes"])
        return is_fit and "handoverFrom" not in seen and seen.get("holder") == provider.target

    wait_until_healthy()
    wait_until("visitors go to the holder, and both zones are fit", is_settled)
    wait_until("the shop answers", lambda: visit("/") is None)


def problems():
    return {each["code"]: each["message"] for each in lab.status()["problemDetails"]}


@pytest.mark.parametrize("direction", ["both", "from the holder", "to the holder"])
def test_cut_from_the_database_of_another_stack(running_lab, direction):
    """The ingress, /serving and the status agree that the zone without the primary cannot serve."""
    primary = primary_zone()
    stranded = lab.other(primary)
    lab.tercet("ingress", "move", "edge", stranded)
    # Otherwise the primary would move to the visitors, as in the next test.
    lab.tercet("db", "pause", "shop")
    ends = (primary, stranded) if direction == "to the holder" else (stranded, primary)
    lab.run("cut", *ends, *([] if direction == "both" else ["--one-way"]))
    cut = time.monotonic()
    try:
        within(5, f"visitors go to {primary}", lambda: running_lab.target == primary, since=cut)
        within(5, "they get the page", lambda: visit("/", timeout=0.5) is None, since=cut)
        within(5, f"{stranded} fails /serving", lambda: fetch(stranded, 7480, "/serving")[0] == 503, since=cut)
        check("database shop" in fetch(stranded, 7480, "/serving")[1], "it names the database")
        throughout(3, f"{primary} passes it", lambda: fetch(primary, 7480, "/serving")[0] == 200)
        visitors = lab.status()["visitors"]
        check(visitors["nodes"] == [primary] and f"Send none to {stranded}" in visitors["summary"], "so says status")
    finally:
        lab.run("heal")
        lab.tercet("db", "resume", "shop")


def test_primary_moves_to_the_visitors(running_lab):
    """When the data zones are cut from each other, a promotion is preferred to a call of the provider."""
    former = primary_zone()
    holder = lab.other(former)
    lab.tercet("ingress", "move", "edge", holder)
    running_lab.calls.clear()
    lab.run("cut", holder, former)
    cut = time.monotonic()
    try:
        # The shop's `relax_after` takes the first 5 s.
        within(10, f"{holder} has the primary", lambda: primary_zone() == holder, since=cut)
        within(10, "visitors get the page", lambda: visit("/", timeout=0.5) is None, since=cut)
        within(10, f"{former} fails /serving", lambda: fetch(former, 7480, "/serving")[0] == 503, since=cut)
        throughout(3, f"{holder} passes it", lambda: fetch(holder, 7480, "/serving")[0] == 200)
        check(ingress()["holder"] == holder and not running_lab.calls, "the provider has had no call")
    finally:
        lab.run("heal")


def test_move_waits_for_the_provider(running_lab):
    """The call takes 5 s, and the route follows 5 s later."""
    running_lab.call_seconds, running_lab.lag_seconds = 5, 5
    lab.tercet(*running_lab.deployment("propagation_delay: 7s"))
    _, standby = roles()
    with repeating(visit, 0.1):
        began = time.monotonic()
        output = lab.tercet("ingress", "move", "edge")
        check(time.monotonic() - began >= 12 and running_lab.target == standby, "the command has waited for both")
        check("waits for job edge/route" in output and "propagation delay" in output, "it has named both waits")
        throughout(1, "the site answers", lambda: visit() is None)


def test_failing_job(running_lab):
    """The commands fail with the job's reason, and the node that visitors reach goes on serving."""
    holder, standby = roles()
    running_lab.is_refusing = True
    with repeating(visit, 0.1):
        refused("403 Forbidden", "ingress", "move", "edge")
        wait_until("the status shows it", lambda: f"reach {holder}" in problems().get("ingress_move_delayed", ""))
        running_lab.is_refusing = False
        lab.tercet("ingress", "move", "edge", holder)

        running_lab.is_refusing = True
        refused(f"may still reach {holder}", "drain", holder)
        throughout(5, f"{holder} keeps its proxy", lambda: containers(holder, "edge_proxy"), interval=1)
        running_lab.is_refusing = False
        wait_until("a later attempt succeeds", lambda: running_lab.target == standby)
        lab.tercet("drain", holder)
        check(not containers(holder, "edge_proxy"), "the drain has finished then")
        lab.tercet("activate", holder)
        settle(running_lab)

        running_lab.is_refusing = True
        done = lab.DIRECTORY / "maintained"
        refused("403 Forbidden", "maintain", "--node", standby, "--settle", "1s", "--run", f"touch {done}")
        check(not done.exists(), "maintain has not touched the machine")
        running_lab.is_refusing = False
        lab.tercet("maintain", "--resume")
        check(done.exists(), "it continues once the job succeeds")


def test_former_holder_returns(running_lab):
    """While the provider refuses to follow a failover, the status says so, and the former holder serves again."""
    holder, standby = roles()
    running_lab.is_refusing = True
    lab.cut(holder)
    wait_until("the status warns of the job", lambda: "has not succeeded" in lab.status()["visitors"]["summary"])
    lab.run("heal")
    within(15, f"{holder} serves again", lambda: visit(timeout=0.5) is None)
    check(ingress()["holder"] == standby and running_lab.target == holder, "although it is not the holder")


def is_short_cut_damped():
    """Cuts the holder off, and returns whether the leader would have moved the ingress but for the damping."""

    def is_delayed():
        return "has just failed over" in problems().get("ingress_move_delayed", "")

    def is_calm():
        return not any("obstacle" in each for each in ingress()["nodes"]) and not is_delayed()

    wait_until("both zones are fit", is_calm)
    seen = []
    with repeating(lambda: seen.append(is_delayed()), 0.05):
        lab.cut(roles()[0])
        # The cut outlasts the tolerance, and ends before the damping's first delay of 2 s.
        time.sleep(1.2)
        lab.run("heal")
        wait_until("both zones are fit again", is_calm)
    return any(seen)


def test_flapping_is_damped(running_lab):
    """The holder is cut off for long enough to fail over, again and again. Only the first time moves it at once."""
    first, second = roles()
    cut = lab.cut(first)
    within(2.5, "the first failover is not delayed", lambda: ingress()["holder"] == second, since=cut)
    lab.run("heal")
    # More cuts must be noticed than moves are allowed below. The status shows each only briefly, so some are missed.
    cuts = damped = 0
    while cuts < 10 or (damped < 4 and cuts < 30):
        cuts, damped = cuts + 1, damped + is_short_cut_damped()
    check(damped >= 4, f"the leader has noticed {damped} of {cuts} cuts, and delayed the move")
    moves = lab.tercet("log", "--limit", "1000").split("deploy")[-1].count("ingress edge: on ")
    check(moves <= 3 and len(running_lab.calls) <= 5, f"{moves} moves have led to {len(running_lab.calls)} calls")


def test_rate_limit(running_lab):
    """Planned moves stop before the limit, and a failover gets the rest."""
    lab.tercet(*running_lab.deployment("propagation_delay: 0s, rate_limit: 3/10m"))
    for _ in range(2):
        lab.tercet("ingress", "move", "edge")
    refused("rate limit", "ingress", "move", "edge")
    holder, standby = roles()
    cut = lab.cut(holder)
    within(5, f"visitors go to {standby}", lambda: running_lab.target == standby, since=cut)
    lab.run("heal")
    wait_until(f"{holder} is fit", lambda: not any("obstacle" in each for each in ingress()["nodes"]))
    lab.cut(standby)
    wait_until("the status shows the limit", lambda: "rate limit" in problems().get("ingress_move_delayed", ""))
    lab.run("heal")
    check(len(running_lab.calls) == 3, "the provider has had three calls")


def test_constraints(running_lab):
    holder, standby = roles()
    with repeating(visit, 0.1):
        lab.tercet(*running_lab.deployment(f"{USUAL}, placement: {{constraints: [node.zone == {standby}]}}"))
        wait_until(f"visitors go to {standby}", lambda: running_lab.target == standby)
        wait_until("the handover has ended", lambda: "handoverFrom" not in ingress())
    refused("constraint", "ingress", "move", "edge", holder)


def test_provider_that_takes_45_seconds(running_lab):
    """A drain of each zone, and `maintain` with a reboot of all three, fail no request."""
    running_lab.call_seconds = 45
    with repeating(lambda: visit("/"), 0.2):
        for zone in roles():
            lab.tercet("drain", zone)
            check(running_lab.target == lab.other(zone) and not containers(zone, "edge_"), f"{zone} is drained")
            lab.tercet("activate", zone)
            settle(running_lab)
        boots = {lab.init_of(zone) for zone in "abc"}
        reboot = f"{lab.SCRIPT} crash $TERCET_NODE && {lab.SCRIPT} boot $TERCET_NODE"
        lab.tercet_outside("maintain", "--reboot", "--settle", "1s", "--run", reboot)
        check(not boots & {lab.init_of(zone) for zone in "abc"}, "all three zones have rebooted")
