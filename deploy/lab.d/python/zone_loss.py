"""The loss of a data zone under readers and editors who know only the site's name, and its return."""

import json
import re
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import lab
import stack
from checks import Failure, check, say, wait_until
from client import Editor, Visitor, unique_word
from load import Load, User
from timing import within
from walkthrough import public_on_follower, wait_until_cached, wait_until_served

FAULTS = {"cut": lab.cut, "crash": lab.crash, "internet": lab.cut_internet}
REPAIR_SECONDS = 90
PURGE_REPEAT_SECONDS = 5.5
# The delay before a primary leaves a zone without internet, as deploy/docs/databases.md gives it.
FIRST_DELAY_SECONDS, LONGEST_DELAY_SECONDS, DELAY_RESET_SECONDS = 10, 600, 1800
# Beside the delay: 2 s until the leader knows of the failed probe, 5 s for the switchover, and 1 s to see it. Less than
# the first delay, so a move that waits twice as long as it should is late.
MOVE_SECONDS = 8


@dataclass
class Outage:
    """Seconds for which each kind of request got no good answer."""

    cached: float
    uncached: float
    edit: float
    search: float


def outage_seconds(user: User, lost_at: float) -> float:
    """From the loss to the good answer after the last error, or the longest wait for an answer if that is longer."""
    answers = [each for each in user.successes() if each.ended > lost_at]
    failed_at = max([lost_at, *(each.ended for each in user.attempts if each.error is not None)])
    recovery = min((each.ended - lost_at for each in answers if each.ended > failed_at), default=float("inf"))
    seconds = max([recovery, *(each.ended - max(each.began, lost_at) for each in answers)])
    say(f"{user.name}: {seconds:.2f} s")
    for each in user.attempts:
        if each.error or each.ended - each.began > 1 or each.ended - lost_at == recovery:
            say(f"  from {each.began - lost_at:.2f} to {each.ended - lost_at:.2f} s: {each.error or 'answered'}")
    return seconds


def show_decisions(lost_at: float) -> None:
    """The log's entries in the first seconds, which make a timeline together with the users' attempts."""
    wall_clock = time.time() - time.monotonic() + lost_at
    say("the managers:")
    for entry in map(json.loads, lab.tercet("log", "--json", "--limit", "500").splitlines()):
        if 0 <= (seconds := entry["wallClockMilliseconds"] / 1000 - wall_clock) < 3:
            say(f"  at {seconds:.2f} s: {entry['summary']}")


def ask_leader(query: str, *options: str) -> Any:
    """Solr's answer in JSON. The options are wget's."""
    zone, url = stack.SOLR_LEADER_ZONE, f"http://127.0.0.1:8983/solr/plone/{query}"
    return json.loads(lab.docker(zone, "exec", *stack.containers(zone, "solr-leader"), "wget", "-qO-", *options, url))


def recent_moves() -> int:
    """The primary's moves for lack of internet since the last pause that has reset the delay."""
    count, later = 0, time.time()
    for entry in map(json.loads, reversed(lab.tercet("db", "history", "plone", "--json").splitlines())):
        if "outside" in entry.get("reason", ""):
            if later - entry["wallClockMilliseconds"] / 1000 >= DELAY_RESET_SECONDS:
                break
            count, later = count + 1, entry["wallClockMilliseconds"] / 1000
    return count


def wait_for_move(zone: str, lost_at: float, earlier_moves: int) -> None:
    """The status announces a delay that the earlier moves justify, and the primary is in the zone right after it."""
    announced: list[str] = []

    def is_announced() -> bool:
        announced.extend(re.findall(r"without the outside for (\d+) s", " ".join(lab.status()["problems"])))
        return bool(announced)

    within(FIRST_DELAY_SECONDS, "the status announces the move", is_announced, lost_at, 0.5)
    # A new leader has forgotten the earlier moves.
    delay, longest = int(announced[0]), min(FIRST_DELAY_SECONDS << earlier_moves, LONGEST_DELAY_SECONDS)
    check(delay <= longest, f"after {earlier_moves} moves the delay is at most {longest} s ({delay} s)")
    within(delay + MOVE_SECONDS, "the primary has left", lambda: stack.database().get("primary") == zone, lost_at, 0.5)


