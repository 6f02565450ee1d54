"""Divides a run into pieces of about equal duration. A piece's tests are consecutive, so they still share labs."""

import argparse
import fcntl
import re
from collections import Counter
from pathlib import Path
from statistics import mean

DURATIONS = Path(__file__).with_name("durations.txt")
# `Tests/run` runs these parts in one process, so that they share labs. Together they are called `nodes`.
NODE_PARTS = Path(__file__).with_name("node-parts.txt").read_text().split()
# For a test of a part in which none has been measured.
DEFAULT_SECONDS = 45


def pair(separator):
    """The type of an option with two ascending numbers."""

    def parse(text):
        match = re.fullmatch(rf"(\d+){separator}(\d+)", text)
        if not match or not 1 <= int(match[1]) <= int(match[2]):
            raise argparse.ArgumentTypeError(f"expected two ascending numbers such as 3{separator}24, not '{text}'")
        return int(match[1]), int(match[2])

    return parse


def function_of(node_id):
    return node_id.partition("[")[0]


def part_of(node_id):
    return node_id.partition("/")[0]


def run_of(node_id):
    """The name of the test's process in `Tests/run`."""
    return "nodes" if part_of(node_id) in NODE_PARTS else part_of(node_id)


def start_name(flavour):
    """The name under which the start of such a lab is recorded."""
    return f"start:{type(flavour).__module__}.{type(flavour).__name__}"


def read_durations(text):
    """The mean seconds for a case of each test function, and for the start of each kind of lab."""
    return {name: float(seconds) for name, seconds in map(str.split, text.splitlines())}


def estimate(node_id, durations):
    """A new test is taken to be like the others of its file, or of its part."""
    if seconds := durations.get(function_of(node_id)):
        return seconds
    for prefix in node_id.partition("::")[0], f"{part_of(node_id)}/":
        if similar := [seconds for name, seconds in durations.items() if name.startswith(prefix)]:
            return mean(similar)
    return DEFAULT_SECONDS


def piece(node_ids, number, count, durations, starts):
    """The positions of the tests whose middle falls into this share of the time, and their estimated seconds.

    `starts` has the `start_name` for each test that starts a lab.
    """
    seconds = [estimate(each, durations) + durations.get(starts.get(each), 0) for each in node_ids]
    share, elapsed, positions = sum(seconds) / count, 0, []
    for position, each in enumerate(seconds):
        if (elapsed + each / 2) // share == number - 1:
            positions.append(position)
        elapsed += each
    return positions, sum(seconds[position] for position in positions)


def ranges_by_part(node_ids, positions):
    """The value of --cases for each part, and for the parts of `nodes` together."""
    seen, numbers = Counter(), {}
    for position, part in enumerate(map(run_of, node_ids)):
        seen[part] += 1
        if position in positions:
            numbers.setdefault(part, []).append(seen[part])
    return {part: f"{each[0]}-{each[-1]}" for part, each in numbers.items()}


def rounded(seconds):
    """Whole seconds would overstate the many cases that end at once."""
    return round(seconds) if seconds >= 1 else max(0.1, round(seconds, 1))


class Recorder:
    """A pytest plugin that updates DURATIONS from the tests that pass.

    A lab's start is recorded apart from its first test, because another selection has another first test.
    """

    def __init__(self, starts):
        """`starts` gets the `start_name` and the seconds for each test that has started a lab."""
        self.starts = starts
        self.seconds, self.passed = Counter(), []

    def pytest_runtest_logreport(self, report):
        self.seconds[report.nodeid] += report.duration
        if report.when == "call" and report.passed:
            self.passed.append(report.nodeid)

    def pytest_sessionfinish(self):
        measured = {}
        for each in self.passed:
            seconds = self.seconds[each]
            if each in self.starts:
                name, start_seconds = self.starts[each]
                measured.setdefault(name, []).append(start_seconds)
                seconds -= start_seconds
            measured.setdefault(function_of(each), []).append(seconds)
        with DURATIONS.open("r+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            durations = read_durations(file.read())
            durations |= {name: rounded(mean(each)) for name, each in measured.items()}
            file.seek(0)
            file.writelines(f"{name} {seconds:g}\n" for name, seconds in sorted(durations.items()))
            file.truncate()
