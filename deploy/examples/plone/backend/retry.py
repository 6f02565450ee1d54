"""Repeats a GET or HEAD request that has lost the database, so that readers wait through a switchover."""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import logging
import time
from collections.abc import Iterable
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

import psycopg2
from zope.component import provideHandler
from ZPublisher.interfaces import IPubFailure

log = logging.getLogger("backend")

DISCONNECTED = (psycopg2.OperationalError, psycopg2.InterfaceError)
READS = ("GET", "HEAD")
# For a whole outage, not for each request: the health check needs a free thread too.
PATIENCE_SECONDS = 10


def raise_disconnection(event: Any) -> None:
    """Zope would turn it into an error page."""
    if isinstance(error := event.exc_info[1], DISCONNECTED) and event.request.get("REQUEST_METHOD") in READS:
        raise error


def repeating_reads(plone: WSGIApplication) -> WSGIApplication:
    provideHandler(raise_disconnection, [IPubFailure])
    deadline: float | None = None

    def application(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        nonlocal deadline
        while True:
            try:
                response = plone(dict(environ), start_response)
            except DISCONNECTED as error:
                deadline = until = deadline or time.monotonic() + PATIENCE_SECONDS
                if environ["REQUEST_METHOD"] not in READS or time.monotonic() > until:
                    raise
                log.warning("repeating a request that lost the database: %s", str(error).strip())
                time.sleep(0.2)
            else:
                deadline = None
                return response

    return application
