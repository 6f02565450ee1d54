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


def read_durations(text):
    """The mean seconds for a case of each test function, with the start of its lab."""
    return {name: int(seconds) for name, seconds in map(str.split, text.splitlines())}


def estimate(node_id, durations):
    """A new test is taken to be like the others of its file, or of its part."""
    if seconds := durations.get(function_of(node_id)):
        return seconds
    for prefix in node_id.partition("::")[0], f"{part_of(node_id)}/":
        if similar := [seconds for name, seconds in durations.items() if name.startswith(prefix)]:
            return mean(similar)
    return DEFAULT_SECONDS


def piece(node_ids, number, count, durations):
    """The positions of the tests whose middle falls into this share of the time, and their estimated seconds."""
    seconds = [estimate(each, durations) for each in node_ids]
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


class Recorder:
    """A pytest plugin that updates DURATIONS from the tests that pass."""

    def __init__(self):
        self.seconds, self.passed = Counter(), []

    def pytest_runtest_logreport(self, report):
        self.seconds[report.nodeid] += report.duration
        if report.when == "call" and report.passed:
            self.passed.append(report.nodeid)

    def pytest_sessionfinish(self):
        measured = {}
        for each in self.passed:
            measured.setdefault(function_of(each), []).append(self.seconds[each])
        with DURATIONS.open("r+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            durations = read_durations(file.read())
            durations |= {name: max(1, round(mean(each))) for name, each in measured.items()}
            file.seek(0)
            file.writelines(f"{name} {seconds}\n" for name, seconds in sorted(durations.items()))
            file.truncate()
