"""Uploads, and visitors who leave. The only task is in zone a, so a request to zone b passes two HAProxies."""

import itertools
import json
import socket
import ssl
import struct
from contextlib import ExitStack, suppress
from pathlib import Path

import lab
import pytest
import python_image
from checks import check, wait_until
from labs import Flavour
from routed_sites import HTTP2Visitor, Visitor
from timing import within

HOST, PUBLISHED = "www.waiting.test", 8081


def connect(kind, zone):
    visitor = kind(HOST, zone, root=None)
    visitor.tls.check_hostname, visitor.tls.verify_mode = False, ssl.CERT_NONE
    visitor.connect()
    return visitor


def waiting(zone="a"):
    with connect(Visitor, zone) as visitor:
        return sorted(visitor.request("/open").text.split())


class WaitingSite(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        python_image.build("example/waiting:1", [Path(__file__).with_name("waiting_app.py")], lab.DATA_ZONES)
        web = {
            "image": "example/waiting:1",
            "command": ["/usr/bin/python3", "/waiting_app.py"],
            "volumes": ["/usr:/usr:ro"],
            "ports": [f"{PUBLISHED}:8080"],
            "deploy": {"labels": {"tercet.route": f"{HOST}:8080"}, "placement": {"constraints": ["node.zone == a"]}},
        }
        file = lab.DIRECTORY / "waiting.yml"
        file.write_text(json.dumps({"services": {"web": web}}))
        lab.tercet("deploy", "--stack", "waiting", str(file))
        wait_until("both zones serve", lambda: all(waiting(zone) == [] for zone in lab.DATA_ZONES))


pytestmark = [pytest.mark.full, pytest.mark.lab(WaitingSite())]


def send_headers(visitor, method, path, length=0, agent="Mozilla/5.0"):
    from hyperframe.frame import HeadersFrame

    if visitor.protocol == "h2":
        fields = {":method": method, ":scheme": "https", ":authority": HOST, ":path": path}
        block = visitor.encoder.encode(fields | {"content-length": str(length), "user-agent": agent})
        visitor.send(HeadersFrame(1, block, flags=["END_HEADERS"] + ([] if length else ["END_STREAM"])))
    else:
        headers = f"host: {HOST}\r\nuser-agent: {agent}\r\ncontent-length: {length}\r\n"
        visitor.socket.sendall(f"{method} {path} HTTP/1.1\r\n{headers}\r\n".encode())


def next_frame(visitor):
    from hyperframe.frame import Frame

    frame, length = Frame.parse_frame_header(visitor.read(9))
    frame.parse_body(visitor.read(length))
    return frame


def test_upload_window():
    """Flow control lets an HTTP/2 client have a megabyte under way, so 16 MB take 16 round trips and not 250."""
    from hyperframe.frame import DataFrame, SettingsFrame, WindowUpdateFrame

    size, part = 16_000_000, 16_000
    # Of the connection and of the stream.
    windows, largest = [65_535, 65_535], 0
    with connect(HTTP2Visitor, "b") as visitor:
        send_headers(visitor, "POST", "/upload", size)
        left = size
        while not isinstance(frame := next_frame(visitor), DataFrame):
            if isinstance(frame, SettingsFrame) and "ACK" not in frame.flags:
                windows[1] += frame.settings.get(SettingsFrame.INITIAL_WINDOW_SIZE, 65_535) - 65_535
                visitor.send(SettingsFrame(0, flags=["ACK"]))
            elif isinstance(frame, WindowUpdateFrame):
                windows[frame.stream_id] += frame.window_increment
            largest = max(largest, min(windows))
            while left and min(windows) >= part:
                left, windows = left - part, [each - part for each in windows]
                visitor.send(DataFrame(1, bytes(part), flags=[] if left else ["END_STREAM"]))
    check(int(frame.data) == size, "the task has received all of it")
    check(largest >= 1_000_000, f"up to {largest} bytes could be sent without an answer")


def close(visitor):
    """Reads first, because unread data would turn the close into a reset."""
    visitor.socket.setblocking(False)
    with suppress(ssl.SSLWantReadError):
        while visitor.socket.recv(65_536):
            pass
    visitor.close()


def end_tls(visitor):
    visitor.socket.setblocking(False)
    with suppress(ssl.SSLError):
        visitor.socket.unwrap()
    visitor.close()


def reset(visitor):
    visitor.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    visitor.close()


def cancel(visitor):
    from hyperframe.frame import RstStreamFrame

    visitor.send(RstStreamFrame(1, error_code=8))


def test_visitors_leave():
    """The task's connection ends with the visitor's, whether or not the response has begun."""
    ways = [*itertools.product([Visitor, HTTP2Visitor], [close, end_tls, reset]), (HTTP2Visitor, cancel)]
    visits = {}
    for zone, action, method, (kind, leave) in itertools.product("ab", ["events", "poll"], ["GET", "POST"], ways):
        name = f"{zone}-{action}-{method}-{kind.__name__}-{leave.__name__}"
        visits[name] = connect(kind, zone), leave
        send_headers(visits[name][0], method, f"/{action}/{name}", agent="curl" if method == "GET" else "Mozilla/5.0")
    with connect(Visitor, "b") as staying:
        send_headers(staying, "GET", "/events/staying")
        wait_until("the task has all requests", lambda: waiting() == sorted([*visits, "staying"]))
        for visitor, leave in visits.values():
            leave(visitor)
        try:
            within(10, "only the visitor who stays has a connection", lambda: waiting() == ["staying"])
        finally:
            print("open:", *waiting(), sep="\n")
            for visitor, _ in visits.values():
                visitor.close()


def test_write_without_waiting():
    """A program's POST arrives although the request and the connection's end reach HAProxy together."""
    for zone in "ab":
        visitor = connect(Visitor, zone)
        visitor.request()
        visitor.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        send_headers(visitor, "POST", f"/write/{zone}", agent="cron")
        end_tls(visitor)
    with connect(Visitor, "a") as visitor:
        wait_until("each has arrived once", lambda: sorted(visitor.request("/written").text.split()) == ["a", "b"], 10)


def test_browsers_leave_published_port():
    headers = {"poll": "user-agent: Mozilla/5.0", "events": "accept: text/event-stream"}
    with ExitStack() as connections:
        for zone, action in itertools.product("ab", headers):
            connection = connections.enter_context(socket.create_connection((lab.address(zone), PUBLISHED), 10))
            connection.sendall(f"GET /{action}/{zone} HTTP/1.1\r\nhost: a\r\n{headers[action]}\r\n\r\n".encode())
        wait_until("the task has all requests", lambda: waiting() == ["a", "a", "b", "b"])
    within(10, "their connections have ended", lambda: not waiting())


@pytest.mark.parametrize("zone", "ab")
def test_half_close_at_published_port(zone):
    with socket.create_connection((lab.address(zone), PUBLISHED), 10) as connection:
        connection.sendall(b"GET /slow HTTP/1.0\r\n\r\n")
        connection.shutdown(socket.SHUT_WR)
        check(b" 200 " in connection.recv(1000), "a client that has stopped sending gets its response")


def test_no_warning():
    """With -dW, a warning is an error."""
    lab.run("exec", "a", "haproxy", "-c", "-dW", "-f", str(lab.DIRECTORY / "a/haproxy/haproxy.cfg"))
