"""Three managers on loopback addresses. They manage nothing but the log, so they need no lab."""

import http.client
import json
import os
import random
import ssl
import subprocess
from contextlib import closing
from pathlib import Path

from checks import Failure, check, wait_until

PROGRAMS = Path(os.environ["TERCET_BIN"])


def x509(text, *arguments):
    command = ["openssl", "x509", *arguments]
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True, timeout=30).stdout


def lasts(certificate, seconds):
    command = ["openssl", "x509", "-in", certificate, "-noout", "-checkend", str(seconds)]
    return subprocess.run(command, capture_output=True, check=False, timeout=30).returncode == 0


def age(certificate, authority, days_left):
    """Signs a certificate again with an earlier end, as if its time had passed."""
    old, end, key = certificate.read_text(), ["-days", str(days_left)], authority / "authority.key"
    if certificate.name == "authority.pem":
        certificate.write_text(x509(old, "-key", key, *end))
    else:
        whole = ["-copy_extensions", "copyall"]
        request = x509(old, "-x509toreq", "-key", certificate.with_suffix(".key"), *whole)
        certificate.write_text(x509(request, "-req", "-CA", authority / "authority.pem", "-CAkey", key, *whole, *end))
    if not days_left:
        wait_until(f"{certificate.name} has expired", lambda: not lasts(certificate, -2))


class BareManagers:
    def __init__(self, directory):
        self.directory, self.daemons = directory / "cluster", {}
        self.admin, self.authority = self.directory / "operator", self.directory / "authority"
        network = f"127.{random.randint(1, 254)}.{random.randint(0, 254)}"
        self.addresses = {name: f"{network}.{number}" for number, name in enumerate("abc", 1)}
        managers = [f"--manager={name}@{name}={address}" for name, address in self.addresses.items()]
        data = f"{directory}/data"
        self.tercet("bootstrap", "--output", self.directory, "--cluster", "shop", "--data-directory", data, *managers)
        for name in "abc":
            file = self.directory / name / "tercetd.yaml"
            file.write_text(file.read_text().replace(data, str(self.data(name))))

    def data(self, name):
        return self.directory / f"data-{name}"

    def certificate(self, name):
        return self.directory / name / "manager.pem"

    def log(self, name):
        return (self.directory / f"{name}.log").read_text()

    def start(self, names="abc"):
        for name in names:
            command = [PROGRAMS / "tercetd", "--configuration", self.directory / name / "tercetd.yaml"]
            with (self.directory / f"{name}.log").open("a") as log:
                self.daemons[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, names=None):
        daemons = [self.daemons.pop(name) for name in list(names or self.daemons)]
        for daemon in daemons:
            daemon.kill()
        for daemon in daemons:
            daemon.wait()

    def run(self, *arguments, home=None):
        environment = {**os.environ, "TERCET_HOME": str(home or self.admin)}
        command = [PROGRAMS / "tercet", *arguments]
        return subprocess.run(command, env=environment, input="", capture_output=True, text=True, timeout=90)

    def tercet(self, *arguments, home=None):
        result = self.run(*arguments, home=home)
        if result.returncode:
            raise Failure(f"'tercet {arguments[0]}' ended with {result.returncode}: {result.stdout}{result.stderr}")
        return result.stdout

    def refused(self, text, *arguments, home=None, code=1):
        result = self.run(*arguments, home=home)
        claim = f"'tercet {arguments[0]}' ends with {code} and '{text}' ({result.returncode}: {result.stderr.strip()})"
        check(result.returncode == code and text in result.stderr, claim)
        return True

    def document(self, *arguments, home=None):
        return json.loads(self.tercet(*arguments, "--json", home=home))

    def get(self, name, path, home):
        """Returns the code of the manager's error."""
        tls = ssl.create_default_context(cafile=home / "authority.pem")
        tls.load_cert_chain(home / "operator.pem", home / "operator.key")
        with closing(http.client.HTTPSConnection(self.addresses[name], 7443, context=tls, timeout=30)) as connection:
            connection.request("GET", path)
            return json.load(connection.getresponse())["error"]["code"]

    def wait_until_healthy(self):
        def is_healthy():
            status = self.document("status")
            if status["problems"]:
                raise Failure("; ".join(status["problems"]))
            return len(status["nodes"]) == len(self.daemons)

        wait_until("the managers are healthy", is_healthy)

    def import_authority(self):
        wait_until("the managers take the key", lambda: self.tercet("authority", "import", self.authority))
        wait_until("all have renewed", lambda: not any(lasts(self.certificate(name), 400 * 86400) for name in "abc"))
