"""A data node on Debian 13's own kernel, with AppArmor enforcing, in QEMU."""

import os
import re
import time
from pathlib import Path

import evidence
import lab
import pytest
import roots
from checks import check, say, step, wait_until
from guest import DISKS
from guest_cluster import GuestCluster, Writes, connect, request
from machines import new_directory

STACK = Path(__file__).with_name("guest-stack.yml")
# A profile that forbids everything that it is asked for, to show that denials are noticed.
CANARY = "tercet-test-canary"
DATA = "/var/lib/tercet-postgres/shop/data"
SECONDS = 600

pytestmark = pytest.mark.full


@pytest.fixture
def cluster(request, tmp_path):
    """With packages of the programs in TERCET_BIN, or those in TERCET_PACKAGES."""
    roots.run(lab.ROOT / "deploy/install", "qemu")
    packages = Path(os.environ.get("TERCET_PACKAGES") or tmp_path).resolve()
    if not os.environ.get("TERCET_PACKAGES"):
        roots.run(lab.ROOT / "deploy/package", "--no-build", "--output", packages)
    failures = request.session.testsfailed
    with GuestCluster(new_directory()).running(packages) as cluster:
        yield cluster
        if request.session.testsfailed > failures:
            directory = evidence.RUNS / f"{time.strftime('%Y%m%d-%H%M%S')}-{request.node.name}"
            directory.mkdir(parents=True)
            for name, text in cluster.reports().items():
                (directory / f"{name}.txt").write_text(text)
            print(f"the logs are in {directory}")


def test_power_cut(cluster):
    """The node joins, runs a task, a primary and an ingress, loses its power under writes, and returns."""
    boot(cluster.b)
    join(cluster)
    deploy(cluster)
    check_confinement(cluster)
    replace_tasks(cluster)
    writes = cut_power_under_writes(cluster)
    check_disk(cluster.b, writes)
    check_recovery(cluster, writes)
    check_denials(cluster.b)


def boot(guest):
    step("the guest boots")
    guest.power_on()
    guest.wait_until_booted()
    release = guest.shell("uname -r").strip()
    owner = guest.shell(f"dpkg-query --show --showformat '${{Maintainer}}' linux-image-{release}")
    check("+deb13" in release and "Debian Kernel Team" in owner, f"it runs Debian 13's kernel ({release})")
    check("apparmor" in guest.shell("cat /sys/kernel/security/lsm").split(","), "AppArmor is active")
    # The loader is denied its libraries, so `true` fails.
    guest.shell(f"apparmor_parser --replace; ! aa-exec -p {CANARY} true", text=f"profile {CANARY} {{}}\n")
    wait_until("a denial reaches the console", lambda: any(CANARY in line for line in denials(guest)))


def join(cluster):
    step("it installs the packages and joins")
    cluster.b.shell("dpkg --install /root/*.deb", SECONDS)
    cluster.form()
    cluster.tercet("network", "enable")
    check(cluster.status()["network"].get("encryption") == "on", "the network is encrypted by default")

    def has_tunnel():
        reached = {each["name"]: each["reaches"] for each in cluster.status()["network"]["nodes"]}
        return reached == {"a": ["b"], "b": ["a"]}

    # Until then the guest is too busy to take an image.
    wait_until("the tunnel works in both directions", has_tunnel, SECONDS)


def deploy(cluster):
    step("it runs the primary, a task and the ingress")
    cluster.a.run("/root/shop/build-image")
    cluster.tercet("image", "push", "example/shop:1")
    cluster.tercet("secret", "create", "greeting", "-", text="hello")
    # The database comes first: beside initdb, the guest's Docker would not answer in time.
    stack = STACK.read_text()
    for text in stack[stack.index("x-databases:") :], stack:
        cluster.a.write("/root/stack.yml", text)
        cluster.tercet("deploy", "--stack", "shop", "/root/stack.yml", "--detach")
        cluster.wait_until_healthy(SECONDS)
    move_roles_to_guest(cluster)
    with connect(cluster.b) as session:
        session.query("CREATE TABLE entries (id bigserial PRIMARY KEY, text text NOT NULL)")
    check_pages(cluster)


def move_roles_to_guest(cluster):
    """The cluster may refuse a move while the guest is busy, or undo it."""

    def has_roles():
        if cluster.primary() != "b":
            cluster.tercet("promote", "shop")
        if cluster.ingress_holder() != "b":
            cluster.tercet("ingress", "move", "shop", "b")
        return cluster.is_healthy() and cluster.primary() == cluster.ingress_holder() == "b"

    wait_until("the cluster is healthy, with the primary and the ingress on the guest", has_roles, SECONDS)


def in_task(cluster, script):
    return cluster.tercet("exec", "--node", "b", "shop/web", "sh", "-ec", script)


