"""DNS messages (RFC 1035) over TCP, signed with TSIG (RFC 8945)."""

import hmac
import secrets
import socket
import struct
import time
from dataclasses import dataclass

from provider_job import Failure, Unavailable

TYPES = {"A": 1, "CNAME": 5, "SOA": 6, "AAAA": 28, "TSIG": 250}
IN, NONE, ANY = 1, 254, 255
QUERY, UPDATE = 0, 5
CODES = "NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED YXDOMAIN YXRRSET NXRRSET NOTAUTH NOTZONE".split()
TSIG_ERRORS = {
    16: "BADSIG; the key's secret is wrong",
    17: "BADKEY; the server does not know the key, or does not allow it this request",
    18: "BADTIME; the clocks of the node and the server differ",
}
FUDGE_SECONDS = 300


@dataclass
class Record:
    name: str
    kind: int
    record_class: int = IN
    ttl: int = 0
    data: bytes = b""

    def encode(self) -> bytes:
        fields = struct.pack("!HHIH", self.kind, self.record_class, self.ttl, len(self.data))
        return encode_name(self.name) + fields + self.data


@dataclass
class Response:
    code: str
    is_authoritative: bool
    answers: list[Record]


@dataclass
class Key:
    name: str
    # Such as hmac-sha256.
    algorithm: str
    secret: bytes

    def mac(self, message: bytes, times: bytes, error_and_other: bytes) -> bytes:
        variables = encode_name(self.name) + struct.pack("!HI", ANY, 0) + encode_name(self.algorithm)
        return hmac.digest(self.secret, message + variables + times + error_and_other, self.algorithm.split("-")[1])


def encode_name(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def sized(data: bytes) -> bytes:
    return struct.pack("!H", len(data)) + data


class Reader:
    """Raises ValueError for a malformed message."""

    def __init__(self, message: bytes, offset: int = 0) -> None:
        self.message, self.offset = message, offset

    def take(self, count: int) -> bytes:
        self.offset += count
        if self.offset > len(self.message):
            raise ValueError("the DNS message is truncated")
        return self.message[self.offset - count : self.offset]

    def number(self, size: int = 2) -> int:
        return int.from_bytes(self.take(size), "big")

    def name(self) -> str:
        labels, start = [], self.offset
        while size := self.number(1):
            if size >= 0xC0:
                # A pointer. The shortened message keeps it from leading in a circle.
                labels.append(Reader(self.message[:start], (size - 0xC0) << 8 | self.number(1)).name())
                break
            labels.append(self.take(size).decode("latin-1").lower())
        return ".".join(labels)

    def record(self) -> Record:
        return Record(self.name(), self.number(), self.number(), self.number(4), self.take(self.number()))


@dataclass
class Server:
    host: str
    port: int
    key: Key

    def __str__(self) -> str:
        return f"name server {self.host}"

    def query(self, name: str, kind: str) -> Response:
        return self.exchange(QUERY, name, kind, [], [])

    def update(self, zone: str, prerequisites: list[Record], updates: list[Record]) -> Response:
        return self.exchange(UPDATE, zone, "SOA", prerequisites, updates)

    def exchange(self, opcode: int, name: str, kind: str, second: list[Record], third: list[Record]) -> Response:
        """`second` and `third` are the sections after the question."""
        identifier = secrets.token_bytes(2)
        header = identifier + struct.pack("!4H", opcode << 11, 1, len(second), len(third))
        body = encode_name(name) + struct.pack("!HH", TYPES[kind], IN) + b"".join(r.encode() for r in second + third)
        times = int(time.time()).to_bytes(6, "big") + struct.pack("!H", FUDGE_SECONDS)
        mac = self.key.mac(header + b"\0\0" + body, times, bytes(4))
        data = encode_name(self.key.algorithm) + times + sized(mac) + identifier + bytes(4)
        signature = Record(self.key.name, TYPES["TSIG"], ANY, 0, data)
        return self.read(self.send(header + b"\0\1" + body + signature.encode()), mac)

    def send(self, message: bytes) -> bytes:
        try:
            with socket.create_connection((self.host, self.port), timeout=5) as peer, peer.makefile("rb") as stream:
                peer.sendall(sized(message))
                size = int.from_bytes(stream.read(2), "big")
                response = stream.read(size)
        except OSError as error:
            raise Unavailable(f"{self}, TCP port {self.port}: {error}") from error
        if not 0 < size == len(response):
            raise Unavailable(f"{self} has closed the connection")
        return response

    def read(self, message: bytes, request_mac: bytes) -> Response:
        reader = Reader(message, 2)
        flags, questions, answers, authorities, additionals = (reader.number() for _ in range(5))
        code = CODES[flags & 15] if flags & 15 < len(CODES) else f"error {flags & 15}"
        if code == "SERVFAIL":
            raise Unavailable(f"{self}: {code}")
        for _ in range(questions):
            reader.name()
            reader.take(4)
        records, last_offset = [], 0
        for _ in range(answers + authorities + additionals):
            last_offset = reader.offset
            records.append(reader.record())
        if additionals and records[-1].kind == TYPES["TSIG"]:
            unsigned = message[2:10] + struct.pack("!H", additionals - 1) + message[12:last_offset]
            self.verify(records[-1], unsigned, request_mac)
        elif code == "NOERROR":
            raise Failure(f"{self}: the response is not signed")
        else:
            # An unsigned error may explain a failure, but confirms nothing.
            return Response(code, False, [])
        return Response(code, bool(flags & 0x400), records[:answers])

    def verify(self, signature: Record, message_after_id: bytes, request_mac: bytes) -> None:
        """The request's MAC ties the response to it, so its time needs no check."""
        reader = Reader(signature.data)
        reader.name()
        times, mac, identifier = reader.take(8), reader.take(reader.number()), reader.take(2)
        error_and_other = signature.data[reader.offset :]
        if error := reader.number():
            raise Failure(f"{self} refuses the key {self.key.name}: {TSIG_ERRORS.get(error, error)}")
        expected = self.key.mac(sized(request_mac) + identifier + message_after_id, times, error_and_other)
        if not hmac.compare_digest(mac, expected):
            raise Failure(f"{self}: the response has a wrong signature")
