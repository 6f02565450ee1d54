# mypy: ignore-errors
"""Records the packets between two machines, as somebody on the path could."""

import subprocess
import tempfile
import time
from contextlib import contextmanager

from checks import check


@contextmanager
def captured(interface, one, other, enter=()):
    """Yields bytes that are complete after the block. `enter` leads into the interface's network namespace."""
    packets = bytearray()
    options = ["-n", "--immediate-mode", "-B", "131072", "-s", "66000", "-Z", "root", "-i", interface, "-w", "-"]
    command = [*enter, "tcpdump", *options, f"host {one} and host {other}"]
    with tempfile.TemporaryFile() as file, subprocess.Popen(command, stdout=file, stderr=subprocess.PIPE) as process:
        try:
            check(any(b"listening on" in line for line in process.stderr), "tcpdump listens")
            yield packets
            # tcpdump discards what it has not read yet, and cannot be asked how much that is.
            time.sleep(0.5)
        finally:
            process.terminate()
        summary = process.stderr.read().decode()
        file.seek(0)
        packets += file.read()
    check(len(packets) > 1000 and "\n0 packets dropped by kernel" in summary, f"all {len(packets)} bytes are captured")
