# Adds an uptime check, Traefik's metrics, and traces from Traefik through Plone to SQL. See deploy/docs/monitoring.md.
#
#   export OTLP_ENDPOINT=http://10.0.0.9:4318 PLONE_URL=https://www.example.org/
#   tercet deploy -c stack.yml -c monitoring.yml plone

services:
  traefik:
    # The options of stack.yml follow these.
    entrypoint:
      - traefik
      - --tracing.otlp.http.endpoint=${OTLP_ENDPOINT:?the collector, such as http://10.0.0.9:4318}/v1/traces
      - --entrypoints.metrics.address=:8082
      - --metrics.prometheus.entrypoint=metrics
    labels: [tercet.otel=true]
    deploy:
      labels:
        - tercet.metrics.port=8082
        - tercet.uptime.home.url=${PLONE_URL:?the public address, such as https://www.example.org/}

  backend:
    labels: [tercet.otel=true]