class ZoneLoss:
    """The zone holds the ingress when it is lost."""

    def __init__(self, zone: str, fault: Callable[[str], float]) -> None:
        self.zone, self.survivor, self.fault = zone, lab.other(zone), fault
        stack.move_ingress(zone)
        self.word = unique_word()
        editor = Editor(zone)
        self.retracted, self.deleted = self.publish(editor), self.publish(editor)
        self.load = Load(is_impatient=True)

    def publish(self, editor: Editor) -> str:
        page = editor.create("", "Document", title=self.word, exclude_from_nav=True)
        editor.publish(page)
        return page

    def begin(self) -> Outage:
        load, zone, survivor = self.load, self.zone, self.survivor
        (backend,) = stack.containers(survivor, "backend")
        process = ("inspect", "--format", "{{.State.Pid}} {{.State.StartedAt}}", backend)
        before = lab.docker(survivor, *process)
        earlier_moves = recent_moves()
        # Its first requests after a start are slow.
        load.add_page(Editor(survivor))
        with load:
            # With shorter pauses they would saturate one Plone, and measure their own queue.
            users = [load.read_cached(), load.read_uncached(pause=0.7), load.edit(pause=0.5), load.search(pause=1)]
            load.wait_for_requests(2)
            # The purge of the page's last edit is repeated, and the reader refills only the holder's cache.
            time.sleep(max(0, load.edited_at + PURGE_REPEAT_SECONDS - time.monotonic()))
            wait_until_cached(load.page, load.page_word)
            lost_at = self.fault(zone)
            say(f"zone {zone} is lost")
            if self.fault is lab.cut_internet:
                if stack.database().get("primary") != survivor:
                    wait_for_move(survivor, lost_at, earlier_moves)
                load.wait_for_requests(3)
            else:
                self.wait_with_stranded_editor(users)
        show_decisions(lost_at)
        outage = Outage(*(outage_seconds(user, lost_at) for user in users))
        check(stack.ingress()["holder"] == survivor, f"zone {survivor} holds the address")
        check(lab.docker(survivor, *process) == before, f"the backend in zone {survivor} was not restarted")
        load.check_edits_kept(survivor)
        return outage

    def wait_with_stranded_editor(self, users: list[User]) -> None:
        """An editor inside a zone that is cut off still reaches its Plone, which must not acknowledge an edit now."""
        load, editor = self.load, Editor(self.zone)
        origin = "net" if self.fault is lab.crash else self.zone
        stranded = load.add("stranded edit", editor, lambda: load.add_page(editor), pause=1, origin=origin)
        load.wait_for_requests(5, users)
        stranded.stopping.set()
        editor.interrupt()

    def end(self) -> float:
        """Returns the seconds from the return until the search was right."""
        editor, title = Editor(self.survivor), unique_word()
        editor.edit(self.load.page, title=title)
        added = self.publish(editor)
        editor.retract(self.retracted)
        editor.delete(self.deleted)
        if self.zone == stack.SOLR_LEADER_ZONE and self.fault is not lab.cut_internet:
            check(stack.repair().get("awaitedServices") == ["solr-leader"], "the status shows that a repair is due")
            check(added not in Visitor(self.survivor).search(self.word), "the search misses a new page")
        elif self.fault is not lab.cut_internet:
            self.index_failed_save()
        returned_at = time.monotonic()
        lab.run("heal")
        lab.run("outside", "heal")
        lab.run("start", self.zone)
        seconds = within(REPAIR_SECONDS, "the search is right", lambda: self.is_search_right(added), returned_at, 1)
        stack.wait_until_healthy()
        wait_until_served()
        self.load.check_edits_kept(self.zone)
        wait_until_cached(self.load.page, title)
        wait_until("the repair has succeeded", lambda: not any(each["active"] for each in stack.repairs()))
        return seconds

    def index_failed_save(self) -> None:
        """Adds the entry that a backend leaves if it is lost after Solr has a new page and before the database has."""
        name, word = unique_word(), self.load.edit_word
        page = f"{self.load.folder}/{name}"
        (entry,) = ask_leader(f"select?q={word}&rows=1&wt=json")["response"]["docs"]
        del entry["_version_"]
        entry |= {"UID": name, "path_string": f"/Plone{page}", "SearchableText": word}
        body = json.dumps([entry])
        ask_leader("update?commit=true&wt=json", "--header=Content-Type: application/json", f"--post-data={body}")
        check(page in Editor(self.survivor).search(word), "the search lists a page whose save has failed")

    def is_search_right(self, added: str) -> bool:
        load, visitor, editor = self.load, Visitor(), Editor()
        if (found := visitor.search(self.word)) != {added}:
            raise Failure(f"visitors find {sorted(found)}, not only {added}")
        # Plone's own page fails on an entry without an item, and must not come from a cache.
        page = visitor.get(f"/@@search?SearchableText={self.word}")
        if added not in page.text or self.retracted in page.text or page.headers["X-Cache"] != "MISS":
            raise Failure("the search page is wrong")
        if editor.search(self.word) != {added, self.retracted}:
            raise Failure("editors do not find just the added and the retracted page")
        # A save that failed may have left an entry, or an item.
        if wrong := editor.search(load.edit_word) ^ editor.children(load.folder):
            raise Failure(f"the index and the folder differ in {sorted(wrong)}")
        return public_on_follower(self.word) == {added}
