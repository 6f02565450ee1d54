# Routes a failover IP of Hetzner's dedicated servers to the holder of the ingress.
#
#   echo 'USER:PASSWORD' | tercet secret create hetzner-robot -
#   tercet node label a public-ip=192.0.2.1
#   tercet deploy -c stack.yml -c hetzner-robot.yml STACK
#
# Name the failover IPs in stack.yml, such as `x-ingress: {address: 203.0.113.10/32}`.
# The manual's page providers.md has the details. Keep the directory provider-jobs beside this file.

x-ingress:
  # An attempt asks for at most 3 switches, and Robot allows 50 an hour.
  rate_limit: 16/1h

services:
  ingress-provider:
    image: ${INGRESS_IMAGE:-python:3.13-alpine}
    command: [python3, -B, /job/main.py]
    environment:
      INGRESS_CREDENTIALS_FILE: /run/secrets/provider-credentials
      INGRESS_API_URL: ${INGRESS_API_URL:-https://robot-ws.your-server.de}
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
      restart_policy: {delay: 10s}
      labels:
        - tercet.job.after-ingress-move=true
        - tercet.job.time-limit=7m

secrets:
  provider-credentials: {external: true, name: "${INGRESS_SECRET:-hetzner-robot}"}

configs:
  provider-main: {file: provider-jobs/hetzner_robot.py}
  provider-client: {file: provider-jobs/provider_http.py}
  provider-job: {file: provider-jobs/provider_job.py}
