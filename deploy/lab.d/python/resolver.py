"""Asks the name server of `deploy/lab issuer`."""

import socket
import struct

import lab
from checks import Failure

PORT = 8053


def resolve(name: str) -> str:
    """The name's one IPv4 address."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    question = labels + struct.pack("!BHH", 0, 1, 1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.settimeout(5)
        try:
            server.connect((lab.host(100), PORT))
            server.send(struct.pack("!6H", 1, 0, 1, 0, 0, 0) + question)
            answer = server.recv(512)
        except OSError as error:
            raise Failure(f"the name server does not answer: {error}") from error
    if (count := struct.unpack("!H", answer[6:8])[0]) != 1:
        raise Failure(f"{name} has {count} addresses")
    # After the question come the record's compressed name, type, class, lifetime and length.
    start = 12 + len(question) + 12
    return socket.inet_ntoa(answer[start : start + 4])
