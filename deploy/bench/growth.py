"""Runs the everyday commands, API routes and Swarm API calls at a usual size and at ten times that, on a lab of its
own. It exits with 1 if a case fails, if ten times the input costs more than fifteen times the processor time, if a
reader's memory grows with a log, or if reading a log takes more than twice as long as 'docker logs'."""

import argparse
import json
import re
import signal
import sys
from contextlib import redirect_stdout, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path

import cluster
import lab
from checks import Failure, say
from growth_cases import DIMENSIONS, prepare_lab
from growth_meter import Case, Cost, Meter, run

FACTOR = 10
MOST_PROCESSOR_RATIO = 15
MOST_LOG_TIME_RATIO = 2
# The larger log has 18 MB more.
MOST_LOG_MEMORY_GROWTH_MIB = 8
RESOLUTION_MS = 1


@dataclass
class Result:
    dimension: str
    case: Case
    # By size, the smaller first.
    costs: dict[int, Cost] = field(default_factory=dict)
    failures: list[str] = field(default_factory=list)

    @property
    def ratio(self) -> float | None:
        """The growth of the processor time of Tercet's programs. The time of `curl` or `docker` would dilute it."""
        if len(self.costs) < 2:
            return None
        is_own_client = Path(self.case.command.arguments[0]).name == "tercet"
        usual, large = (cost.managers_ms + (cost.client_ms if is_own_client else 0) for cost in self.costs.values())
        # The managers' work at rest comes in bursts, so a time below the subtracted one may be chance.
        return large / max(usual, self.costs[min(self.costs)].idle_ms, RESOLUTION_MS)


def is_reference(case: Case) -> bool:
    return case.name.startswith("docker logs")


def misses(result: Result, results: dict[str, Result]) -> list[str]:
    """The limits that a case exceeds. `results` are those of its dimension, by name."""
    if result.ratio is None or is_reference(result.case):
        return []
    found = []
    usual, large = result.costs.values()
    if result.ratio > MOST_PROCESSOR_RATIO:
        found.append(f"ten times the input takes {result.ratio:.1f} times the processor time")
    if result.case.log_lines is not None:
        growths = {"client": large.client_mib - usual.client_mib, "manager": large.manager_mib - usual.manager_mib}
        for side, growth in growths.items():
            if growth > MOST_LOG_MEMORY_GROWTH_MIB:
                found.append(f"the {side}'s memory grows by {growth:.0f} MiB")
    if result.case.reference and (docker := results[result.case.reference].costs.get(max(result.costs))):
        if (slowness := large.wall_ms / docker.wall_ms) > MOST_LOG_TIME_RATIO:
            found.append(f"it takes {slowness:.1f} times as long as 'docker logs'")
    return found


def measure_dimension(name: str, pattern: re.Pattern[str], meter: Meter) -> list[Result]:
    dimension = DIMENSIONS[name]
    results: dict[str, Result] = {}
    for size in dimension.usual_size, FACTOR * dimension.usual_size:
        say(f"{name}: {size}")
        for case in dimension.cases(size):
            if not pattern.search(case.name) and not is_reference(case):
                continue
            result = results.setdefault(case.name, Result(name, case))
            try:
                result.costs[size] = meter.measure(case)
            except Failure as failure:
                result.failures.append(f"at {size}: {failure}")
                # The command may have made its change, or may not.
                if case.undo:
                    with suppress(Failure):
                        run(case.undo)
    for result in results.values():
        result.failures += misses(result, results)
    return list(results.values())


def print_table(results: list[Result]) -> None:
    columns = ["wall ms", "client ms", "managers ms", "client MiB", "manager MiB"]
    dimension = results[0].dimension
    size = DIMENSIONS[dimension].usual_size
    print(f"\n{f'{dimension}: {size} and {FACTOR * size}':<48}{''.join(f'{each:>16}' for each in columns)}{'ratio':>8}")
    for result in results:
        figures = [
            [cost.wall_ms, cost.client_ms, cost.managers_ms, cost.client_mib, cost.manager_mib]
            for cost in result.costs.values()
        ]
        cells = [" / ".join(f"{value:.0f}" for value in values) for values in zip(*figures, strict=True)]
        ratio = "" if result.ratio is None or is_reference(result.case) else f"{result.ratio:.1f}"
        print(f"{result.case.name:<48}{''.join(f'{cell:>16}' for cell in cells)}{ratio:>8}", flush=True)
        for failure in result.failures:
            print(f"    FAILED: {failure}", flush=True)


def document(result: Result) -> dict[str, object]:
    return {
        "dimension": result.dimension,
        "case": result.case.name,
        "costs": [{"size": size} | asdict(cost) for size, cost in result.costs.items()],
        "ratio": None if is_reference(result.case) else result.ratio,
        "failures": result.failures,
    }


def measure_all(options: argparse.Namespace) -> list[Result]:
    cluster.check_lab_is_unused()
    lab.run("down")
    results: list[Result] = []
    try:
        lab.run("up")
        prepare_lab()
        meter = Meter()
        for name in DIMENSIONS:
            if name in (options.dimensions or DIMENSIONS) and (found := measure_dimension(name, options.cases, meter)):
                print_table(found)
                results += found
    finally:
        lab.run("down")
    return results


def regular_expression(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"'{text}' is not a regular expression: {error}") from error


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench/growth", description=__doc__)
    parser.add_argument("dimensions", nargs="*", metavar="DIMENSION", help=f"{', '.join(DIMENSIONS)} (default: all)")
    parser.add_argument(
        "--cases", type=regular_expression, default="", metavar="REGEX", help="only cases with such names, as 'plan'"
    )
    parser.add_argument("--json", action="store_true", help="print JSON; the tables then go to standard error")
    options = parser.parse_args()
    if unknown := set(options.dimensions) - set(DIMENSIONS):
        parser.error(f"there is no dimension '{min(unknown)}'; they are {', '.join(DIMENSIONS)}")
    return options


def main() -> None:
    options = parse()
    with redirect_stdout(sys.stderr if options.json else sys.stdout):
        results = measure_all(options)
    if not results:
        raise Failure(f"no case matches '{options.cases.pattern}'")
    if options.json:
        print(json.dumps([document(each) for each in results], indent=1))
    if failed := [f"{each.dimension}: {each.case.name}" for each in results if each.failures]:
        raise Failure(f"{len(failed)} of {len(results)} cases have failed:\n  " + "\n  ".join(failed))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (Failure, OSError) as error:
        sys.exit(f"growth: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
