"""Stacks of small servers, and commands inside their containers."""

import re

import lab
import three_zones
from checks import Failure
from shop_cluster import containers, stack_file
from three_zones import attempt

# Answers HTTP at port 8000 with STACK_SERVICE@ZONE, and greets at TCP port 2525.
SERVER = """
x-server: &server
  image: example/shop:1
  user: "0"
  stop_grace_period: 1s
  environment: {WHO: "{{.Service.Name}}@{{.Node.Zone}}"}
  healthcheck: {test: [CMD, busybox, test, -e, /tmp/index.html], interval: 1s}
  command:
    - sh
    - -c
    - |
      nc -ll -p 2525 -e busybox echo "hello from $$WHO" &
      httpd -p 8000 -h /tmp; busybox head -c 3000000 /dev/zero >/tmp/large; echo "$$WHO" >/tmp/index.html
      trap exit TERM; wait
"""


def deploy(stack, text):
    three_zones.deploy(stack, stack_file(SERVER + text), 90)


class Probe:
    """A running container of a service. Its methods return the output, whatever the exit code."""

    def __init__(self, service, zone):
        found = containers(zone, rf"{service}\.")
        if not found:
            raise Failure(f"no container of {service} runs in zone {zone}")
        self.zone, self.container = zone, found[0]

    def run(self, script):
        return attempt(self.zone, "docker", "exec", self.container, "sh", "-c", script).stdout.strip()

    def python(self, code):
        """Runs in the container's network, with `udp` as a socket: BusyBox has no UDP tools."""
        pid = lab.docker(self.zone, "inspect", "-f", "{{.State.Pid}}", self.container).strip()
        script = f"import socket; udp = socket.socket(type=socket.SOCK_DGRAM); {code}"
        return attempt(self.zone, "nsenter", "--net", "--target", pid, "/usr/bin/python3", "-c", script).stdout.strip()

    def get(self, host, seconds=5):
        return self.run(f"busybox timeout {seconds} wget -q -O - http://{host}:8000/")

    def resolve(self, name, server=""):
        answer = self.run(f"busybox timeout 2 busybox nslookup -type=a {name}. {server}").partition("Name:")[2]
        return sorted(re.findall(r"^Address:\s+(\S+)", answer, re.MULTILINE))
