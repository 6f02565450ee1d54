"""The command line that the lab test runners share."""

import argparse


def select_cases(program, description, cases, default):
    """Returns the names of the cases to run. The help shows each case's docstring."""
    width = max(map(len, cases)) + 2
    lines = [f"  {name:<{width}}{case.__doc__}" for name, case in cases.items()]
    parser = argparse.ArgumentParser(
        prog=program,
        description=description,
        epilog="\n".join(["cases:", *lines]),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {' '.join(default)}")
    parser.add_argument("--full", action="store_true", help="run all cases")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.cases if name not in cases]:
        parser.error(f"there is no case '{unknown[0]}'; --help lists them")
    return list(cases) if arguments.full else arguments.cases or default
