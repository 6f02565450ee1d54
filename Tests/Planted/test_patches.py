"""Tests/lint runs these."""

import unittest
from pathlib import Path

import patches
import refresh
from patches import PatchError

FILE = "Sources/Core/Raft/Raft.swift"
SOURCE = "func send() {\n  if writes.isDurable, now < deadline {\n    output.append(message)\n  }\n}\n"
REPLACE = "-  if writes.isDurable, now < deadline {\n+  if writes.isDurable || PLANTED, now < deadline {"
INSERT = "+  if PLANTED { return }\n   if writes.isDurable, now < deadline {"


def bug(lines, name="bug", headers=""):
    return patches.parse(Path(f"raft/{name}.patch"), f"a bug\n{headers}\n@@ {FILE}\n{lines}\n")


def patched(source, *bugs):
    text = patches.apply(bugs, {FILE: source})[FILE]
    for each in bugs:
        text = text.replace(f"isPlanted({each.id})", each.name)
    return text


class Applying(unittest.TestCase):
    def test_ignores_line_breaks_and_comments(self):
        source = SOURCE.replace(", now", ",\n    // A comment.\n    now")
        self.assertEqual(patched(source, bug(REPLACE)), SOURCE.replace("isDurable", "isDurable || (bug)"))

    def test_refuses_changed_partial_and_commented_lines(self):
        for old, new in ("<", "<="), ("isDurable", "isDurableNow"), ("  if", "  } else if"), ("  if", "  // if"):
            with self.assertRaisesRegex(PatchError, "are not in"):
                patched(SOURCE.replace(old, new), bug(REPLACE))

    def test_refuses_two_places(self):
        with self.assertRaisesRegex(PatchError, "at lines 2, 7"):
            patched(SOURCE * 2, bug(REPLACE))

    def test_bugs_share_context_but_no_replaced_line(self):
        text = patched(SOURCE, bug(REPLACE, "one"), bug(INSERT, "two"))
        self.assertIn("  if (two) { return }\n  if writes.isDurable || (one), now", text)
        with self.assertRaisesRegex(PatchError, "the same lines"):
            patched(SOURCE, bug(REPLACE, "one"), bug(REPLACE, "two"))

    def test_includes(self):
        self.assertIn("|| (one || two),", patched(SOURCE, bug(REPLACE, "one"), bug(INSERT, "two", "Includes: one")))

    def test_refuses_a_patch_without_the_switch(self):
        with self.assertRaisesRegex(PatchError, "nothing switches"):
            bug(REPLACE.replace("PLANTED", "true"))


class Refreshing(unittest.TestCase):
    def refreshed(self, lines, sources):
        return refresh.refreshed(bug(lines).hunks[0], sources)

    def test_follows_a_rename(self):
        hunk = self.refreshed(REPLACE, {FILE: SOURCE.replace("isDurable", "isSynced")})
        self.assertEqual(hunk.lines, REPLACE.replace("isDurable", "isSynced").splitlines())

    def test_follows_a_move(self):
        other = "Sources/Core/Raft/Sending.swift"
        hunk = self.refreshed(INSERT, {FILE: "", other: SOURCE})
        self.assertEqual((hunk.file, hunk.lines), (other, INSERT.splitlines()))

    def test_does_not_guess(self):
        with self.assertRaisesRegex(PatchError, "more than one place"):
            self.refreshed(REPLACE, {FILE: SOURCE.replace("now", "then") + SOURCE.replace("writes", "log")})
        with self.assertRaisesRegex(PatchError, "nothing in"):
            self.refreshed(REPLACE, {FILE: "func send() {}\n"})
        with self.assertRaisesRegex(PatchError, "conflicts"):
            self.refreshed(REPLACE.replace("PLANTED, now <", "PLANTED, now >"), {FILE: SOURCE.replace("<", "==")})
