"""Serves the example's Plone with the configuration that the argument names, and creates a site if there is none."""

import importlib
import signal
import sys

import waitress
from Zope2.Startup.run import make_wsgi_app
from ZPublisher.httpexceptions import HTTPExceptionHandler

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
plone = HTTPExceptionHandler(make_wsgi_app({}, sys.argv[1]))
# Plone's modules need a configured Zope.
importlib.import_module("create_site").create_site()
waitress.serve(plone, listen="0.0.0.0:8080", threads=2)
