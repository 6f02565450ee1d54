"""Prints the number of passed tests in a JUnit file, then a line for each test that failed or was skipped."""

import re
import sys
from pathlib import Path
from xml.etree import ElementTree

# Swift Testing copies control characters from messages, which XML does not allow.
text = re.sub(r"[\x00-\x08\x0b-\x1f]|&#(?:[0-8]|1[1-9]|2\d|3[01]);", " ", Path(sys.argv[1]).read_text(errors="replace"))
passed, failures = 0, []
for case in ElementTree.fromstring(text).iter("testcase"):
    outcomes = [child for child in case if child.tag in ("failure", "error", "skipped")]
    # The reason of the trait `.long`: this test belongs to --full.
    if case.findtext("skipped", "").startswith("takes long; "):
        continue
    if outcomes:
        message = " ".join(outcomes[0].get("message", f"{outcomes[0].tag} {outcomes[0].text or ''}").split())
        failures.append(f"{case.get('classname')}/{case.get('name')}: {message[:1000]}")
    else:
        passed += 1
print(passed, *failures, sep="\n")
