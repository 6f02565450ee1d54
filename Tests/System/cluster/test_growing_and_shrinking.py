"""Clusters of one and two managers, and nodes that a database leaves."""

import json
import shutil

import cluster
import lab
import pytest
import servers
from checks import check
from drill import case
from sessions import NAME
from timing import throughout, within

pytestmark = pytest.mark.full


@pytest.fixture
def drill(running_lab):
    cluster.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    return running_lab


def managers(asked, part=None):
    return "".join(sorted(each["name"] for each in cluster.status(asked)["managers"] if part in (None, each["part"])))


def database(asked):
    return cluster.status(asked)["databases"][0]


def remove(zone, asked):
    cluster.tercet("manager", "remove", zone, "--manager", asked)
    within(20, f"{zone} is not a manager any more", lambda: zone not in managers(asked), interval=0.2)


def join_again(zone, asked, *token_options):
    """Under the same name and address, with a new identity. Postgres' data stays."""
    directory, data = lab.DIRECTORY / "cluster" / zone, lab.DIRECTORY / zone / "tercet"
    lines = (directory / "tercetd.yaml").read_text().splitlines(keepends=True)
    lab.run("stop", zone)
    shutil.rmtree(directory)
    lab.run("exec", zone, "find", str(data), "-mindepth", "1", "-delete")
    token = cluster.tercet("token", "create", "manager", *token_options, "--json", "--manager", asked).stdout
    options = ["--name", zone, "--zone", zone, "--directory", str(directory), "--data-directory", str(data)]
    cluster.tercet("join", json.loads(token)["token"], "--witness", "--no-start", *options, zone=zone)
    with (directory / "tercetd.yaml").open("a") as file:
        file.writelines(line for line in lines if line.startswith(("postgres:", "timings:")))
    lab.run("start", zone)

    def has_joined():
        found = [each for each in cluster.status(asked)["managers"] if each["name"] == zone]
        return len(found) == 1 and (found[0]["part"] == "voter" or found[0].get("awaitsThirdManager"))

    within(30, f"{zone} has joined", has_joined, interval=0.2)


def deploy(*zones, exit_code=0):
    file = lab.DIRECTORY / "zones.yml"
    file.write_text((lab.DIRECTORY / "stack.yml").read_text().replace(json.dumps(lab.DATA_ZONES), json.dumps(zones)))
    return cluster.tercet("deploy", "--stack", NAME, str(file), exit_codes=(exit_code,)).stderr


def is_alone(zone):
    followers = "SELECT slot_name FROM pg_replication_slots UNION SELECT application_name FROM pg_stat_replication"
    return not servers.query(zone, followers) and not servers.setting(zone, "synchronous_standby_names")


def refusal(*arguments):
    return cluster.tercet(*arguments, "--manager", "a", exit_codes=(1,)).stderr


@case()
def test_second_of_two_dies(drill):
    """The primary goes on alone. The vote follows it, and the voter's loss needs a recovery."""
    remove("c", "a")
    drill.crash("b")
    drill.inserts.wait_for_writes("a", seconds=15)
    drill.check_no_writes("b", drill.began)
    check(not drill.inserts.errors("a", drill.began), "no session with a has ended")
    warning = cluster.status("a")["redundancy"]["warning"]
    check("only a votes" in warning and "tercet machine add" in warning, warning)

    drill.start("b")
    within(60, "b is the secondary again", lambda: database("a")["replicated"], interval=0.2)
    cluster.tercet("forget", "c")
    cluster.tercet("maintain", "--run", "true", "--settle", "1s")
    check(database("b")["primary"] == managers("b", "voter") == "b", "the vote has moved with the primary")

    drill.inserts.wait_for_writes("b")
    drill.crash("b")
    recovery = ["--accept-lost-entries", cluster.status("a")["cluster"], "--operator", "ana", "--reason", "b burnt"]
    lab.run("stop", "a")
    file = str(lab.DIRECTORY / "cluster/a/tercetd.yaml")
    output = lab.run("exec", "a", lab.program("tercetd"), "recover", "--configuration", file, *recovery)
    check("Switch b off first" in output, "the recovery warns of the sole voter")
    lab.run("start", "a")
    within(30, "b counts as lost", lambda: cluster.status("a")["nodes"][1]["health"] == "lost", interval=0.2)
    takeover = f"promote {NAME} --node a --accept-lost-commits"
    within(30, "the status names the takeover", lambda: takeover in str(cluster.status("a")["problems"]), interval=0.2)
    cluster.tercet(*takeover.split(), "--manager", "a")
    drill.inserts.wait_for_writes("a")

    drill.start("b")
    within(10, "the former voter is quarantined", lambda: drill.logged("b", "went on without b"))
    join_again("b", "a", "--replace", "b")
    check(managers("a", "voter") == "a", "a second manager does not vote")
    join_again("c", "a")
    check(managers("a", "voter") == "abc", "with the third, all vote")


@case()
def test_secondary_removed(drill):
    """The cluster shrinks to one manager while the removed machines run on, and grows again."""
    remove("b", "a")
    within(10, "a has released b", lambda: is_alone("a"))
    throughout(6, "b cannot replicate", lambda: is_alone("a"))
    cluster.tercet("forget", "b")
    check(managers("a", "voter") == "a", "the witness has no vote")
    check("only complete copy" in refusal("manager", "remove", "a"), "the only copy's node is not removed")
    remove("c", "a")
    join_again("c", "a")
    join_again("b", "a")
    cluster.wait_until_replicated()
    check("tercet node drain a" in refusal("manager", "remove", "a"), "the primary's node has to be drained first")
    drill.check_undisturbed()


@case()
def test_zone_dropped(drill):
    """A deploy ends when the database has left the zone. The data stays there."""
    for kept in lab.DATA_ZONES:
        deploy(kept)
        dropped = lab.other(kept)
        check(servers.answers_as_primary(kept) and is_alone(kept), f"the database is alone on {kept}")
        data = servers.directory(dropped) / "data"
        check((data / "PG_VERSION").exists() and not (data / "postmaster.pid").exists(), f"{dropped} is stopped")
        drill.inserts.wait_for_writes(kept)
        deploy(*lab.DATA_ZONES)
        cluster.wait_until_replicated()
    check("no active node of zone x" in deploy("b", "x", exit_code=4), "a zone without a machine is named")
    check(cluster.is_replicated(), "it has not cost the second copy")
    deploy(*lab.DATA_ZONES)
