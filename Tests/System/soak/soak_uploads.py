"""The soak's uploads into a shared volume. No step is repeated, because a file operation may wait but must not fail."""

import lab
from checks import Failure, wait_until
from soak_stacks import UPLOADS
from volume_stacks import Replicas

# Only the mount that deletes a file drops it from its cache, so only this zone's cache stays level.
DELETING_ZONE = "a"
SMALL_FILES = [10_000] * 8
# It has two of JuiceFS's blocks.
LARGE_FILE = 530_000
# The arguments are a directory and the files' sizes. Each line of the output has a file's name and its source's digest.
WRITE = """set -e; cd /uploads; directory=$1 n=0; shift
busybox mkdir -p $directory
for size; do
  n=$((n + 1))
  head -c $size /dev/urandom >/tmp/upload
  busybox dd if=/tmp/upload of=$directory/$n bs=64k conv=fsync status=none
  echo $directory/$n $(busybox md5sum </tmp/upload | head -c 32)
done"""
DELETE_OTHERS = "set -e; cd /uploads; for name in *; do [ $name = $1 ] || [ $name = $2 ] || busybox rm -r $name; done"


class Uploads:
    """Each round has a directory, which the next round checks and the one after that deletes."""

    def __init__(self, count):
        self.count = count
        self.replicas = Replicas(f"shop_{UPLOADS}")
        # By round, the digests of the files that the next round has yet to check.
        self.unchecked = {}

    def run_round(self, number):
        wait_until("each data zone has one task with the uploads", self.has_replicas)
        writer = lab.DATA_ZONES[number % 2]
        fresh = self.write(writer, f"{number}/read", SMALL_FILES)
        self.verify(lab.other(writer), f"{number}/read", fresh)
        self.count("uploads read in the other zone", len(fresh))
        # These stay out of the other zone's cache, so that the next round has to read them from the database.
        self.unchecked[number] = fresh | self.write(writer, f"{number}/unread", [*SMALL_FILES, LARGE_FILE])
        if former := self.unchecked.pop(number - 1, None):
            for zone in lab.DATA_ZONES:
                self.verify(zone, str(number - 1), former)
            self.count("uploads intact a round later", len(former))
        self.replicas.shell(DELETING_ZONE, DELETE_OTHERS, str(number - 1), str(number))

    def has_replicas(self):
        return all(len(self.replicas.containers(zone)) == 1 for zone in lab.DATA_ZONES)

    def write(self, zone, directory, sizes):
        """Returns the files' digests by name."""
        output = self.replicas.shell(zone, WRITE, directory, *map(str, sizes))
        self.count("uploads", len(sizes))
        return dict(line.split() for line in output.splitlines())

    def verify(self, zone, directory, digests):
        if differences := self.replicas.files(zone, directory).items() ^ digests.items():
            raise Failure(f"zone {zone} has missing, wrong or extra uploads: {sorted(dict(differences))}")
