"""An application for test_visitor_connections.py, which notices when a connection ends.

/events/NAME  sends one event, and waits for the connection's end
/poll/NAME    only waits
/open         lists the names that wait
/write/NAME   adds the name to those that /written lists
/slow         answers after a second
any other     answers with the length of the body
"""

import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

waiting, written = [], []
LISTS = {"open": waiting, "written": written}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        action, _, name = self.path[1:].partition("/")
        size = len(self.rfile.read(int(self.headers.get("content-length", 0))))
        if action == "events":
            self.begin({"content-type": "text/event-stream", "transfer-encoding": "chunked"})
            self.wfile.write(b"9\r\ndata: 1\n\n\r\n")
        if action in ("events", "poll"):
            return self.wait(name)
        if action == "write":
            written.append(name)
        time.sleep(1 if action == "slow" else 0)
        body = (" ".join(LISTS[action]) if action in LISTS else str(size)).encode()
        self.begin({"content-length": len(body)})
        self.wfile.write(body)

    do_POST = do_GET

    def begin(self, headers):
        self.send_response(200)
        for header in headers.items():
            self.send_header(*header)
        self.end_headers()

    def wait(self, name):
        waiting.append(name)
        with suppress(OSError):
            self.rfile.read()
        waiting.remove(name)
        self.close_connection = True

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 100

    def handle_error(self, *_):
        """HAProxy resets its idle connections."""


if __name__ == "__main__":
    Server(("", 8080), Handler).serve_forever()
