# mypy: ignore-errors
"""The status and the logs of a lab on which a test has failed."""

import re
import shutil
import time
from contextlib import suppress
from pathlib import Path

import lab
import servers
from checks import Failure

RUNS = lab.ROOT / "lab-runs"
SHOWN_LINES = 25


def reports():
    """The output of commands that describe the lab, by file name. The managers may be down or hang."""
    commands = {"lab-status": ["status"]}
    zone = next((zone for zone in "cba" if lab.init_of(zone)), "c")
    for name, *options in ["status"], ["ps", "--all"], ["log"]:
        commands[f"tercet-{name}"] = ["exec", zone, "timeout", "15", "tercet", name, *options]
    found = {}
    for name, command in commands.items():
        try:
            found[name] = lab.run(*command)
        except Failure as failure:
            found[name] = str(failure)
    return found


def log_files(machine):
    """Only log directories: the lab's other directories hold keys."""
    yield from ((file, file.name) for file in (lab.DIRECTORY / machine).glob("log/*"))
    for directory in servers.postgres_directory(machine).glob("*/log"):
        # A failed upgrade leaves pg_upgrade's logs in a subdirectory.
        for file in filter(Path.is_file, directory.rglob("*")):
            yield file, "-".join([directory.parent.name, *file.relative_to(directory).parts])


def keep(test, output):
    """Copies the logs and the test's output. Returns their directory, and the reports' last lines by title."""
    directory = RUNS / f"{time.strftime('%Y%m%d-%H%M%S')}-{re.sub(r'[^A-Za-z0-9_]+', '-', test).strip('-')}"
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "test.txt").write_text(output)
    for machine in *"abcdef", "net":
        for file, name in log_files(machine):
            (directory / machine).mkdir(exist_ok=True)
            with suppress(FileNotFoundError):  # A server has just been removed.
                shutil.copyfile(file, directory / machine / name)
    texts = reports()
    for name, text in texts.items():
        (directory / f"{name}.txt").write_text(text)
    for file in sorted(directory.glob("*/tercetd.log")):
        texts[f"tercetd.log of {file.parent.name}"] = file.read_text(errors="replace")
    return directory, {
        title: text if title == "tercet-status" else "\n".join(text.splitlines()[-SHOWN_LINES:])
        for title, text in texts.items()
    }
