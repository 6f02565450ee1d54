"""The options, the selection of tests and the lab fixture of all system tests."""

import re
import signal
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import budget
import cluster
import conda_forge
import evidence
import lab
import pytest
import shards
from checks import Failure
from labs import Labs

HERE = Path(__file__).parent
ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

labs = Labs()
# Lines for the summary, on the labs and logs that were kept.
notes = []
# The tests that --left-out has deselected.
left_out = []
# The name and the seconds of each start of a lab, by the node id of its first test.
measured_starts = {}


def pytest_addoption(parser):
    group = parser.getgroup("tercet", "Tercet's system tests")
    group.addoption("--full", action="store_true", help="also run the tests that are marked 'full'")
    group.addoption("--matching", metavar="REGEX", help="only the tests whose node id matches, 'full' ones included")
    group.addoption(
        "--left-out", type=Path, metavar="FILE", help="leave out tests that lack conda-forge's programs; note it there"
    )
    group.addoption("--shard", type=shards.pair("/"), metavar="K/N", help="only the Kth of N pieces of equal duration")
    group.addoption("--shard-plan", type=Path, metavar="FILE", help="write the piece's parts and their --cases there")
    group.addoption("--cases", type=shards.pair("-"), metavar="FIRST-LAST", help="only these tests, counted from 1")
    group.addoption("--record-durations", action="store_true", help="update durations.txt from the tests that pass")
    group.addoption("--check-budget", action="store_true", help="only check the sum of the recorded durations")
    group.addoption("--keep", action="store_true", help="stop at the first failure and leave its lab running")
    group.addoption(
        "--postgres", type=int, choices=cluster.BINARIES, help="the database tests' major version (default: Debian's)"
    )
    group.addoption(
        "--public-stacks", type=Path, metavar="DIRECTORY", help="deploy plone-classic.yml and plone.org.yml from there"
    )


def pytest_configure(config):
    # All these directories are on the module search path, where one module would hide the other.
    names = Counter(file.name for file in [*HERE.rglob("*.py"), *Path(lab.__file__).parent.glob("*.py")])
    if repeated := [name for name, count in names.items() if count > 1 and name != "conftest.py"]:
        raise pytest.UsageError(f"two modules of the system tests are called {repeated[0]}; rename one")
    config.addinivalue_line("markers", "needs(*sets): the sets of conda_forge.py that the test needs")
    if config.option.keep:
        config.option.maxfail = 1
    if config.option.record_durations:
        config.pluginmanager.register(shards.Recorder(measured_starts))
    for number in ENDING_SIGNALS:
        signal.signal(number, interrupt)


def ignore_signals():
    """A second Ctrl-C must not leave half a lab."""
    for number in ENDING_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def interrupt(*_):
    ignore_signals()
    raise KeyboardInterrupt


# Selection and order


def pytest_generate_tests(metafunc):
    if marker := metafunc.definition.get_closest_marker("lab"):
        variants = marker.args[0].variants(metafunc.config.option)
        if len(variants) > 1:
            metafunc.parametrize("running_lab", variants.values(), indirect=True, ids=list(variants))


def flavour_of(item):
    if hasattr(item, "callspec") and "running_lab" in item.callspec.params:
        return item.callspec.params["running_lab"]
    marker = item.get_closest_marker("lab")
    return next(iter(marker.args[0].variants(item.config.option).values())) if marker else None


def lab_option(item, name, default):
    marker = item.get_closest_marker("lab")
    return marker.kwargs.get(name, default) if marker else default


def needs_of(item):
    flavour = flavour_of(item)
    return {*(flavour.needs if flavour else ()), *(name for mark in item.iter_markers("needs") for name in mark.args)}


def leave_out(items, file):
    """Returns the tests that have their programs, and appends a line on the others to the file."""
    left_out.extend(item for item in items if conda_forge.missing(needs_of(item)))
    if left_out:
        parts = ", ".join(sorted({item.path.parent.name for item in left_out}))
        names = ", ".join(item.name for item in left_out) if len(left_out) <= 3 else f"{len(left_out)} tests"
        programs = ", ".join(conda_forge.missing(set().union(*map(needs_of, left_out))))
        with file.open("a") as stream:
            print(f"{names} of {parts} ({programs})", file=stream)
        notes.extend(f"left out: {item.nodeid}" for item in left_out)
    return [item for item in items if item not in left_out]


def items_named_by(argument, items):
    path, _, name = argument.partition("::")
    below = [item for item in items if item.path.is_relative_to(Path(path).resolve())]
    return [item for item in below if name in ("", item.name, item.originalname)]


def select(config, items):
    options = config.option
    items = [item for item in items if options.public_stacks or "public_stacks" not in item.fixturenames]
    if options.matching:
        return [item for item in items if re.search(options.matching, item.nodeid)]
    if options.full or options.keyword or options.markexpr:
        return items
    selected = {item for item in items if not item.get_closest_marker("full")}
    # An argument that names only marked tests asks for them.
    named = [items_named_by(argument, items) for argument in config.args]
    selected.update(*[group for group in named if selected.isdisjoint(group)])
    return [item for item in items if item in selected]


