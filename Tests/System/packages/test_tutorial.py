"""deploy/docs/guide/tutorial.md, with its commands as they stand."""

import json
import re
import time
from contextlib import contextmanager

import lab
import pytest
from checks import check, say, wait_until

pytestmark = pytest.mark.full

PAGE = (lab.ROOT / "deploy/docs/guide/tutorial.md").read_text()
FENCED = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
# It never repeats a request. The certificate is self-signed at first.
POLL = """
while :; do
  curl --insecure --silent --max-time 10 --output /dev/null --write-out '%{http_code}\\n' \\
    https://www.example.org/healthcheck
  sleep 0.1
done >/root/answers
"""


def commands(title):
    (section,) = [each for each in FENCED.sub("", PAGE).split("\n## ") if each.startswith(f"{title}\n")]
    return re.findall(r"^    (\S.*)$", section, re.MULTILINE)


def write_files(workstation):
    """The page's files, with the workstation's registry and issuer, and a shared directory in place of S3."""
    files = dict(FENCED.findall(PAGE))
    stack = files["yaml"] + "\nconfigs:\n  issuer: {file: /root/issuer.pem}\n"
    issuer = f"directory: https://{workstation.address}:14000/dir\n    authority: issuer"
    for pattern, new in [
        (r"image: \S+", f"image: {workstation.address}:5000/miniflux:2"),
        (r"email: \S+", rf"\g<0>\n    {issuer}"),
        (r"repository: s3:.*\n.*endpoint: .*\n.*access_key: .*\n.*secret_key: .*", "repository: /var/backups/tercet"),
    ]:
        stack, count = re.subn(pattern, new, stack)
        check(count == 1, f"the stack file has {pattern}")
    workstation.write("/root/stack.yml", stack)
    workstation.write("/root/site.env", files["ini"])


@contextmanager
def without_failed_requests(workstation):
    workstation.write("/root/poll", POLL)
    workstation.run("systemd-run", "--quiet", "--unit", "poll", "sh", "/root/poll")
    yield
    workstation.run("systemctl", "stop", "poll")
    answers = workstation.run("cat", "/root/answers").split()
    failed = [each for each in answers if each != "200"]
    check(len(answers) > 100 and not failed, f"none of {len(answers)} requests failed {failed[:10] or ''}")


def check_one_machine(machines):
    def has_backup():
        return machines.status()["databases"][0]["backup"].get("lastGoodBackup")

    request = "curl --fail --silent https://www.example.org/healthcheck"
    wait_until("the site has the issuer's certificate", lambda: machines.command(request), 180)
    wait_until("the database has a backup", has_backup, 180)
    wait_until("the status has no problem", lambda: machines.tercet("status", "--check"))
    head = machines.tercet("status").split("\n\n")[0].splitlines()[1:]
    check(len(head) == 2 and head[0] == "No problems." and "losing a" in head[1], f"one line says the cost: {head}")


def zones_of_tasks(machines):
    services = json.loads(machines.tercet("ps", "--json"))["services"]
    tasks = next(each["tasks"] for each in services if each["name"] == "site/web")
    return sorted(task["zone"] for task in tasks if task["phase"] == "serving")


def test_tutorial(empty):
    """Four commands lead to a site in three zones, no request fails while it grows, and it outlasts a power cut."""
    empty.step("internet")
    write_files(empty.workstation)
    first, growth = commands("One machine") + commands("A site"), commands("Two more machines")
    check(len(first) + len(growth[:-1]) <= 4 and "status" in growth[-1], "four commands, and one that only waits")
    seconds = 0

    def follow(lines):
        nonlocal seconds
        for line in lines:
            began = time.monotonic()
            print(f"$ {line}\n{empty.command(line)}")
            seconds += time.monotonic() - began

    follow(first)
    with without_failed_requests(empty.workstation):
        check_one_machine(empty)
        follow(growth)
        say(f"the commands took {seconds:.0f} s; the target is 300 s")
        wait_until("the tasks are spread", lambda: zones_of_tasks(empty) == ["a", "b"], 120)
        empty.wait_until_healthy()
    check(empty.status()["redundancy"] == {"voters": 3}, "the line about a loss is gone")

    empty.command(f"echo '{empty.b.address} www.example.org' >>/etc/hosts; echo 'multi on' >/etc/host.conf")
    empty.a.cut_power()
    follow(commands("Pull a plug"))
    wait_until("the primary has moved", lambda: empty.status()["databases"][0]["primary"] == "b", 30)
    empty.a.boot()
    empty.wait_until_healthy()
