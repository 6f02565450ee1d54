"""steady_client.py DIRECTORY: asks the services that DIRECTORY/names lists, in turn, and appends the results to
DIRECTORY/requests. It runs in a container on the services' network.
"""

import json
import socket
import sys
import threading
import time
from pathlib import Path

REQUEST_INTERVAL_SECONDS = 0.025
IDLE_INTERVAL_SECONDS = 0.2
TIMEOUT_SECONDS = 5
PORT = 8080


class Client:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        # Each line is one write, so the lines of several clients do not mix.
        self.log = (directory / "requests").open("ab", buffering=0)
        self.last_asked: dict[str, float] = {}

    def run(self) -> None:
        while True:
            names = (self.directory / "names").read_text().split()
            if not names:
                time.sleep(IDLE_INTERVAL_SECONDS)
            for name in names:
                # A slow answer must not delay the next request.
                threading.Thread(target=self.record, args=(name,), daemon=True).start()
                time.sleep(REQUEST_INTERVAL_SECONDS)

    def record(self, name: str) -> None:
        began = time.monotonic()
        try:
            version, task = self.ask(name).split()
            result = {"version": version, "task": task}
        except (OSError, ValueError) as error:
            result = {"error": str(error)}
        line = json.dumps({"service": name, "began": began, "ended": time.monotonic(), **result})
        self.log.write(f"{line}\n".encode())

    def ask(self, name: str) -> str:
        """Of a name's several addresses, a new one is asked first, and then the one that has waited longest."""
        addresses = socket.gethostbyname_ex(name)[2]
        address = min(addresses, key=lambda each: self.last_asked.get(each, 0))
        self.last_asked[address] = time.monotonic()
        with socket.create_connection((address, PORT), TIMEOUT_SECONDS) as connection:
            connection.sendall(f"GET / HTTP/1.1\r\nHost: {name}\r\nConnection: close\r\n\r\n".encode())
            with connection.makefile("rb") as stream:
                head, _, body = stream.read().decode().partition("\r\n\r\n")
        if head.split()[1:2] != ["200"]:
            raise ValueError(head.partition("\r\n")[0] or "the answer is empty")
        return body


if __name__ == "__main__":
    Client(Path(sys.argv[1])).run()
