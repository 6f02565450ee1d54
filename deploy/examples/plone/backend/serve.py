"""Starts Plone: waits for the database, creates the site if there is none, warms up, and only then listens."""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import gc
import logging
import os
import signal
import sys
import time
from collections.abc import Iterable
from contextlib import ExitStack, closing
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

import psycopg2
import transaction
import waitress
import Zope2
from webob import Request
from Zope2.Startup.run import make_wsgi_app
from ZPublisher.httpexceptions import HTTPExceptionHandler

log = logging.getLogger("backend")

# Any number that RelStorage does not use for its own advisory locks.
CREATION_LOCK = 8080
THREADS = 4


def wait_for_database() -> Any:
    while True:
        try:
            return psycopg2.connect(os.environ["RELSTORAGE_DSN"])
        except psycopg2.OperationalError as error:
            log.warning("waiting for the database: %s", error)
            time.sleep(1)


def load_plone() -> WSGIApplication:
    """On an empty database the backends take turns, so that only one creates the tables and the site."""
    with closing(wait_for_database()) as database:
        database.autocommit = True
        cursor = database.cursor()
        cursor.execute("SELECT to_regclass('site_created') IS NULL")
        (is_empty,) = cursor.fetchone()
        if is_empty:
            cursor.execute("SELECT pg_advisory_lock(%s)", [CREATION_LOCK])
        plone: WSGIApplication = HTTPExceptionHandler(make_wsgi_app({}, "/app/zope.conf"))
        if is_empty:
            # Plone's modules need a configured Zope.
            from create_site import create_site

            create_site()
            cursor.execute("CREATE TABLE IF NOT EXISTS site_created ()")
    return plone


def load_traced_plone() -> WSGIApplication:
    # Its imports take a second, so only those who trace wait for them.
    import tracing

    tracing.start()
    return tracing.traced(load_plone())


def behind_proxy(plone: WSGIApplication) -> WSGIApplication:
    def application(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        # The health check leaves the database out: restarting Plone does not help during a failover.
        if environ["PATH_INFO"] == "/ok":
            start_response("200 OK", [("Content-Length", "0")])
            return []
        # Traefik overwrites this header on its public entry points.
        environ["REMOTE_ADDR"] = environ.get("HTTP_X_REAL_IP", environ["REMOTE_ADDR"])
        log.info("%s %s %r", environ["REMOTE_ADDR"], environ["REQUEST_METHOD"], environ["PATH_INFO"])
        return plone(environ, start_response)

    return application


def warm_up(plone: WSGIApplication) -> None:
    """Compiles the templates and fills a ZODB cache for each thread: after a failover all visitors arrive at once."""
    with ExitStack() as warmed:
        for _ in range(THREADS):
            status = Request.blank("/Plone").get_response(plone).status
            if status.startswith("5"):
                sys.exit(f"the front page answers {status}")
            # While this holds the page's connection, the next page gets a new one.
            warmed.enter_context(closing(Zope2.DB.open(transaction.TransactionManager())))
    # A full collection would stop all threads to scan Plone's code and configuration.
    gc.collect()
    gc.freeze()


def main() -> None:
    # Process 1 ignores signals for which it has no handler.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    logging.basicConfig(format="%(levelname)s %(name)s: %(message)s")
    log.setLevel(logging.INFO)
    plone = load_traced_plone() if "OTEL_EXPORTER_OTLP_ENDPOINT" in os.environ else load_plone()
    warm_up(plone)
    log.info("ready")
    waitress.serve(behind_proxy(plone), listen="0.0.0.0:8080", threads=THREADS)


if __name__ == "__main__":
    main()
