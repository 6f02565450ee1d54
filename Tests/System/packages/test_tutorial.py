"""deploy/docs/guide/tutorial.md and the first example of guide/maintenance.md, with their commands as they stand."""

import json
import re
import secrets
import time
from contextlib import contextmanager

import lab
import pytest
from capture import captured
from checks import check, say, wait_until

pytestmark = pytest.mark.full

PAGE = (lab.ROOT / "deploy/docs/guide/tutorial.md").read_text()
FENCED = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
# It never repeats a request.
POLL = """
while :; do
  curl --silent --max-time 10 --output /dev/null --write-out '%{http_code}\\n' \\
    https://www.example.org/healthcheck
  sleep 0.1
done >/root/answers
"""
# Without a shell in the image, Miniflux is also the program that holds a volume.
UPLOADS = """
services:
  app:
    image: {registry}:5000/miniflux:2
    environment:
      DATABASE_URL: host={primary} dbname=site user=site password=change-me-1 sslmode=disable
      LISTEN_ADDR: 0.0.0.0:8080
    ports: ["8080:8080"]
    volumes: [uploads:/uploads]
volumes:
  uploads:
    x-backup: {{repository: /var/backups/tercet, passphrase: change-me-3}}
"""
# The test adds these to the page's stack file.
FILES_SERVICE = """services:
  files:
    image: {registry}:5000/miniflux:2
    environment:
      DATABASE_URL: host=db dbname=site user=site password=${{DB_PASSWORD:?}} sslmode=disable
    volumes: [uploads:/uploads]
    secrets: [token]
"""
FILES_DEFINITIONS = """
volumes:
  uploads:
    x-backup: {repository: /var/backups/tercet, passphrase: "${BACKUP_PASSPHRASE:?}"}
secrets:
  token: {environment: DB_PASSWORD}
"""
UPLOAD = "/var/lib/docker/volumes/site_uploads/_data/file"


def commands(title):
    (section,) = [each for each in FENCED.sub("", PAGE).split("\n## ") if each.startswith(f"{title}\n")]
    return re.findall(r"^    (\S.*)$", section, re.MULTILINE)


def write_files(workstation):
    """The page's files, with the workstation's registry and issuer, and a shared directory in place of S3."""
    files = dict(FENCED.findall(PAGE))
    stack = files["yaml"] + "\nconfigs:\n  issuer: {file: /root/issuer.pem}\n"
    issuer = f"tercet.route.directory: https://{workstation.address}:14000/dir"
    for pattern, new in [
        (r"(\s+)tercet.route: \S+", rf"\g<0>\1{issuer}\1tercet.route.authority: issuer"),
        (r"repository: s3:.*\n.*endpoint: .*\n.*access_key: .*\n.*secret_key: .*", "repository: /var/backups/tercet"),
    ]:
        stack, count = re.subn(pattern, new, stack)
        check(count == 1, f"the stack file has {pattern}")
    dockerfile = re.sub(r"FROM \S+", f"FROM {workstation.address}:5000/miniflux:2", files["dockerfile"])
    workstation.write("/root/web/Dockerfile", dockerfile)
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

    request = "curl --fail --silent --location http://www.example.org/healthcheck"
    check(machines.command(request).strip() == "OK", "HTTP leads to the site, which has the issuer's certificate")
    wait_until("the database has a backup", has_backup, 180)
    wait_until("the status has no problem", lambda: machines.tercet("status", "--check"), 120)
    head = machines.tercet("status").split("\n\n")[0].splitlines()[1:]
    check(len(head) == 2 and head[0] == "No problems." and "losing a" in head[1], f"one line says the cost: {head}")


def zones_of_tasks(machines):
    services = json.loads(machines.tercet("ps", "--json"))["services"]
    tasks = next(each["tasks"] for each in services if each["name"] == "site/web")
    return sorted(task["zone"] for task in tasks if task["phase"] == "serving")


def set_up_alerts(machines):
    """The workstation's web server stands in for the chat, and collects the messages in /root/alerts."""
    workstation = machines.workstation
    workstation.run("mkdir", "-p", "/srv/cgi-bin")
    script = '#!/bin/sh\nhead -c "$CONTENT_LENGTH" >>/root/alerts\nprintf "Content-Length: 0\\r\\n\\r\\n"\n'
    workstation.write("/srv/cgi-bin/hook", script)
    workstation.run("chmod", "+x", "/srv/cgi-bin/hook")
    setting, test = commands("Get alerts")
    print(machines.command(f"echo http://{workstation.address}/cgi-bin/hook | {setting} && {test}"))
    check(workstation.run("cat", "/root/alerts").count('"test:') == 3, "each machine has sent a test message")


