"""Limits the recorded duration of the default tests on labs, so that a new default test must replace an old one."""

from collections import Counter

from shards import function_of, run_of

LIMIT_MINUTES = 18


class Violation(Exception):
    pass


def check(node_ids, starts, durations):
    """Returns a line with the sum. `starts` has the `start_name` for each test that starts a lab."""
    entries = [(each, function_of(each)) for each in node_ids]
    entries += starts.items()
    if missing := [(test, name) for test, name in entries if name not in durations]:
        names = ", ".join(dict.fromkeys(name for _, name in missing))
        tests = " ".join(dict.fromkeys(function_of(test) for test, _ in missing))
        raise Violation(
            f"Tests/System/durations.txt lacks these default tests or starts of their labs: {names}\n"
            f"remedy: mark the tests with pytest.mark.full, or run: Tests/System/run --record-durations {tests}"
        )
    seconds = Counter()
    for test, name in entries:
        seconds[run_of(test)] += durations[name]
    total, limit = round(seconds.total()), LIMIT_MINUTES * 60
    parts = ", ".join(f"{part} {each:.0f}" for part, each in seconds.most_common())
    summary = f"the default system tests have {total} recorded seconds, of at most {limit} ({parts})"
    if total > limit:
        raise Violation(
            f"{summary}\n"
            f"remedy: save {total - limit} s: mark a test with pytest.mark.full, or shorten one or let it share a lab,"
            " and run it with Tests/System/run --record-durations"
        )
    return summary
