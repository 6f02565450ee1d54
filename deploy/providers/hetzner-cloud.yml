# Moves a Floating IP of Hetzner Cloud to the holder of the ingress.
#
#   echo TOKEN | tercet secret create hetzner-cloud -
#   tercet node label a hcloud-server-id=4711
#   tercet deploy -c stack.yml -c hetzner-cloud.yml STACK
#
# Name the Floating IPs in stack.yml, such as `x-ingress: {address: 203.0.113.10/32}`.
# The manual's page providers.md has the details. Keep the directory provider-jobs beside this file.

x-ingress:
  # An attempt makes at most 60 calls, and a project may make 3,600 an hour.
  rate_limit: 40/1h

services:
  ingress-provider:
    image: ${INGRESS_IMAGE:-python:3.13-alpine}
    command: [python3, -B, /job/main.py]
    environment:
      INGRESS_CREDENTIALS_FILE: /run/secrets/provider-credentials
      INGRESS_API_URL: ${INGRESS_API_URL:-https://api.hetzner.cloud/v1}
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
  provider-credentials: {external: true, name: "${INGRESS_SECRET:-hetzner-cloud}"}

configs:
  provider-main: {file: provider-jobs/hetzner_cloud.py}
  provider-client: {file: provider-jobs/provider_http.py}
  provider-job: {file: provider-jobs/provider_job.py}
