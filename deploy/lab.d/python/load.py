"""Readers and editors that keep using the site while something happens to it."""

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Self

import lab
from checks import Failure, check, wait_until
from client import Editor, Visitor, unique_word
from walkthrough import wait_until_cached, wait_until_replicated, wait_until_served


@dataclass
class Attempt:
    began: float
    ended: float
    error: str | None


class User(threading.Thread):
    """Repeats one request and records every attempt."""

    def __init__(self, role: str, client: Visitor, action: Callable[[], object], pause: float, origin: str) -> None:
        super().__init__(name=f"{role} {client.place}", daemon=True)
        self.client, self.action, self.pause, self.origin = client, action, pause, origin
        self.attempts: list[Attempt] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        lab.join_network(self.origin)
        while not self.stopping.is_set():
            began, error = time.monotonic(), None
            try:
                self.action()
            except (Failure, ValueError, KeyError) as failure:  # The last two: a malformed response.
                error = str(failure)
            self.attempts.append(Attempt(began, time.monotonic(), error))
            self.stopping.wait(0.1 if error and self.client.is_impatient else self.pause)
        self.client.close()

    def successes(self, since: float = 0) -> list[Attempt]:
        return [each for each in self.attempts if each.began >= since and each.error is None]

    def errors(self, since: float = 0) -> list[str]:
        return [each.error for each in self.attempts if each.began >= since and each.error is not None]


class Load:
    """Creates a page to read and a folder to write to. Leaving the `with` block stops all users."""

    def __init__(self, is_impatient: bool = False) -> None:
        self.is_impatient = is_impatient
        self.users: list[User] = []
        self.page_word, self.edit_word = unique_word(), unique_word()
        self.acknowledged: set[str] = set()
        # Editors take turns. Simultaneous saves conflict in ZODB, and Zope waits for seconds before it retries.
        self.turn = threading.Lock()
        self.wait_for_site()
        editor = Editor("a")
        self.folder = editor.create("", "Folder", title="Edits", exclude_from_nav=True)
        self.page = editor.create("", "Document", title="Page", exclude_from_nav=True)
        editor.publish(self.page)
        # Only now, so that a Solr follower that has the word also has the page as published.
        editor.edit(self.page, title=self.page_word)
        self.edited_at = time.monotonic()
        self.wait_for_page()

    def wait_for_site(self) -> None:
        wait_until_served()

    def wait_for_page(self) -> None:
        wait_until_cached(self.page, self.page_word)
        wait_until_replicated(self.page_word)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for user in self.users:
            user.stopping.set()
        for user in self.users:
            user.join()

    def add(self, role: str, client: Visitor, action: Callable[[], object], pause: float, origin: str = "net") -> User:
        """By default the user is outside all zones."""
        user = User(role, client, action, pause, origin)
        self.users.append(user)
        user.start()
        return user

    def read_cached(self, zone: str | None = None) -> User:
        visitor = Visitor(zone, self.is_impatient)
        return self.add("cached page", visitor, lambda: visitor.get(self.page), pause=0.05)

    def read_uncached(self, zone: str | None = None, pause: float = 0.2) -> User:
        visitor = Visitor(zone, self.is_impatient)
        return self.add("uncached page", visitor, lambda: visitor.get_uncached(self.page), pause)

    def search(self, zone: str | None = None, pause: float = 0.3) -> User:
        visitor = Visitor(zone, self.is_impatient)

        def find_page() -> None:
            if visitor.search(self.page_word) != {self.page}:
                raise Failure(f"the search {visitor.place} did not find {self.page}")

        return self.add("search", visitor, find_page, pause)

    def add_page(self, editor: Editor) -> None:
        """Every edit is a new page, so that a later edit cannot hide a lost one."""
        self.acknowledged.add(editor.create(self.folder, "Document", title=self.edit_word))

    def edit(self, zone: str | None = None, pause: float = 0.2) -> User:
        editor = Editor(zone, self.is_impatient)

        def take_turn() -> None:
            with self.turn:
                self.add_page(editor)

        return self.add("saved edit", editor, take_turn, pause)

    def wait_for_requests(self, count: int, users: list[User] | None = None) -> None:
        now = time.monotonic()

        def have_succeeded() -> bool:
            for user in users or self.users:
                if len(user.successes(since=now)) < count:
                    raise Failure(f"{user.name}: {user.errors(since=now)[-1:] or 'no answer'}")
            return True

        wait_until(f"every user has had {count} more good answers", have_succeeded, seconds=90)

    def check_edits_kept(self, zone: str) -> None:
        lost = self.acknowledged - Editor(zone).children(self.folder)
        if lost:
            raise Failure(f"zone {zone} lacks acknowledged edits: {sorted(lost)}")
        check(self.acknowledged, f"zone {zone} has all {len(self.acknowledged)} acknowledged edits")

    def check_no_errors(self) -> None:
        if errors := [error for user in self.users for error in user.errors()]:
            raise Failure(f"{len(errors)} requests failed, among them:\n" + "\n".join(errors[:10]))
        count = sum(len(user.attempts) for user in self.users)
        check(count, f"none of {count} requests failed")
