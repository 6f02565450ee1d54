"""Reads planted bugs from their patch files, and applies them to source text. README.md describes the format."""

import itertools
import re
import zlib
from dataclasses import dataclass, field
from pathlib import Path

SWITCH = "PLANTED"
HEADERS = ("Scenario", "Invariant", "Includes")


class PatchError(Exception):
    pass


@dataclass
class Hunk:
    patch: Path
    # The line of its `@@` in the patch.
    number: int
    file: str
    lines: list[str] = field(default_factory=list)

    def __str__(self):
        return f"{self.patch}:{self.number}"

    @property
    def old(self):
        return [line[1:] for line in self.lines if line[0] != "+"]

    @property
    def new(self):
        return [line[1:] for line in self.lines if line[0] != "-"]

    def matches(self, source):
        """Every run of whole lines that equals the old ones, ignoring white space and comment lines."""
        body = r"\s*".join(f"({line_pattern(line)})" for line in self.old)
        # The lookahead finds overlapping matches too.
        return list(re.finditer(rf"^(?=[ \t]*{body}[ \t]*$)", without_comments(source), re.MULTILINE))

    def edits(self, source):
        """The changes to the source, as (start, end, replacement)."""
        found = self.matches(source)
        if not found:
            raise PatchError(f"{self}: these lines are not in {self.file}; run: Tests/Planted/plant refresh")
        if len(found) > 1:
            numbers = ", ".join(str(source.count("\n", 0, match.start()) + 1) for match in found)
            raise PatchError(f"{self}: matches {self.file} at lines {numbers}; add a line of context")
        match, edits, passed = found[0], [], 0
        for is_context, run in itertools.groupby(self.lines, key=lambda line: line[0] == " "):
            lines = list(run)
            added = "\n".join(line[1:] for line in lines if line[0] == "+")
            count = sum(line[0] != "+" for line in lines)
            if is_context:
                pass
            elif count:
                edits.append((match.start(passed + 1), match.end(passed + count), added.lstrip()))
            elif passed:
                edits.append((match.end(passed), match.end(passed), "\n" + added))
            else:
                edits.append((match.start(), match.start(), added + "\n"))
            passed += count
        return edits


@dataclass
class Bug:
    patch: Path
    summary: str
    headers: dict[str, str]
    hunks: list[Hunk]

    @property
    def name(self):
        return self.patch.stem

    @property
    def area(self):
        return self.patch.parent.name

    @property
    def id(self):
        """Depends only on the name, so that a new bug does not change the other patched files."""
        return zlib.crc32(self.name.encode())


def line_pattern(line):
    pattern = ""
    for token in re.findall(r"\w+|\S", line):
        pattern += rf"\s*\b{token}\b" if re.match(r"\w", token) else rf"\s*{re.escape(token)}"
    return pattern.removeprefix(r"\s*")


def without_comments(source):
    """Replaces comment lines with spaces, which keeps every offset."""
    return re.sub(r"(?m)^[ \t]*//.*$", lambda comment: " " * len(comment[0]), source)


def parse(patch, text):
    summary, headers, hunks = [], {}, []
    for number, line in enumerate(text.splitlines(), 1):
        key, _, value = line.partition(": ")
        if not line.strip() or line.startswith("#"):
            continue
        if line.startswith("@@ "):
            hunks.append(Hunk(patch, number, line[3:].strip()))
        elif hunks and line[0] in " +-" and line[1:].strip():
            hunks[-1].lines.append(line)
        elif hunks:
            raise PatchError(f"{patch}:{number}: expected `@@ FILE`, or code after a space, `+` or `-`")
        elif key in HEADERS:
            headers[key] = value.strip()
        elif re.fullmatch(r"[A-Z]\w+", key) and value:
            raise PatchError(f"{patch}:{number}: unknown header {key}; there are: {', '.join(HEADERS)}")
        else:
            summary.append(line.strip())
    if not summary:
        raise PatchError(f"{patch}:1: begin with a line that says what the bug is")
    for hunk in hunks:
        if not hunk.old or all(line[0] == " " for line in hunk.lines):
            raise PatchError(f"{hunk}: a hunk needs a change, and a line of the source to find its place")
    if not any(line[0] == "+" and re.search(rf"\b{SWITCH}\b", line) for hunk in hunks for line in hunk.lines):
        raise PatchError(f"{patch}: no added line uses {SWITCH}, so nothing switches the bug on")
    return Bug(patch, " ".join(summary), headers, hunks)


def condition(bug, bugs):
    """The Swift expression that replaces the switch in this bug's patch."""
    owners = [bug] + [other for other in bugs if other.headers.get("Includes") == bug.name]
    return "(" + " || ".join(f"isPlanted({owner.id})" for owner in owners) + ")"


def apply(bugs, sources):
    """The patched text of each file that the bugs change. All hunks refer to the unpatched `sources`."""
    edits, errors = {}, []
    for bug in bugs:
        for hunk in bug.hunks:
            try:
                if hunk.file not in sources:
                    raise PatchError(f"{hunk}: there is no file {hunk.file}; run: Tests/Planted/plant refresh")
                for start, end, text in hunk.edits(sources[hunk.file]):
                    text = re.sub(rf"\b{SWITCH}\b", condition(bug, bugs), text)
                    edits.setdefault(hunk.file, []).append((start, end, text, str(hunk)))
            except PatchError as error:
                errors.append(str(error))
    patched = {}
    for file, changes in edits.items():
        text, position, previous = "", 0, None
        for start, end, replacement, hunk in sorted(changes, key=lambda change: change[:2]):
            if start < position:
                errors.append(f"{hunk}: changes the same lines as {previous}; add a line instead, or use Includes")
            text += sources[file][position:start] + replacement
            position, previous = end, hunk
        patched[file] = text + sources[file][position:]
    if errors:
        raise PatchError("\n".join(errors))
    return patched
