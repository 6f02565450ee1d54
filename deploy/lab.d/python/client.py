"""A visitor or an editor of the site: one keep-alive HTTPS connection, and no retries."""

import base64
import http.client
import json
import os
import secrets
import socket
import ssl
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import lab
import stack
from checks import Failure
from resolver import resolve


def unique_word() -> str:
    return f"w{secrets.token_hex(5)}"


def text_file(text: str) -> dict[str, str]:
    """The value of a file field in Plone's REST API."""
    data = base64.b64encode(text.encode()).decode()
    return {"filename": "notes.txt", "content-type": "text/plain", "encoding": "base64", "data": data}


@dataclass
class Response:
    headers: http.client.HTTPMessage
    text: str


class Visitor(http.client.HTTPConnection):
    """Without a zone it knows only the site's name. It trusts only the issuer.

    An impatient one gives a connection up when the other machine stops acknowledging, but waits for a slow page.
    """

    def __init__(self, zone: str | None = None, is_impatient: bool = False) -> None:
        super().__init__(stack.HOST)
        self.zone, self.is_impatient = zone, is_impatient
        self.place = f"in zone {zone}" if zone else "by name"
        self.headers: dict[str, str] = {}

    def connect(self) -> None:
        address = lab.address(self.zone) if self.zone else resolve(stack.HOST)
        connection = socket.create_connection((address, 443), timeout=0.5 if self.is_impatient else 15)
        connection.settimeout(5 if self.is_impatient else 15)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.is_impatient:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 1000)
        tls = ssl.create_default_context(cafile=stack.CERTIFICATE)
        self.sock = tls.wrap_socket(connection, server_hostname=stack.HOST)
        self.sock.settimeout(60)

    def interrupt(self) -> None:
        """Fails the request that another thread is waiting for."""
        if connection := self.sock:
            with suppress(OSError):  # It has just been closed.
                connection.shutdown(socket.SHUT_RDWR)

    def call(self, method: str, path: str, body: bytes | Iterable[bytes] | None = None, status: int = 200) -> Response:
        try:
            self.request(method, path, body, self.headers)
            response = self.getresponse()
            text = response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise Failure(f"{method} {path} {self.place}: {error!r}") from error
        if response.status != status:
            raise Failure(f"{method} {path} {self.place}: {response.status} {' '.join(text.split())[:200]}")
        return Response(response.headers, text)

    def get(self, path: str) -> Response:
        return self.call("GET", path)

    def get_uncached(self, path: str) -> Response:
        return self.get(f"{path}?{unique_word()}")

    def has_cached(self, path: str, text: str) -> bool:
        """Whether this zone's own Varnish answers from its cache, with that text."""
        response = self.get(path)
        source = (response.headers["X-Served-By"], response.headers["X-Cache"])
        return source == (f"varnish-{self.zone}", "HIT") and text in response.text

    def search(self, word: str) -> set[str]:
        """The paths that a full-text search finds. collective.solr hands every such search to Solr."""
        found = json.loads(self.get(f"/++api++/@search?SearchableText={word}&b_size=1000").text)
        return {item["@id"].removeprefix(f"https://{stack.HOST}") for item in found["items"]}


class Editor(Visitor):
    def __init__(self, zone: str | None = None, is_impatient: bool = False) -> None:
        super().__init__(zone, is_impatient)
        credentials = base64.b64encode(f"admin:{os.environ['PLONE_ADMIN_PASSWORD']}".encode()).decode()
        self.headers = {
            "Accept": "application/json",
            "Authorization": f"Basic {credentials}",
            "Content-Type": "application/json",
        }

    def create(self, parent: str, kind: str, **fields: Any) -> str:
        """Returns the path of the new item."""
        name = unique_word()
        self.call("POST", f"/++api++{parent}", json.dumps({"@type": kind, "id": name, **fields}).encode(), status=201)
        return f"{parent}/{name}"

    def publish(self, path: str) -> None:
        self.call("POST", f"/++api++{path}/@workflow/publish", b"{}")

    def retract(self, path: str) -> None:
        self.call("POST", f"/++api++{path}/@workflow/retract", b"{}")

    def delete(self, path: str) -> None:
        self.call("DELETE", f"/++api++{path}", status=204)

    def edit(self, path: str, **fields: Any) -> None:
        self.call("PATCH", f"/++api++{path}", json.dumps(fields).encode(), status=204)

    def children(self, folder: str) -> set[str]:
        listing = json.loads(self.get(f"/++api++{folder}?b_size=10000").text)
        return {item["@id"].removeprefix(f"https://{stack.HOST}") for item in listing["items"]}
