"""The division of a full run into pieces, and the budget of the default run. They need no lab."""

import random

import budget
import pytest
import shards


def test_each_test_is_in_one_piece():
    chance = random.Random(1)
    tests = [f"{part}/test_{number // 9}.py::test_{number // 3}[{number}]" for part in "abc" for number in range(40)]
    durations = {shards.function_of(each): chance.randint(1, 300) for each in chance.sample(tests[:80], 20)}
    for count in 1, 2, 7, 150:
        pieces = [shards.piece(tests, number, count, durations, {}) for number in range(1, count + 1)]
        chosen = []
        for positions, seconds in pieces:
            assert seconds <= sum(each for _, each in pieces) / count + max(durations.values())
            for part, cases in shards.ranges_by_part(tests, positions).items():
                first, last = shards.pair("-")(cases)
                chosen += [each for each in tests if each.startswith(part)][first - 1 : last]
        assert chosen == tests


def test_parts_of_nodes_have_one_range():
    tests = [f"{part}/test_a.py::test_a" for part in ("lab", "routes", "access", "routes", "swarm")]
    assert shards.ranges_by_part(tests, [0, 1, 2, 3]) == {"lab": "1-1", "nodes": "1-3"}


def test_budget():
    """Each case and each start of a lab counts, and must have been recorded."""
    tests = ["a/test_a.py::test_a[1]", "a/test_a.py::test_a[2]"]
    starts = {tests[0]: "start:shop.Shop"}
    durations = {"a/test_a.py::test_a": 20, "start:shop.Shop": budget.LIMIT_MINUTES * 60 - 40}
    budget.check(tests, starts, durations)
    with pytest.raises(budget.Violation, match="save 20 s"):
        budget.check([*tests, "a/test_a.py::test_a[3]"], starts, durations)
    for name in durations:
        with pytest.raises(budget.Violation, match=f"lacks .*: {name}\n"):
            budget.check(tests, starts, {key: each for key, each in durations.items() if key != name})
