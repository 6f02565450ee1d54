"""Rewrites a hunk whose lines have changed or moved, by a three-way merge of words."""

import difflib
import re
from dataclasses import replace
from pathlib import PurePath

from patches import PatchError, without_comments

# The share of equal words that the new place needs, and its lead over any other place.
LEAST_SIMILARITY = 0.7
LEAST_LEAD = 0.1


def refreshed(hunk, sources):
    """The hunk for the current source. Raises if its place is uncertain, or if the changes conflict."""
    file, current = locate(hunk, sources)
    merged = merge(*("\n".join(lines) for lines in (hunk.old, current, hunk.new)))
    if merged is None:
        raise PatchError(f"{hunk}: conflicts with a change in {file}; edit it by hand to fit:\n" + "\n".join(current))
    new, lines = [line for line in merged.splitlines() if line.strip()], []
    for kind, i1, i2, j1, j2 in difflib.SequenceMatcher(None, current, new, autojunk=False).get_opcodes():
        lines += [(" " if kind == "equal" else "-") + line for line in current[i1:i2]]
        lines += ["+" + line for line in new[j1:j2] if kind != "equal"]
    return replace(hunk, file=file, lines=lines)


def locate(hunk, sources):
    """The file and the lines that the hunk's old lines have become. Tries its own file, then its module."""
    module = PurePath(hunk.file).parts[:3]
    neighbours = [file for file in sources if PurePath(file).parts[:3] == module]
    for files in [hunk.file] if hunk.file in sources else [], neighbours:
        places = sorted((place for file in files for place in similar(hunk.old, file, sources[file])), reverse=True)
        if not places or places[0][0] < LEAST_SIMILARITY:
            continue
        best, file, start, lines = places[0]
        for similarity, other, other_start, other_lines in places[1:]:
            is_apart = other != file or other_start >= start + len(lines) or start >= other_start + len(other_lines)
            if is_apart and best - similarity < LEAST_LEAD:
                raise PatchError(
                    f"{hunk}: more than one place is similar; edit it by hand:\n"
                    f"{file}: {lines[0].strip()}\n{other}: {other_lines[0].strip()}"
                )
        return file, lines
    raise PatchError(f"{hunk}: nothing in {'/'.join(module)} is similar to these lines; edit it by hand")


def similar(old, file, source):
    """Yields (similarity, file, start, lines) for the runs of code lines that resemble `old`."""
    code = [line for line in without_comments(source).splitlines() if line.strip()]
    words = [re.findall(r"\w+|\S", line) for line in code]
    matcher = difflib.SequenceMatcher(None, b=re.findall(r"\w+|\S", " ".join(old)), autojunk=False)
    floor = LEAST_SIMILARITY - LEAST_LEAD
    for length in range(max(1, len(old) - 2), len(old) + 4):
        for start in range(len(code) - length + 1):
            matcher.set_seq1([word for line in words[start : start + length] for word in line])
            if matcher.real_quick_ratio() >= floor and matcher.quick_ratio() >= floor:
                yield matcher.ratio(), file, start, code[start : start + length]


def merge(base, current, patched):
    """Applies both sets of changes to `base`; None if they overlap. Renames carry over to the added code."""
    base, current, patched = (re.findall(r"\s+|\w+|.", "\n" + text) for text in (base, current, patched))
    ours, theirs = changes(base, current), changes(base, patched)
    renames = {
        base[start]: words[0]
        for start, end, words in ours
        if end - start == len(words) == 1 and base[start].isidentifier() and base[start] not in current
    }
    theirs = [(start, end, [renames.get(word, word) for word in words]) for start, end, words in theirs]
    merged, position = [], 0
    for start, end, words in sorted(ours + theirs, key=lambda change: change[:2]):
        if start < position:
            return None
        merged += base[position:start] + words
        position = end
    return "".join(merged + base[position:])


def changes(old, new):
    opcodes = difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes()
    return [(i1, i2, new[j1:j2]) for kind, i1, i2, j1, j2 in opcodes if kind != "equal"]