def check_workstation(machines):
    """The database's port is closed to it."""
    check("4242" in machines.command("tercet db psql site -- -Atc 'select 4242'"), "psql works")
    machines.command("tercet db dump site site.dump && pg_restore --list site.dump | grep feeds")
    findings = json.loads(machines.tercet("doctor", "--json", exit_codes=(0, 1)))["findings"]
    found = {each["check"]: each["message"] for each in findings}
    check(found["published"] == "80, 443 open on a, b", f"the doctor has tried the ports: {found['published']}")
    faults = [each for each in findings if each["level"] != "ok" and each["check"] not in ("fsync", "disks")]
    check(not faults, f"it finds no fault of the cluster {faults or ''}")


def visit(machines, node, token="unknown", origin="https://www.example.org"):
    """Miniflux looks the token up in its database. Unlike /healthcheck, that replaces a closed connection first."""
    options = ["--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "--connect-to", f"::{node.address}:"]
    status = machines.workstation.run("curl", *options, "--header", f"X-Auth-Token: {token}", f"{origin}/v1/me")
    check(status == "401", f"{origin} at {node.name} refuses the token ({status})")


def check_nothing_readable(machines):
    """A query, a request, a purge and a volume cross between a and b."""
    a, b = machines.data_nodes
    markers = {kind: secrets.token_hex(8) for kind in ("query", "request", "purge", "volume", "control")}
    stack = UPLOADS.format(registry=machines.workstation.address, primary=a.address)
    machines.workstation.write("/root/files.yml", stack)
    machines.workstation.write("/root/clients.yml", "x-databases: {site: {clients: [10.0.0.0/8, 172.16.0.0/12]}}")
    machines.command("tercet deploy --build --stack site --env-file site.env -c stack.yml -c clients.yml")
    machines.command("tercet deploy --stack files files.yml")
    source, target = (a, b) if a.run("docker", "ps", "--quiet", "--filter", "name=files_app") else (b, a)
    file = "/var/lib/docker/volumes/files_uploads/_data/file"
    source.write(file, markers["volume"])
    machines.command("tercet backup create files/uploads")

    # The witness leads, so a purge comes from there.
    others = f"({b.address} or {machines.c.address})"
    with captured("port-a", a.address, others, machines.into_switch()) as packets:
        visit(machines, b, markers["query"])
        machines.command(f"tercet db psql site -- -c \"create table marks as select '{markers['query']}' as mark\"")
        machines.command(f"tercet purge https://www.example.org/{markers['purge']}")
        # Only b's firewall lets this port through, so one of the two requests is passed on to a.
        visit(machines, b, markers["request"], f"http://{b.address}:8080")
        machines.command(f"tercet move files/app {target.name}")
        visit(machines, b, markers["request"], f"http://{b.address}:8080")
        a.shell(f"echo {markers['control']} >/dev/udp/{b.address}/9")
    check(target.run("cat", file) == markers["volume"], "the volume has moved")
    found = [kind for kind, marker in markers.items() if marker.encode() in packets]
    check(found == ["control"], f"only the test's own datagram is readable: {found}")
    machines.command("tercet remove --yes files")
    machines.wait_until_healthy()


def check_maintenance(machines):
    """ssh knows only the host keys that `machine add` has recorded."""
    page = (lab.ROOT / "deploy/docs/guide/maintenance.md").read_text()
    (example,) = [each for each in page.split("\n\n") if each.startswith("    tercet maintain")]
    before = {each: each.init() for each in machines.all}
    print(f"$ {example.strip()}\n{machines.command(example)}")
    check(all(each.init() != init for each, init in before.items()), "every machine has rebooted")
    machines.wait_until_healthy()
    for each in machines.data_nodes:
        visit(machines, each)


def run_with_directory(machines, lines):
    """With the shared directory in place of the bucket, and a variable in place of the prompt."""
    for line in lines:
        own = re.sub(r"s3://\S+ --endpoint \S+", "/var/backups/tercet", line)
        output = machines.command(f"export TERCET_REPOSITORY_PASSPHRASE='the passphrase of the cluster'; {own}")
        print(f"$ {line}\n{output}")
        check("warning:" not in output, "the command prints no warning")
    return output


def container(machine, service):
    found = machine.run("docker", "ps", "--quiet", "--filter", f"name=site_{service}[.]").split()
    return json.loads(machine.run("docker", "inspect", found[0]))[0] if found else None


def certificate(machines):
    return machines.command("openssl s_client -connect www.example.org:443 2>/dev/null | openssl x509")


def add_data(machines):
    """A volume with a backup, a secret, and a row that only the WAL has."""
    service = FILES_SERVICE.format(registry=machines.workstation.address)
    stack = machines.command("cat stack.yml").replace("services:\n", service, 1) + FILES_DEFINITIONS
    machines.workstation.write("/root/stack.yml", stack)
    run_with_directory(machines, commands("A site"))
    next(each for each in machines.data_nodes if container(each, "files")).write(UPLOAD, "an upload")
    machines.command("tercet backup create site/uploads")
    machines.command("tercet db psql site -- -c 'create table kept as select 4711 as number'")


def change_password(machines):
    """The page leaves this step out, because the deploy rightly warns of failed requests."""
    machines.command("sed -i 's/^DB_PASSWORD=.*/DB_PASSWORD=change-me-3/' site.env")
    (deploy,) = commands("A site")
    check("gets a new password" in machines.command(deploy), "the deploy warns of the new password")


def check_total_loss(machines):
    key, enable, *changes = commands("Back up the cluster")
    run_with_directory(machines, [key, enable])
    add_data(machines)
    change_password(machines)
    run_with_directory(machines, changes)
    issued = certificate(machines)
    for each in machines.all:
        each.cut_power()
    machines.reset_workstation(keeping=["stack.yml", "web"])
    new = machines.spare()
    machines.command(f"sed -i /www.example.org/d /etc/hosts; echo '{new.address} www.example.org' >>/etc/hosts")

    *recovery, confirmation = commands("Lose everything")
    check(sum(line.startswith("tercet") for line in recovery) == 2, "`machine add` and one more command")
    output = run_with_directory(machines, recovery)
    check("image tercet.internal/site/web" in output, "it names the image that it builds")
    check("tercet cluster confirm" in output.splitlines()[-1], "its last line asks for the confirmation")
    visit(machines, new)
    check(certificate(machines) == issued, "the site has its former certificate")
    environment = " ".join(container(new, "web")["Config"]["Env"])
    check("POLLING_FREQUENCY=30" in environment and "change-me-3" in environment, "the newest version runs")
    secret = f"/proc/{container(new, 'files')['State']['Pid']}/root/run/secrets/token"
    check(new.run("cat", secret) == "change-me-3", "the secret has its new content")
    check("4711" in machines.command("tercet db psql site -- -Atc 'table kept'"), "the rows are back")
    check(new.run("cat", UPLOAD) == "an upload", "the volume is back")
    check("building" not in run_with_directory(machines, recovery[-1:]), "a repeat builds nothing")
    run_with_directory(machines, [confirmation])
    wait_until("the status has no problem", lambda: machines.tercet("status", "--check"), 180)


def test_tutorial(empty):
    """Four commands make a site in three zones without a failed request. It outlasts the loss of one, and of all."""
    empty.step("internet")
    empty.install_docker()
    write_files(empty.workstation)
    empty.add_ipv6(empty.workstation)
    ipv6 = empty.add_ipv6(empty.a)
    first, growth = commands("One machine") + commands("A site"), commands("Two more machines")
    check(len(first) + len(growth[:-1]) <= 4 and "status" in growth[-1], "four commands, and one that only waits")
    seconds = 0

    def follow(lines):
        nonlocal seconds
        for line in lines:
            began = time.monotonic()
            output = empty.command(line)
            print(f"$ {line}\n{output}")
            check("warning:" not in output, "the command prints no warning")
            seconds += time.monotonic() - began

    follow(first)
    with without_failed_requests(empty.workstation):
        check_one_machine(empty)
        follow(growth)
        say(f"the commands took {seconds:.0f} s; the target is 300 s")
        wait_until("the tasks are spread", lambda: zones_of_tasks(empty) == ["a", "b"], 120)
        empty.wait_until_healthy()
    check(empty.status()["redundancy"] == {"voters": 3}, "the line about a loss is gone")
    empty.command(f"curl --fail --resolve 'www.example.org:443:[{ipv6}]' https://www.example.org/healthcheck")
    check(all("tercetd?$" in each.shell("apt-config dump") for each in empty.all), "apt excludes the servers")
    set_up_alerts(empty)
    check_workstation(empty)
    check_nothing_readable(empty)

    empty.command(f"echo '{empty.b.address} www.example.org' >>/etc/hosts")
    empty.a.cut_power()
    follow(commands("Pull a plug"))
    wait_until("the primary has moved", lambda: empty.status()["databases"][0]["primary"] == "b", 30)
    wait_until("the webhook is told", lambda: "node_lost" in empty.workstation.run("cat", "/root/alerts"), 30)
    empty.b.run("nft", "delete table inet tercet_hairpin")
    wait_until("b restores its way to itself", lambda: "tercet_hairpin" in empty.b.run("nft", "list", "tables"), 15)
    empty.a.boot()
    empty.wait_until_healthy()
    check_maintenance(empty)
    check_total_loss(empty)
