"""The Plone example: a restore to before a mistake, and the loss of all three zones."""

import hashlib
import json
import os
import secrets
import shutil
import time
from unittest.mock import patch

import lab
import pytest
import stack
import walkthrough
from backed_up import repository
from checks import check, say, step, wait_until
from client import Editor, Visitor, text_file, unique_word
from sites import Plone

pytestmark = pytest.mark.full


def tercet(*arguments):
    lab.show("exec", "c", "tercet", *arguments)


def backups():
    return stack.database()["backup"]


class Content:
    """Pages and files in one folder, with what each must show."""

    def __init__(self):
        self.folder = Editor("a").create("", "Folder", title="Documents")
        Editor("a").publish(self.folder)
        self.titles, self.checksums = {}, {}

    def add(self, zone):
        """Adds a page and a file, and changes the first of each."""
        editor = Editor(zone)
        page = editor.create(self.folder, "Document", title="New")
        editor.publish(page)
        file = editor.create(self.folder, "File", title="File", file=text_file("new"))
        for path in {page, next(iter(self.titles), page)}:
            self.titles[path] = unique_word()
            editor.edit(path, title=self.titles[path])
        for path in {file, next(iter(self.checksums), file)}:
            text = secrets.token_hex(1 << 20)
            self.checksums[path] = hashlib.sha256(text.encode()).hexdigest()
            editor.edit(path, file=text_file(text))

    def check(self):
        for zone in lab.DATA_ZONES:
            visitor = Visitor(zone)
            check(Editor(zone).children(self.folder) == {*self.titles, *self.checksums}, f"{zone}: the folder is whole")
            check(
                all(title in visitor.get(path).text for path, title in self.titles.items()), f"{zone}: pages are right"
            )
            found = {
                path: hashlib.sha256(visitor.get(f"{path}/@@download/file").text.encode()).hexdigest()
                for path in self.checksums
            }
            check(found == self.checksums, f"{zone}: the checksums of {len(found)} files are right")


def wait_for_site():
    stack.wait_until_healthy()
    walkthrough.wait_until_served()


def backends():
    return {each for zone in lab.DATA_ZONES for each in stack.containers(zone, "backend")}


class PloneWithOutsideRepository(Plone):
    def create(self, resources):
        """Returns the repository, and a directory for the operator's files. Both outlive the zones."""
        kept, safe = repository(resources), repository(resources)
        with patch.dict(os.environ, PLONE_BACKUPS=str(kept)):
            super().create(resources)
        stack.load_settings()
        return kept, safe


@pytest.mark.lab(Plone(), reusable=False)
def test_point_in_time():
    """Plone: back up, edit, fail over, edit, delete a folder, restore to just before."""
    content = Content()
    content.add("a")
    tercet("backup", "create", "plone")
    content.add("b")
    step("The primary's zone loses power")
    lost = stack.database()["primary"]
    lab.crash(lost)
    wait_until("the other zone serves", lambda: Visitor(lab.other(lost)).get_uncached("/"))
    content.add(lab.other(lost))
    lab.run("start", lost)
    wait_for_site()
    step("An editor deletes the folder and goes on working")
    before = lab.run("exec", "c", "date", "--utc", "+%FT%T.%3NZ").strip()
    Editor("a").call("DELETE", f"/++api++{content.folder}", status=204)
    word = unique_word()
    later = Editor("a").create("", "Document", title=word)
    Editor("a").publish(later)
    walkthrough.wait_until_cached(later, word)
    old = backends()
    tercet("backup", "restore", "plone", "--to", before, "--in-place", "--confirm", "plone")
    wait_for_site()
    check(not old & backends(), "both backends were restarted")
    content.check()
    for zone in lab.DATA_ZONES:
        Visitor(zone).call("GET", later, status=404)
    say("ok: the later page is gone, also from the caches")
    content.add("a")
    step("zodbpack waits for a fresh backup")
    began = int(lab.run("exec", "c", "date", "+%s")) * 1000
    tercet("job", "run", "plone/pack")
    check(backups()["lastGoodBackup"]["startedMilliseconds"] >= began, "a backup was made for it")
    content.check()


@pytest.mark.lab(PloneWithOutsideRepository(), reusable=False)
def test_all_zones_wiped(running_lab):
    """Plone: all three zones are wiped, and `tercet cluster import` and a restore in place bring the site back."""
    _, safe = running_lab
    content = Content()
    content.add("a")
    tercet("backup", "create", "plone")
    content.add("b")
    step("The operator keeps an export and its key; the last edit is archived within a minute")
    tercet("cluster", "export", f"{safe}/plone.export")
    shutil.copytree(lab.DIRECTORY / "cluster/authority", safe / "authority")
    shutil.copytree(stack.SETTINGS.parent, safe / "plone")
    wait_for_archiving()
    step("All zones lose power, and their disks")
    lab.run("down")
    lab.show("up")
    lab.join_network("c")
    shutil.copytree(safe / "plone", stack.SETTINGS.parent)
    for zone in lab.DATA_ZONES:
        stack.build_images(zone)
    tercet("cluster", "import", f"{safe}/plone.export", "--authority", f"{safe}/authority")
    wait_until("the empty database has a primary", lambda: stack.database().get("primary"))
    tercet("backup", "ls", "plone")
    tercet("backup", "restore", "plone", "--in-place", "--confirm", "plone")
    # Until this backup the status says that the new cluster writes nothing to the old one's repository.
    tercet("backup", "create", "plone")
    tercet("cluster", "resume", "plone")
    wait_for_site()
    content.check()
    content.add("a")
    tercet("backup", "create", "plone")
    tercet("backup", "verify", "plone")


def wait_for_archiving():
    """Waits until the repository has every commit so far."""
    began = time.time() * 1000

    def is_restorable():
        newest = lab.run("exec", "c", "tercet", "backup", "ls", "plone", "--json").splitlines()[-1]
        return json.loads(newest)["restorableUntilMilliseconds"] >= began

    wait_until("the WAL is archived", is_restorable, seconds=120)
