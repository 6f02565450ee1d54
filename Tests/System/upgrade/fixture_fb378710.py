"""The steps by which fb378710 writes its fixture: those of 95c5fab4, and the resources of feature level 12."""

import cluster
import fixture
import fixture_95c5fab4 as level_11
import fixture_b186140c as level_8
import fixture_cd86106c as level_10
import fixture_dd7e7e40 as level_9
import fixture_fad56e5 as level_7
import lab
import released_agency as agency
import released_exports as exports
import released_shop as shop
from release import RELEASES
from timing import within

RELEASE = RELEASES["fb378710"]


def recover_empty_cluster():
    """The new cluster recovers from its own export, and manager c lists a header of purges."""
    level_11.recover_empty_cluster(RELEASE)
    file = lab.DIRECTORY / "cluster/c/tercetd.yaml"
    file.write_text(file.read_text().replace("purge: {", f"purge: {{headers: [{agency.HEADER}], "))
    lab.run("stop", "c")
    lab.run("start", "c")
    within(60, "all nodes are ready", shop.are_nodes_ready, interval=0.5)


def start():
    """The shop on three managers and a worker, and a maintenance run that accepts downtime and stops at c."""
    shop.deploy()
    level_7.fail_maintenance("--allow-downtime")


def create_agency():
    """A recorded build, an awaited job, a written order, a purger's header, and a reserved image name."""
    agency.deploy(1)
    agency.ReservedName().create()


def purge_with_header(path):
    url = f"http://{lab.address('c')}:{cluster.DOOR_PORT}{path}"
    fixture.curl("--request", "PURGE", "--header", f"Host: {agency.HOST}", "--header", f"{agency.HEADER}: regex", url)
    # Such a request is not told its index.
    fixture.pending.append({"urls": [f"http://{agency.HOST}{path}"], "headers": {agency.HEADER.lower(): "regex"}})


def flush():
    index = shop.answer("cache", "flush", agency.STACK, "--yes", "--no-wait")["index"]
    fixture.pending.append({"flushed": agency.STACK, "index": index})


def level_12_before_snapshot():
    """A group of updates that has not ended, a webhook's format, a purge with a header and a stack's flush."""
    agency.deploy(2, "--detach", monitor="1h")
    agency.wait_for_version(2)
    exports.change_settings(webhookFormat="discord")
    purge_with_header("/before/.*")
    flush()


def level_12_after_snapshot():
    """The stack is rolled back and built again, a further name is reserved, and the format and the purges change."""
    agency.roll_back(1)
    agency.deploy(3, "--resolve-image", "never", agent=agency.privileged(f"tercet.internal/{agency.STACK}/agent:1"))
    exports.change_settings(webhookFormat="teams")
    purge_with_header("/after/.*")
    flush()


def save():
    """The fixture is saved."""
    level_11.save(RELEASE)


STEPS = [
    recover_empty_cluster,
    start,
    level_9.record_machines,
    level_9.level_9_before_snapshot,
    level_9.replace_data,
    level_7.create_resources,
    level_11.level_8_before_snapshot,
    level_10.level_10_before_snapshot,
    level_11.create_tickets,
    level_11.add_late_host,
    create_agency,
    level_7.before_snapshot,
    level_12_before_snapshot,
    level_11.level_11_before_snapshot,
    level_11.fill_log,
    level_11.level_11_after_snapshot,
    level_12_after_snapshot,
    level_10.level_10_after_snapshot,
    level_9.level_9_after_snapshot,
    level_8.level_8_after_snapshot,
    level_7.after_snapshot,
    save,
]
