"""Runs each case on a new lab and counts them."""

import argparse
import signal
import sys
import time
import traceback

import cluster
import failures
import lab
import plone
import repositories
import restores
from checks import Failure, say
from runner import show_cluster

CASES = restores.CASES | failures.CASES | repositories.CASES | plone.CASES
SHORT = ["restore"]


def parse():
    parser = argparse.ArgumentParser(
        prog="Tests/Backup/run",
        description="Needs root, the programs in TERCET_BIN and 'deploy/install database';\n"
        "with --full also 'site s3 postgres18'.",
        epilog="cases:\n" + "\n".join(f"  {name:<22}{case.__doc__}" for name, case in CASES.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {' '.join(SHORT)}")
    parser.add_argument("--full", action="store_true", help="run all cases")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.cases if name not in CASES]:
        parser.error(f"there is no case '{unknown[0]}'; --help lists them")
    return list(CASES) if arguments.full else arguments.cases or SHORT


def run(name):
    """Returns the first line of the failure, or None."""
    try:
        CASES[name]()
    except Exception as error:
        if not isinstance(error, Failure):
            traceback.print_exc(file=sys.stdout)
        say(f"FAILED: {error}")
        show_cluster()
        return (str(error) if isinstance(error, Failure) else repr(error)).splitlines()[0]
    finally:
        lab.run("down")
    return None


def main():
    names = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        cluster.check_lab_is_unused()
    except Failure as failure:
        sys.exit(f"Tests/Backup/run: {failure}")
    failed = []
    for name in names:
        began = time.monotonic()
        print(f"\n== {name}: {CASES[name].__doc__}", flush=True)
        if failure := run(name):
            failed.append(f"{name}: {failure}")
        say(f"{name} {'failed' if failure else 'passed'} in {time.monotonic() - began:.0f} s")
    for failure in failed:
        print(f"failed: {failure}")
    print(f"{len(names) - len(failed)} passed, {len(failed)} failed")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
