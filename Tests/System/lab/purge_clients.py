"""Sends a purge with Plone's or Wagtail's own client, without and with tracing headers, and prints both statuses.

purge_clients.py plone|wagtail SERVER
"""

import sys
import urllib.request

# The instrumentations of OpenTelemetry, Sentry, Datadog, Zipkin and X-Ray add these to every request.
TRACING = {
    "traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    "tracestate": "dd=s:1",
    "baggage": "sentry-environment=production",
    "sentry-trace": "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-1",
    "x-datadog-trace-id": "1",
    "x-datadog-tags": "_dd.p.dm=-0",
    "X-B3-TraceId": "0af7651916cd43dd",
    "X-Amzn-Trace-Id": "Root=1-5759e988-bd862e3fe1be46a994272793",
}


def plone(server, headers):
    import requests
    from plone.cachepurging.purger import DefaultPurger

    with requests.Session() as session:
        session.headers.update(headers)
        return DefaultPurger().purge(session, f"{server}/post")[0].status_code


def wagtail(server, headers):
    from wagtail.contrib.frontend_cache.backends import HTTPBackend

    statuses = []

    class Tracer(urllib.request.BaseHandler):
        def http_request(self, request):
            request.headers.update(headers)
            return request

        def http_response(self, request, response):
            statuses.append(response.status)
            return response

    urllib.request.install_opener(urllib.request.build_opener(Tracer, urllib.request.ProxyHandler({})))
    HTTPBackend({"LOCATION": server}).purge("https://one.example/post")
    return statuses[0]


if __name__ == "__main__":
    client = {"plone": plone, "wagtail": wagtail}[sys.argv[1]]
    print(*(client(sys.argv[2], headers) for headers in ({}, TRACING)))
