"""Package upgrades beside a running cluster, as deploy/docs/guide/maintenance.md describes them."""

import json
import shlex
import shutil

import pytest
from checks import check, wait_until
from machines import run
from visitors import without_failed_requests

pytestmark = pytest.mark.full

SERVERS = "docker.io containerd haproxy postgresql-17 varnish unbound libssl3t64"
UNITS = ["tercetd", "docker", "containerd", "haproxy", "varnish"]

# Independent of Tercet's own check: all processes of the units, with their code from deleted files.
REPLACED = f"""
for unit in {" ".join(UNITS)}; do
  systemctl is-active --quiet $unit || continue
  processes=$(cat /sys/fs/cgroup/system.slice/$unit.service/cgroup.procs)
  for pid in $processes; do
    # A process may have ended meanwhile.
    awk -v name="$(cat /proc/$pid/comm)" '$2 ~ /x/ && $6 ~ /^.usr/ && /deleted/ {{ print name, $6 }}' \\
      /proc/$pid/maps || true
  done
done
"""

# A repository with later versions of two packages, as a security update would bring them.
UPDATES = """
rm -rf /srv/updates; mkdir -p /srv/updates; cd /srv/updates
for file in /var/cache/apt/archives/{libssl3t64,varnish}_*.deb; do
  [[ -e $file ]] || continue
  name=$(dpkg-deb --field "$file" Package)
  dpkg-deb --raw-extract "$file" $name
  sed -i "s/^Version: .*/Version: $(dpkg-query --show --showformat '${Version}' $name)+1/" $name/DEBIAN/control
  dpkg-deb -Znone --build $name $name.deb
  dpkg-deb --field $name.deb >>Packages
  printf 'Filename: ./%s.deb\\nSize: %s\\nSHA256: %s\\n\\n' \\
    $name $(stat -c %s $name.deb) $(sha256sum <$name.deb | cut -c -64) >>Packages
done
echo 'deb [trusted=yes] file:/srv/updates ./' >/etc/apt/sources.list.d/updates.list
echo 'Unattended-Upgrade::Origins-Pattern { "site="; };' >/etc/apt/apt.conf.d/60updates
echo 'Dir::Etc::SourceList "sources.list.d/updates.list"; Dir::Etc::SourceParts "-";' >only.conf
APT_CONFIG=$PWD/only.conf apt-get update --no-list-cleanup
"""


@pytest.fixture
def patched(machines):
    """The cluster, with unattended upgrades as the manual advises, and a needrestart that asks nobody."""
    for machine in machines.all:
        machine.write("/etc/needrestart/conf.d/automatic.conf", "$nrconf{restart} = 'a';\n")
        machine.shell("cp /usr/share/tercet/apt/unattended-upgrades.conf /etc/apt/apt.conf.d/52tercet")
    archives = "var/cache/apt/archives"
    for file in (machines.a.root / archives).glob("libssl3t64_*.deb"):
        shutil.copy(file, machines.c.root / archives)
    return machines


def problems(machines, code):
    return [each for each in machines.status().get("problemDetails", []) if each["code"] == code]


def pending_restarts(machines):
    return {each["node"]: each["pendingRestart"] for each in machines.status()["databases"][0]["servers"]}


def main_processes(machines):
    return {(machine.name, unit): machine.unit(unit, "MainPID") for machine in machines.all for unit in UNITS}


def version(machine, package):
    return machine.run("dpkg-query", "--show", "--showformat", "${Version}", package)


def maintain(machines, *options):
    """From the host, which can enter the machines as ssh would."""
    tercet = ["nsenter", "--target", machines.c.init(), "--net", str(machines.a.root / "usr/bin/tercet")]
    home = str(machines.a.root / "root/.tercet")
    output = run([*tercet, "maintain", "--home", home, "--settle", "3s", *options], "tercet maintain", seconds=1200)
    print(output)
    return output


def check_nothing_replaced_runs(machines):
    for machine in machines.all:
        found = machine.shell(REPLACED)
        check(not found, f"no process on {machine.name} runs a replaced file {found}")


def test_reinstall_through_maintain(patched):
    """Reinstalling every server, libssl and Tercet fails no request, and leaves no replaced binary running."""
    reinstall = "apt-get install -qq -y --reinstall --no-download {} && dpkg --install /root/tercet*.deb"
    cases = [
        f"{machine.name}) {shlex.join(machine.command('sh', '-c', reinstall.format(packages)))} ;;"
        for machine, packages in zip(patched.all, [SERVERS, SERVERS, "libssl3t64"], strict=True)
    ]
    before = main_processes(patched)
    with without_failed_requests(patched):
        maintain(patched, "--run", f"case $TERCET_NODE in {' '.join(cases)} esac")
    check_nothing_replaced_runs(patched)
    after = main_processes(patched)
    check(all(before[name, "docker"] != after[name, "docker"] for name in "ab"), "Docker was restarted")
    check(not patched.status()["problems"], "no problem is left")


