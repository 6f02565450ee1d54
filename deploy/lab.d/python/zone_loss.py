"""The loss of a data zone under readers and editors, and its return."""

from collections.abc import Callable
from dataclasses import dataclass

import lab
import stack
from checks import check, say, wait_until
from client import Editor, unique_word
from load import Load, User
from walkthrough import wait_until_cached, wait_until_served


@dataclass
class Outage:
    """Seconds from the loss until the surviving zone answers each kind of request again."""

    page: float
    edit: float
    search: float


def recovery_seconds(user: User, lost_at: float) -> float:
    """Until the first good answer to a request that began after the loss and after the last failed request."""
    since = max([lost_at, *(each.ended for each in user.attempts if each.error is not None)])
    seconds = min((each.ended - lost_at for each in user.successes(since)), default=float("inf"))
    errors = user.errors()
    say(f"{user.name}: {seconds:.2f} s" + (f", after {len(errors)} errors; the last: {errors[-1]}" if errors else ""))
    return seconds


def lose(load: Load, zone: str, fault: Callable[[str], float]) -> Outage:
    survivor = lab.other(zone)
    (backend,) = stack.containers(survivor, "backend")
    process = ("inspect", "--format", "{{.State.Pid}} {{.State.StartedAt}}", backend)
    before = lab.docker(survivor, *process)
    with load:
        users = [load.read_uncached(survivor), load.edit(survivor, pause=0.2), load.search(survivor)]
        cached = load.read_cached(survivor)
        load.wait_for_requests(3)
        editor = Editor(zone)
        with load.turn:
            load.add_page(editor)
        editor.close()
        lost_at = fault(zone)
        say(f"zone {zone} is lost")
        # An editor inside a zone that is cut off still reaches its Plone, which must not acknowledge an edit now.
        origin = "c" if fault is lab.crash else zone
        stranded = load.add("stranded edit", editor, lambda: load.add_page(editor), pause=1, origin=origin)
        load.wait_for_requests(10, [*users, cached])
        stranded.stopping.set()
        stranded.client.interrupt()
    outage = Outage(*(recovery_seconds(user, lost_at) for user in users))
    check(lab.docker(survivor, *process) == before, f"the backend in zone {survivor} was not restarted")
    load.check_edits_kept(survivor)
    return outage


def bring_back(load: Load, zone: str) -> None:
    word = unique_word()
    Editor(lab.other(zone)).edit(load.page, title=word)
    lab.run("heal")
    lab.run("start", zone)
    stack.wait_until_healthy()
    wait_until_served()
    load.check_edits_kept(zone)
    wait_until_cached(load.page, word)
    repair_index(load, zone)


def repair_index(load: Load, zone: str) -> None:
    editor = Editor(zone)
    if zone == stack.SOLR_LEADER_ZONE:
        # collective.solr has dropped the updates that it could not deliver.
        editor.get(f"{load.folder}/@@solr-maintenance/reindex")
    # Solr is updated before the database commits, so a failed save may have left an entry.
    editor.get("/@@solr-maintenance/cleanup")
    wait_until(
        "a search finds every acknowledged edit, and only pages that exist",
        lambda: load.acknowledged <= editor.search(load.edit_word) <= editor.children(load.folder),
    )
