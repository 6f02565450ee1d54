"""Full disks."""

import errno
import os
from contextlib import contextmanager
from time import monotonic

import servers
from checks import check


@contextmanager
def full_disk(zone, leaving=0):
    directory = servers.postgres_directory(zone)
    # Never fill the file system that holds the lab.
    check(directory.stat().st_dev != directory.parent.stat().st_dev, f"zone {zone} has a disk of its own")
    filler = directory / ".filler"
    with filler.open("wb") as file:
        for step in 1 << 26, 1 << 20, 1 << 12:
            try:
                while True:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, step)
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
        file.truncate(os.fstat(file.fileno()).st_size - leaving)
    try:
        yield monotonic()
    finally:
        filler.unlink()
