"""Runs commands and other parts' tests in the roots of `enter`."""

import os
import subprocess
from contextlib import suppress
from pathlib import Path

import lab
from checks import Failure, check

ENTER = Path(__file__).with_name("enter")
SWIFT_TESTS = "tercetPackageTests.xctest"
# Filling the cache is included.
LIMIT_SECONDS = 2400


def run(*command, **variables):
    command = [str(word) for word in command]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, env=os.environ | variables) as process:
        try:
            status = process.wait(LIMIT_SECONDS)
        except BaseException:
            # A lab in memory can be taken down only in the root's mount namespace, so the command must do that.
            process.terminate()
            with suppress(subprocess.TimeoutExpired):
                process.wait(120)
            process.kill()
            raise
    check(status == 0, f"'{' '.join(command)}' succeeds")


def inside(platform, *command, **variables):
    run(ENTER, platform, *command, **variables)


def system_tests(platform, *names):
    inside(platform, lab.ROOT / "Tests/System/run", *names)


def swift_tests(platform, pattern):
    """In a network of their own. A pattern that matches no test fails."""
    directories = [Path(lab.program("tercet")).parent, lab.ROOT / ".build/debug"]
    program = next((each / SWIFT_TESTS for each in directories if (each / SWIFT_TESTS).exists()), None)
    if not program:
        raise Failure("the Swift tests are not built; run: deploy/build --tests")
    offline = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "offline"]
    command = [*offline, program, "--testing-library", "swift-testing", "--filter", pattern]
    inside(platform, *command, TERCET_TESTS="full")


def clean_root():
    return subprocess.run([ENTER, "--clean-root"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
