# Points DNS records in Cloudflare at the holder of the ingress.
#
#   echo TOKEN | tercet secret create cloudflare -
#   tercet node label a public-ip=192.0.2.1
#   INGRESS_NAMES=www.example.org tercet deploy -c stack.yml -c cloudflare.yml STACK
#
# The manual's page providers.md has the details. Keep the directory provider-jobs beside this file.

x-ingress:
  # The sum of the TTL and 30 s.
  propagation_delay: ${INGRESS_TTL:-60}s30s
  # An attempt makes at most 40 calls, and a user may make 1,200 in 5 minutes.
  rate_limit: 20/5m

services:
  ingress-provider:
    image: ${INGRESS_IMAGE:-python:3.13-alpine}
    command: [python3, -B, /job/main.py]
    environment:
      INGRESS_CREDENTIALS_FILE: /run/secrets/provider-credentials
      INGRESS_API_URL: ${INGRESS_API_URL:-https://api.cloudflare.com/client/v4}
      INGRESS_NAMES: ${INGRESS_NAMES:?the DNS names of the site, separated by spaces}
      INGRESS_TTL: ${INGRESS_TTL:-60}
      INGRESS_ZONE_ID: ${INGRESS_ZONE_ID:-}
    secrets: [provider-credentials]
    configs:
      - {source: provider-main, target: /job/main.py}
      - {source: provider-client, target: /job/provider_http.py}
      - {source: provider-job, target: /job/provider_job.py}
    user: "65534:65534"
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 1s
    deploy:
      replicas: 0
      restart_policy: {delay: 1s}
      labels:
        - tercet.job.after-ingress-move=true
        - tercet.job.time-limit=7m

secrets:
  provider-credentials: {external: true, name: "${INGRESS_SECRET:-cloudflare}"}

configs:
  provider-main: {file: provider-jobs/cloudflare.py}
  provider-client: {file: provider-jobs/provider_http.py}
  provider-job: {file: provider-jobs/provider_job.py}