def pytest_collection_modifyitems(config, items):
    """Deselects, because a skipped test counts as a failure."""
    selected = in_order(select(config, items))
    if config.option.shard:
        selected = shard_of(selected, config.option)
    if config.option.cases:
        first, last = config.option.cases
        selected = selected[first - 1 : last]
    if config.option.left_out:
        selected = leave_out(selected, config.option.left_out)
    config.hook.pytest_deselected(items=[item for item in items if item not in selected])
    items[:] = selected


def planned_starts(items):
    """The `start_name` for each test that starts a lab in `Tests/run`, if all tests pass."""
    starts, running = {}, None
    for item in items:
        flavour = flavour_of(item)
        needed = shards.run_of(item.nodeid), flavour
        if flavour is not None and needed != running:
            starts[item.nodeid] = shards.start_name(flavour)
        running = needed if lab_option(item, "reusable", True) else None
    return starts


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session):
    """--check-budget runs no test. After an error in the collection, pytest's own loop reports it and runs none."""
    if not session.config.option.check_budget or session.testsfailed:
        return None
    durations = shards.read_durations(shards.DURATIONS.read_text())
    try:
        notes.append(budget.check([item.nodeid for item in session.items], planned_starts(session.items), durations))
    except budget.Violation as violation:
        raise pytest.UsageError(str(violation)) from None
    return True


def shard_of(items, options):
    node_ids = [item.nodeid for item in items]
    durations = shards.read_durations(shards.DURATIONS.read_text())
    positions, seconds = shards.piece(node_ids, *options.shard, durations, planned_starts(items))
    notes.append(f"this piece has {len(positions)} of {len(items)} tests, and should take {seconds / 60:.0f} minutes")
    if options.shard_plan:
        ranges = shards.ranges_by_part(node_ids, positions)
        options.shard_plan.write_text("".join(f"{part} {cases}\n" for part, cases in ranges.items()))
    return [items[position] for position in positions]


def in_order(items):
    """Tests that can share a lab follow each other. The parts of `nodes` share labs, and are mixed by file name."""

    def file_place(item):
        run = shards.run_of(item.nodeid)
        return runs.index(run), item.path.name if run == "nodes" else ""

    def group(item):
        return shards.run_of(item.nodeid), flavour_of(item)

    def place(item):
        return groups.index(group(item)), not lab_option(item, "first", False), not lab_option(item, "reusable", True)

    runs = [shards.run_of(item.nodeid) for item in items]
    items = sorted(items, key=file_place)
    groups = [group(item) for item in items]
    return sorted(items, key=place)


def pytest_runtest_setup(item):
    if programs := conda_forge.missing(needs := sorted(needs_of(item))):
        pytest.fail(f"missing: {', '.join(programs)}; run: deploy/install {' '.join(needs)}", pytrace=False)


# The lab


@pytest.fixture(autouse=True)
def running_lab(request):
    """The lab that the test's `lab` marker asks for. A test without the marker runs without a lab."""
    flavour = flavour_of(request.node)
    if flavour is None:
        labs.take_down()
        yield None
        return
    if labs.flavour is None:
        try:
            cluster.check_lab_is_unused()
        except Failure as failure:
            pytest.exit(str(failure), pytest.ExitCode.USAGE_ERROR)
    is_new, began = not labs.can_reuse(flavour), time.monotonic()
    created = labs.provide(flavour)
    if is_new:
        measured_starts[request.node.nodeid] = shards.start_name(flavour), time.monotonic() - began
    with ExitStack() as resources:
        yield flavour.begin(created, resources)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item):
    """Called only if the test's function has passed."""
    if flavour := flavour_of(item):
        flavour.end(item.funcargs["running_lab"])
        labs.is_reusable = lab_option(item, "reusable", True)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if not report.failed or labs.flavour is None:
        return
    labs.is_reusable = False
    if lab.DIRECTORY.exists():
        directory, texts = evidence.keep(item.name, f"{report.capstdout}\n{report.longreprtext}\n")
        report.sections += texts.items()
        notes.append(f"the logs of {item.name} are in {directory}")


@pytest.hookimpl(hookwrapper=True, trylast=True)
def pytest_sessionfinish(session):
    ignore_signals()
    if left_out and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
        session.exitstatus = pytest.ExitCode.OK
    # After an interruption, the test's fixtures end here.
    yield
    if session.config.option.keep and session.testsfailed and labs.flavour is not None:
        notes.append(f"the lab is running: TERCET_LAB_NAME={lab.NAME} TERCET_LAB={lab.DIRECTORY} deploy/lab status")
        labs.resources.close()
    else:
        labs.take_down()


def pytest_terminal_summary(terminalreporter):
    for note in notes:
        terminalreporter.write_line(note)
