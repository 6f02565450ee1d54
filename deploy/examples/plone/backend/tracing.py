"""OpenTelemetry spans for requests and their SQL queries. The OTEL_* variables configure the export."""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped, misc"

from typing import Any
from wsgiref.types import WSGIApplication

import psycopg2
from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.instrumentation.psycopg2 import Psycopg2Instrumentor
from opentelemetry.instrumentation.wsgi import OpenTelemetryMiddleware
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.sampling import ALWAYS_OFF, ParentBased


class TracedConnection(psycopg2.extensions.connection):
    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        Psycopg2Instrumentor.instrument_connection(self)


def start() -> None:
    """To be called before RelStorage connects. Only what Traefik traces is recorded."""
    provider = TracerProvider(sampler=ParentBased(ALWAYS_OFF))
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    trace.set_tracer_provider(provider)
    # RelStorage does not call psycopg2.connect. It instantiates this class, which it defines unless it exists.
    psycopg2.RSPsycopg2Connection = TracedConnection


def traced(application: WSGIApplication) -> WSGIApplication:
    middleware: WSGIApplication = OpenTelemetryMiddleware(application)
    return middleware
