"""A manager whose machine returns from a snapshot."""

import json

import lab
import pytest
from checks import check, wait_until
from labs import Flavour


class Managers(Flavour):
    """The lab without a stack."""

    def create(self, resources):
        lab.run("up")


pytestmark = [pytest.mark.full, pytest.mark.lab(Managers(), reusable=False)]


def ask(manager, *arguments):
    return json.loads(lab.run("exec", manager, "tercet", *arguments, "--json", "--manager", manager))


def label(manager, text):
    """Commits an entry, and returns its index."""
    return ask(manager, "node", "label", "a", text)["index"]


def problems(code):
    return [each["message"] for each in ask("c", "status")["problemDetails"] if each["code"] == code]


def test_reverted_manager():
    """Only a and b have an entry. After a power cut b returns without it, and must not continue with c."""
    lab.snapshot("b")
    # By the second report, c has stored what it heard with the first.
    for text in "round=1", "round=2":
        index = label("c", text)
        wait_until(
            "c has heard that b passed its snapshot",
            lambda index=index: all(each.get("appliedIndex", 0) >= index for each in ask("c", "status")["managers"]),
        )
    lab.crash("c")
    label("a", "acknowledged=yes")
    for zone in "ab":
        lab.crash(zone)
    lab.revert("b", "machine")

    for zone in "cb":
        lab.run("start", zone)
    wait_until("c has a leader or names b", lambda: ask("c", "status").get("leader") or problems("manager_reverted"))
    check(not ask("c", "status").get("leader"), "b and c elect no leader")
    wait_until("c says that b waits for a", lambda: "start a" in "".join(problems("manager_reverted")))
    lab.show("exec", "c", "tercet", "status", "--manager", "c")

    lab.run("start", "a")
    wait_until("all return without a command", lambda: not lab.status()["problems"])
    for zone in "abc":
        labels = next(each for each in ask(zone, "node", "ls")["nodes"] if each["name"] == "a")["labels"]
        check(labels.get("acknowledged") == "yes", f"{zone} has the entry that b forgot")
    lab.crash("a")
    wait_until("b votes again", lambda: (ask("c", "status").get("leader") or {}).get("name") in ("b", "c"))
    label("c", "without=a")
