"""A web server that fails and logs on request."""

import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        match self.path.partition("?")[0].split("/")[1:]:
            case ["close", *_]:
                self.close_connection = True
            case ["status", status, *_]:
                self.answer(int(status))
            case ["log", word, count]:
                sys.stdout.write("".join(f"{word} {number} {'.' * 100}\n" for number in range(int(count))))
                sys.stdout.flush()
                self.answer(200)
            case _:
                self.answer(200)

    do_POST = do_GET

    def answer(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    def handle_error(self, *_):
        """HAProxy resets idle connections, which would add tracebacks to the log."""


Server(("", 8000), Handler).serve_forever()
