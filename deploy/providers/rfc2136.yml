# Points DNS records on your own name server at the holder of the ingress, by dynamic updates.
#
#   cat tsig.key | tercet secret create rfc2136 -
#   tercet node label a public-ip=192.0.2.1
#   INGRESS_NAMES=www.example.org INGRESS_NAME_SERVER=ns1.example.org tercet deploy -c stack.yml -c rfc2136.yml STACK
#
# The manual's page providers.md has the details. Keep the directory provider-jobs beside this file.

x-ingress:
  # The sum of the TTL and 30 s.
  propagation_delay: ${INGRESS_TTL:-10}s30s

services:
  ingress-provider:
    image: ${INGRESS_IMAGE:-python:3.13-alpine}
    command: [python3, -B, /job/main.py]
    environment:
      INGRESS_CREDENTIALS_FILE: /run/secrets/provider-credentials
      INGRESS_NAME_SERVER: ${INGRESS_NAME_SERVER:?the primary name server, as HOST or HOST:PORT}
      INGRESS_NAMES: ${INGRESS_NAMES:?the DNS names of the site, separated by spaces}
      INGRESS_TTL: ${INGRESS_TTL:-10}
    secrets: [provider-credentials]
    configs:
      - {source: provider-main, target: /job/main.py}
      - {source: provider-client, target: /job/dns_client.py}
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
  provider-credentials: {external: true, name: "${INGRESS_SECRET:-rfc2136}"}

configs:
  provider-main: {file: provider-jobs/rfc2136.py}
  provider-client: {file: provider-jobs/dns_client.py}
  provider-job: {file: provider-jobs/provider_job.py}
