"""usage: tagged_tests.py LISTING TAG…

Prints a regular expression, for Swift Testing's --filter and --skip, that matches the tests with one of the tags.
Up to Swift 6.3 those options know only names. LISTING is the event stream of --list-tests.
"""

import json
import re
import sys
from pathlib import Path


def tagged(listing, tag):
    """The identifiers of the targets, suites and tests that carry the tag themselves."""
    for record in map(json.loads, listing.splitlines()):
        test = record["payload"]
        if record["kind"] == "test" and f".{tag}" in test.get("_tags", []):
            if test["kind"] == "suite" and test["name"] == "WholeTarget":
                yield re.escape(test["id"].partition(".")[0] + ".")
            else:
                yield re.escape(test["id"]) + "(/|$)"


def main(listing, *tags):
    patterns = []
    for tag in tags:
        found = sorted(tagged(Path(listing).read_text(), tag))
        if not found:
            sys.exit(f"no test in {listing} has the tag '{tag}': it is misspelled, or this Swift lists tags otherwise")
        patterns += found
    print(f"^({'|'.join(patterns)})")


main(*sys.argv[1:])