def test_unattended_upgrade(patched):
    """A new libssl restarts nothing by itself. It is reported, and both `--pending` commands fail no request."""
    for machine in patched.all:
        machine.shell(UPDATES)
    before, varnish = main_processes(patched), version(patched.a, "varnish")
    with without_failed_requests(patched):
        for machine in patched.all:
            libssl = version(machine, "libssl3t64")
            # With Debian's whole list of packages it takes a minute.
            machine.shell("APT_CONFIG=/srv/updates/only.conf unattended-upgrade")
            check(version(machine, "libssl3t64") != libssl, f"libssl is upgraded on {machine.name}")
        check(f"{varnish}+1" in patched.a.run("apt-cache", "policy", "varnish"), "a later Varnish is on offer")
        check(version(patched.a, "varnish") == varnish, "it is excluded")
        old = {line.split()[0] for line in patched.a.shell(REPLACED).splitlines()}
        check(old >= {"haproxy", "postgres", "unbound", "tercetd"}, f"the old library is still in use: {old}")
        listed = patched.a.shell("needrestart -r a 2>&1")
        check("tercetd.service" in listed and "haproxy.service" in listed, "needrestart lists Tercet's servers")
        check(main_processes(patched) == before, "it has restarted none of them")

        wait_until("every node reports a due restart", lambda: len(problems(patched, "restart_due")) == 3)
        message = next(each["message"] for each in problems(patched, "restart_due") if each["node"] == "a")
        check(all(word in message for word in ["haproxy", "unbound", "tercetd", "libssl"]), message)
        pending = pending_restarts(patched)
        check(all("replaced libssl.so.3" in pending[name] for name in "ab"), f"both servers are due: {pending}")
        primary = patched.status()["databases"][0]["primary"]
        patched.tercet("db", "restart", "shop", "--pending")
        wait_until("no server is due", lambda: not problems(patched, "database_restart_pending"))
        check(patched.status()["databases"][0]["primary"] == primary, "the primary has stayed")
        check(all("postgres" not in each.shell(REPLACED) for each in patched.data_nodes), "Postgres runs the new one")

        maintain(patched, "--pending")
    check_nothing_replaced_runs(patched)
    check("no restart is due" in maintain(patched, "--pending"), "a second run finds nothing")
    # The next test may reinstall Varnish, and apt would choose the later version.
    for machine in patched.data_nodes:
        machine.write("/etc/apt/preferences.d/updates", 'Package: varnish\nPin: origin ""\nPin-Priority: -1\n')


def test_running_and_installed_versions(patched):
    """The doctor names both versions of a server whose program was replaced by another version."""

    def programs():
        nodes = json.loads(patched.tercet("node", "ls", "--json"))["nodes"]
        return {each["name"]: each for node in nodes if node["name"] == "b" for each in node["programs"]}

    files = {
        "docker": "/usr/sbin/dockerd",
        "haproxy": "/usr/sbin/haproxy",
        "varnish": "/usr/sbin/varnishd",
        "postgres": "/usr/lib/postgresql/17/bin/postgres",
    }
    running = {name: programs()[name]["version"] for name in files}
    for name, file in files.items():
        # The script stands for a later version. It starts the real program for everything else.
        later = f'case $1 in --version | -v | -V) echo "{running[name]}9" ;; *) exec {file}.real "$@" ;; esac'
        patched.b.shell(f"cp -a {file} {file}.real")
        patched.b.run("install", "/dev/stdin", file, text=f"#!/bin/sh\n{later}\n")
    found, doctor = programs(), patched.tercet("doctor")
    for name, file in files.items():
        patched.b.run("mv", f"{file}.real", file)
        versions = found[name]["version"], found[name].get("installedVersion")
        check(versions == (running[name], running[name] + "9"), f"{name} has both versions: {versions}")
        check(f"but {running[name]}9 is installed" in doctor, "the doctor says so")
    check("done: b\n" in maintain(patched, "--pending"), "only that node is taken")
    check_nothing_replaced_runs(patched)


def test_tercet_upgrade_replaces_guards(machines):
    """The guards of a primary and of an ingress follow an upgrade of tercetd. Tasks and Postgres keep running."""
    stack = "services: {idle: {image: 'example/shop:1', ports: ['8081:8080']}}\nx-ingress: {address: 10.202.0.50/24}\n"
    machines.a.write("/root/ingress.yml", stack)
    machines.tercet("deploy", "--stack", "front", "/root/ingress.yml")
    node = machines[machines.status()["databases"][0]["primary"]]

    def guards():
        return set(node.run("pgrep", "--exact", "tercet-guard", exit_codes=(0, 1)).split())

    def others():
        return node.shell("docker ps --quiet; head -n 1 /var/lib/tercet-postgres/shop/data/postmaster.pid")

    wait_until("both guards run", lambda: len(guards()) == 2)
    machines.wait_until_healthy()
    old, before = guards(), others()
    node.shell("dpkg --install /root/tercetd_*.deb")
    wait_until("two new guards run", lambda: len(guards()) == 2 and guards().isdisjoint(old))
    check_nothing_replaced_runs(machines)
    check(others() == before, "no task and no database server was restarted")
    machines.tercet("remove", "front", "--yes")
