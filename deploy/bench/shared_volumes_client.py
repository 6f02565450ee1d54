"""The part of deploy/bench/shared-volumes that runs in containers. Each command prints lines of JSON."""

import itertools
import json
import os
import random
import sys
import time
from pathlib import Path


def content(path: Path, size: int) -> bytes:
    """It cannot be compressed, like most uploads, and follows from the file's name."""
    return random.Random(path.name).randbytes(size)


def store(path: Path, size: int) -> float:
    """Returns the seconds from opening the file until it is synced and closed."""
    data = memoryview(content(path, size))
    began = time.monotonic()
    with path.open("xb") as file:
        for offset in range(0, size, 1 << 20):
            file.write(data[offset : offset + (1 << 20)])
        file.flush()
        os.fsync(file.fileno())
    return time.monotonic() - began


def load(path: Path, size: int) -> float | None:
    """Returns the seconds that reading takes, or None if the file is missing or wrong."""
    began = time.monotonic()
    try:
        data = path.read_bytes()
    except OSError:
        return None
    seconds = time.monotonic() - began
    return seconds if data == content(path, size) else None


def stream(prefix: str, size: int, stop: Path) -> None:
    """Stores files until the file `stop` exists."""
    for number in itertools.count():
        path, began = Path(f"{prefix}-{number}"), time.monotonic()
        try:
            if stop.exists():
                return
            store(path, size)
            print(json.dumps({"path": str(path), "seconds": time.monotonic() - began}), flush=True)
        except OSError as error:
            print(json.dumps({"error": str(error)}), flush=True)
        time.sleep(0.02)


if __name__ == "__main__":
    command, size, *paths = sys.argv[1:]
    if command == "stream":
        stream(paths[0], int(size), Path(paths[1]))
    else:
        action = {"store": store, "load": load}[command]
        print(json.dumps([action(Path(each), int(size)) for each in paths]))
