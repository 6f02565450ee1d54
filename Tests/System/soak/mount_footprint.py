"""Measures the resources of the shared volumes: their mounts, and their tables in the database."""

import os
from contextlib import suppress
from pathlib import Path

import lab
from checks import Failure
from servers import as_superuser
from soak_stacks import UPLOADS
from soak_uploads import DELETING_ZONE
from usage import disk_bytes

# In the manager's directory.
CACHES = "mount-caches"
# A mount is these two processes.
KEEPER, JUICEFS = "tercet-mount", "juicefs"


def instances(zone):
    """The directory of each mount on the node; see InstanceDirectory.swift."""
    return list(Path(f"/proc/{lab.init_of(zone)}/root/run/tercet/mounts").iterdir())


def instance_of_uploads(zone):
    for directory in instances(zone):
        # The job's mount may be starting or ending.
        with suppress(FileNotFoundError):
            if f"source shop_{UPLOADS}" in (directory / "record").read_text().splitlines():
                return directory
    raise Failure(f"zone {zone} has no mount of the uploads")


def processes_of(instance, running):
    """The keeper and its child. JuiceFS cuts the instance's name from its own command line."""
    keepers = {each.pid: each for each in running if each.name == KEEPER}
    for child in running:
        if child.name == JUICEFS and child.parent in keepers:
            if instance.name in Path(f"/proc/{child.parent}/cmdline").read_text():
                return keepers[child.parent], child
    raise Failure(f"the mount {instance.name} lacks a process")


def of_mounts(zone, running):
    """Memory, open files and sizes are those of the uploads' mount, which lasts all year."""
    instance, caches = instance_of_uploads(zone), lab.DIRECTORY / zone / "tercet" / CACHES
    keeper, juicefs = processes_of(instance, running)
    cache = "deleting mount's cache" if zone == DELETING_ZONE else "other mount's cache"
    return {
        cache: disk_bytes(caches / instance.name),
        "JuiceFS's memory": juicefs.anonymous_bytes,
        "mount keeper's memory": keeper.anonymous_bytes,
        "mount's logs": sum(file.stat().st_size for file in instance.glob("log*")),
        "mount's open files": sum(len(os.listdir(f"/proc/{each.pid}/fd")) for each in (keeper, juicefs)),
        "mounts' directories": len(instances(zone)) + len(os.listdir(caches)),
        "mounts' processes": sum(each.name in (KEEPER, JUICEFS) for each in running),
    }


def of_tables():
    """Of the uploads' Postgres database on the primary."""
    primary = lab.status()["databases"][0].get("primary")
    if not primary:
        raise Failure("the database has no primary")
    with as_superuser(primary) as session:
        store = session.value("SELECT datname FROM pg_database WHERE datname ~ %s", f"^tercet_volume_{UPLOADS}_")
    with as_superuser(primary, store) as session:
        sizes = dict(session.query("SELECT relname, pg_total_relation_size(relid) FROM pg_stat_user_tables"))
        rows = sum(session.value(f'SELECT count(*) FROM "{table}"') for table in sizes)
    return {"shared volume's rows": rows, "shared volume's tables": sum(sizes.values())}
