"""Runs the job of an override file in deploy/providers as a plain process, with a simulated clock."""

import re
import shutil
import subprocess
import sys
from collections import namedtuple
from pathlib import Path

import lab
from provider_apis import IPV4, PUBLIC, SERVER_IDS, TOKEN

DIRECTORY = lab.ROOT / "deploy/providers"

# The job's pauses take no time, and advance a clock in a file.
SITE_CUSTOMIZE = """
import pathlib, time
clock = pathlib.Path(__file__).with_name("clock")
time.monotonic = lambda: float(clock.read_text())
time.sleep = lambda seconds: clock.write_text(str(time.monotonic() + seconds))
"""

Result = namedtuple("Result", "code output reason")


def override(name):
    # Only `deploy/install providers` installs PyYAML, and every run collects this module.
    import yaml

    return yaml.safe_load((DIRECTORY / f"{name}.yml").read_text())


class Clock:
    def __init__(self, directory):
        self.file = directory / "clock"
        self.file.write_text("0")
        (directory / "sitecustomize.py").write_text(SITE_CUSTOMIZE)

    def monotonic(self):
        return float(self.file.read_text())

    def sleep(self, seconds):
        self.file.write_text(str(self.monotonic() + seconds))


class Job:
    """The holder is b. Keyword arguments are variables of the deploy, or else of the task."""

    def __init__(self, directory):
        self.directory, self.clock = directory, Clock(directory)

    def start(self, provider, credentials=None, labels=None, **variables):
        stack = override(provider.name)
        (service,) = stack["services"].values()
        for config in service["configs"]:
            shutil.copy(DIRECTORY / stack["configs"][config["source"]]["file"], self.path(config["target"]))
        secret = self.directory / "secret"
        secret.write_text(f"{credentials or provider.credentials}\n")
        variables = {**provider.variables, **variables}
        environment = {
            "TERCET_INGRESS_NODE": "b",
            "TERCET_INGRESS_ADDRESSES": f"{IPV4}/32",
            **{name: interpolate(value, variables) for name, value in service["environment"].items()},
            **{name: value for name, value in variables.items() if not name.startswith("INGRESS_")},
            "INGRESS_CREDENTIALS_FILE": str(secret),
            "PYTHONPATH": str(self.directory),
        }
        for name, value in {"public-ip": PUBLIC["b"], "hcloud-server-id": SERVER_IDS["b"], **(labels or {})}.items():
            if value is not None:
                environment[f"TERCET_INGRESS_LABEL_{name.upper().replace('-', '_')}"] = str(value)
        _, *options, script = service["command"]
        command = [sys.executable, *options, self.path(script)]
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def path(self, target):
        return self.directory / Path(target).name

    def run(self, provider, **options):
        with self.start(provider, **options) as process:
            try:
                output, _ = process.communicate(timeout=120)
            finally:
                process.kill()
        print(output)
        assert "Traceback" not in output
        assert TOKEN not in output and getattr(provider, "secret", TOKEN) not in output
        return Result(process.returncode, output, output.splitlines()[-1])

    def succeeds(self, provider, **options):
        result = self.run(provider, **options)
        assert result.code == 0 and result.reason.startswith("confirmed: ")
        assert provider.holder() == "b"

    def fails(self, provider, reason, **options):
        result = self.run(provider, **options)
        assert result.code == 1 and reason in result.reason
        return result


def interpolate(text, variables):
    def value(match):
        name, operator, word = match.groups()
        assert name in variables or operator == "-", f"{name} is required"
        return variables.get(name) or word

    return re.sub(r"\$\{(\w+):([-?])([^}]*)\}", value, text)