def check_pages(cluster):
    """The pages come from the database, which the tasks find by its name."""

    def is_served():
        status, page = request("GET", "/")
        return status == 200 and "in zone b" in page

    def reaches_tasks():
        addresses = "busybox nslookup -type=a tasks.web | busybox awk '/^Address: / { print $2 }'"
        pages = in_task(cluster, f"for address in $({addresses}); do wget -q -T 30 -O - http://$address:8080/; done")
        return "in zone a" in pages and "in zone b" in pages

    wait_until("the guest's task serves a page at the ingress", is_served, 120)
    wait_until("it finds both tasks by name, and reaches the other through the tunnel", reaches_tasks, 120)


def check_confinement(cluster):
    script = "busybox cat /proc/1/attr/current /proc/1/oom_score_adj /sys/fs/cgroup/memory.max /run/secrets/greeting"
    profile, score, memory, secret = in_task(cluster, script).splitlines()
    check(profile == "docker-default (enforce)", f"the task is confined ({profile})")
    check(int(memory) == 128 << 20 and secret == "hello", "it has its memory limit and its secret")
    profile = cluster.b.shell("cat /proc/$(pgrep --exact unbound)/attr/current").strip()
    check(profile == "unbound (enforce)", f"Tercet's Unbound is confined ({profile})")
    processes = f"$(systemctl show --value --property MainPID tercetd) $(head -n 1 {DATA}/postmaster.pid)"
    scores = [score, *cluster.b.shell(f"for id in {processes}; do cat /proc/$id/oom_score_adj; done").split()]
    check(scores == ["500", "-900", "-900"], f"the OOM killer takes the task before tercetd and Postgres ({scores})")


def replace_tasks(cluster):
    step("confined programs get their signals: the tasks stop, and Unbound reloads")
    cluster.tercet("restart", "shop/web", seconds=SECONDS)
    move_roles_to_guest(cluster)
    check_pages(cluster)


def cut_power_under_writes(cluster):
    step("its power is cut under writes")
    a, b = cluster.a, cluster.b
    b.shell(f"echo flushed | dd of={DISKS['spare']} bs=512 conv=sync,fsync oflag=direct")
    b.shell(f"echo pending | dd of={DISKS['spare']} bs=512 conv=sync oflag=direct seek=1")
    check(spare_sectors(b) == ["flushed", "pending"], "a disk has acknowledged a write that is not flushed")
    with Writes(a, b) as writes:
        writes.wait_for(Writes.VISITOR, 2, "the shop takes entries at the ingress")
        move_roles_to_guest(cluster)
        writes.wait_for(b, 100, "the guest acknowledges commits")
        check(cluster.ingress_holder() == "b", "it holds the ingress")
        writes.wait_for(b, 1, "the commits go on")
        b.cut_power()
        writes.wait_for(a, 20, "a takes over the database")
        writes.wait_for(Writes.VISITOR, 2, "a takes over the ingress")
    return writes


def spare_sectors(guest):
    return guest.shell(f"dd if={DISKS['spare']} bs=512 count=2 iflag=direct | tr -d '\\0'").split()


def check_disk(guest, writes):
    """The secondary would hide commits that the guest has not flushed, so Postgres recovers a copy of its disk."""
    script = f"""
        rm {DATA}/postmaster.pid
        echo "COPY entries (text) TO '/tmp/entries'" | setpriv --reuid postgres --regid postgres --init-groups \\
          /usr/lib/postgresql/17/bin/postgres --single -D {DATA} -c exit_on_error=on shop >&2
        cat /tmp/entries
    """
    check_none_lost("the guest's own disk", guest.examine_disk(script).split(), writes.texts(guest))


def check_recovery(cluster, writes):
    b = cluster.b
    step("it boots again, and needs no operator")
    b.power_on()
    b.wait_until_booted()
    check(spare_sectors(b) == ["flushed"], "the power cut has discarded the write that was not flushed")
    cluster.wait_until_healthy(SECONDS)
    step("it takes its roles back")
    check("wireguard" in b.shell("ip -details link show tercet-tunnel"), "its tunnel is the kernel's WireGuard")
    move_roles_to_guest(cluster)
    check_pages(cluster)
    for machine in cluster.a, b:
        with connect(machine) as session:
            rows = session.query("SELECT text FROM entries")
        check_none_lost(f"the server on {machine.name}", [text for (text,) in rows], writes.texts())


def check_none_lost(place, found, acknowledged):
    lost = acknowledged - set(found)
    check(not lost, f"{place} has all {len(acknowledged)} acknowledged rows ({len(lost)} lost)")


def denials(guest):
    """Of all boots."""
    return re.findall(r'apparmor="DENIED".*', guest.console.read_text(errors="replace"))


def check_denials(guest):
    """Only Tercet and its servers work in the guest, so every denial counts."""
    found = [line for line in denials(guest) if f'profile="{CANARY}"' not in line]
    for line in found:
        say(line)
    check(not found, "AppArmor has denied nothing")
