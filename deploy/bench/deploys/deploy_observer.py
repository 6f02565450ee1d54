"""Directs the steady clients of one peer, and reads their results."""

import json
import shutil
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

MOUNT = "/observer"
COMMAND = ["python3", "-B", f"{MOUNT}/steady_client.py", MOUNT]


@dataclass(frozen=True)
class Request:
    """The times are those of the machine's monotonic clock, which all containers share."""

    service: str
    began: float
    ended: float
    version: str = ""
    task: str = ""
    error: str | None = None


class Observer:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.requests: list[Request] = []
        self.read_bytes = 0
        directory.mkdir(parents=True)
        shutil.copy(Path(__file__).with_name("steady_client.py"), directory)
        (directory / "requests").touch()
        self.watch([])

    def watch(self, services: list[str]) -> None:
        """From now on the clients ask these services. Earlier results are forgotten."""
        draft = self.directory / "names.new"
        draft.write_text(" ".join(services))
        draft.replace(self.directory / "names")
        self.read()
        self.requests = []

    def read(self) -> list[Request]:
        """The requests that have ended since `watch`."""
        with (self.directory / "requests").open("rb") as log:
            log.seek(self.read_bytes)
            for line in log:
                if line.endswith(b"\n"):
                    self.read_bytes += len(line)
                    self.requests.append(Request(**json.loads(line)))
        return self.requests

    def time_of_last_arrival(self, services: list[str], replicas: int, version: str) -> float | None:
        """When the last task of a version first answered; None while a service lacks one."""
        first_answers: dict[str, dict[str, float]] = defaultdict(dict)
        for request in self.read():
            if request.version == version:
                first_answers[request.service].setdefault(request.task, request.ended)
        if any(len(first_answers[service]) < replicas for service in services):
            return None
        return max(sorted(first_answers[service].values())[replicas - 1] for service in services)
