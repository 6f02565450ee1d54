"""A task and its clients for test_network.py. It runs in a container, on the node's Python.

serve        HTTP on 8000 and a UDP echo on 5300
late         HTTP on each of PORTS, such as 8000,9000, after DELAY seconds for each
listen PORT  accepts one connection on that port and ends
others       print their result as JSON
"""

import collections
import http.server
import json
import os
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

ZONE = os.environ.get("ZONE", "")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/slow":
            time.sleep(0.5)
        self.wfile.write(f"HTTP/1.1 200 OK\r\ncontent-length: {len(ZONE)}\r\n\r\n{ZONE}".encode())

    def do_POST(self):
        """Closes without reading the body."""
        time.sleep(0.02 if self.path == "/late" else 0)
        self.wfile.write(b"HTTP/1.1 413 Too Large\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")
        self.close_connection = True


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


def serve():
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    threading.Thread(target=Server(("", 8000), Handler).serve_forever, daemon=True).start()
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", 5300))
    while True:
        udp.sendto(ZONE.encode(), udp.recvfrom(99)[1])


def late():
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    for port in os.environ["PORTS"].split(","):
        time.sleep(float(os.environ["DELAY"]))
        threading.Thread(target=Server(("", int(port)), Handler).serve_forever, daemon=True).start()
    signal.pause()


def listen(port):
    with socket.create_server(("", int(port))) as server:
        server.settimeout(60)
        server.accept()


def ask(host, port, line="GET /", size=0):
    """Returns the status and the body, or the name of the error."""
    head = f"{line} HTTP/1.1\r\nhost: example.org\r\ncontent-length: {size}\r\n\r\n"
    try:
        with socket.create_connection((host, int(port)), 10) as connection:
            try:
                connection.sendall(head.encode() + b"." * size)
            except ConnectionError:
                if not size:
                    raise
            text = connection.recv(9999).decode()
            return text[9:12] + text.partition("\r\n\r\n")[2]
    except OSError as error:
        return type(error).__name__


def many(host, port, line, count, parallel, size=0):
    with ThreadPoolExecutor(int(parallel)) as pool:
        return collections.Counter(pool.map(lambda _: ask(host, port, line, int(size)), range(int(count))))


def connect(host, port):
    try:
        socket.create_connection((host, int(port)), 10).close()
        return "open"
    except OSError as error:
        return type(error).__name__


def repeat(host, port):
    """Requests on new connections until the input ends. Also returns the longest wait."""
    reader = threading.Thread(target=sys.stdin.read)
    reader.start()
    results, longest = collections.Counter(), 0.0
    while reader.is_alive():
        began = time.monotonic()
        results[ask(host, port)[:3]] += 1
        longest = max(longest, time.monotonic() - began)
        time.sleep(0.02)
    return [results, longest]


def resolve(*names):
    def addresses(name):
        try:
            return sorted(socket.gethostbyname_ex(name)[2])
        except OSError:
            return []

    return [addresses(name) for name in names]


def datagram(host, port):
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(2)
        try:
            udp.connect((host, int(port)))
            udp.send(b"x")
            return udp.recv(99).decode()
        except OSError as error:
            return type(error).__name__


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](*sys.argv[2:])))
