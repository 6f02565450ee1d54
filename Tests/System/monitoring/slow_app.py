"""A web server that is slow on request."""

import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

is_open = threading.Event()
is_open.set()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        match self.path.partition("?")[0].split("/")[1:]:
            case ["wait", seconds]:
                time.sleep(float(seconds))
                self.begin()
            case ["download", seconds]:
                self.begin(length=1)
                time.sleep(float(seconds))
                self.wfile.write(b".")
            case ["events", seconds]:
                time.sleep(float(seconds))
                self.begin(media_type="text/event-stream")
            case ["stall"]:
                is_open.clear()
                self.begin()
            case ["resume"]:
                is_open.set()
                self.begin()
            case _:
                is_open.wait()
                self.begin()

    def begin(self, length=0, media_type="text/plain"):
        self.send_response(200)
        self.send_header("Content-Type", media_type)
        self.send_header("Content-Length", str(length))
        self.end_headers()

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 64

    def handle_error(self, *_):
        """HAProxy resets idle connections, which would add tracebacks to the log."""


print("listening", flush=True)
Server(("", 8000), Handler).serve_forever()
