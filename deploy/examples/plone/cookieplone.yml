# Makes the stack that cookieplone generates, with RelStorage and Varnish, survive the loss of a zone.
# deploy/docs/guide/migrating.md has the steps.
#
# Docker's client merges this file too, for the pipeline. So it has that stack's version, and no tags such as !reset.
version: "3.8"

services:
  traefik:
    # Traefik reads certificates only through a file provider.
    entrypoint: [sh, -c, 'echo "$$TLS" >/certificates/tls.yml && exec traefik "$$@"', traefik]
    environment:
      TLS: "tls: {certificates: [{certFile: /run/secrets/site.crt, keyFile: /run/secrets/site.key}]}"
    # Without the certificate resolver, whose state two replicas cannot share.
    command:
      - --global.checknewversion=false
      - --global.sendanonymoususage=false
      - --providers.file.filename=/certificates/tls.yml
      - --providers.docker.swarmmode
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=${STACK_NAME:?}_nw-internal
      - --providers.docker.constraints=Label(`traefik.constraint-label`, `public`)
      - --entrypoints.http.address=:80
      - --entrypoints.https.address=:443
      - --entrypoints.https.proxyprotocol.trustedips=${CLUSTER_RANGE:-172.16.0.0/16}
      # Connections must end within stop_grace_period, or a drain cuts them.
      - --entrypoints.https.transport.keepalivemaxtime=10s
      - --entrypoints.https.transport.respondingtimeouts.idletimeout=30s
      - --ping.manualrouting=true
      - --accesslog
      - --api
    # Replaces the volume, which would pin Traefik to one node.
    volumes:
      - {type: tmpfs, target: /certificates}
    secrets: [site.crt, site.key]
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1/.ping"]
      <<: &checks {interval: 5s, timeout: 5s, retries: 6, start_period: 5m}
    stop_grace_period: 60s
    deploy:
      replicas: 2
      labels:
        - tercet.tcp-ports=443
        - tercet.proxy-protocol=443
        # The health check is routed by labels, so it passes only after Traefik has read the services.
        - traefik.http.routers.ping.entrypoints=http
        - traefik.http.routers.ping.rule=Host(`127.0.0.1`) && Path(`/.ping`)
        - traefik.http.routers.ping.service=ping@internal

  varnish:
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/80"]
      <<: *checks
    stop_grace_period: 60s
    deploy:
      replicas: 2

  frontend:
    # Older images check `/`, which fails until the Plone site exists, so the first deploy would never end.
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:3000/ok"]
      <<: *checks

  backend:
    # As process 1, Zope ignores the stop signal, and would use up its grace period.
    init: true
    environment: &database
      # The names are those of x-databases, whatever DB_NAME and DB_USER say.
      RELSTORAGE_DSN: host=db dbname=plone user=plone password='${DB_PASSWORD:?}' connect_timeout=${PLONE_DB_TIMEOUT:-10}
    configs:
      - {source: upgrade-site, target: /upgrade_site.py}
    # The image's own check allows a start only 90 s, which is short beside a backend that has both zones' visitors.
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:8080/ok"]
      <<: *checks
    stop_grace_period: 60s
    deploy:
      labels:
        # Plone's upgrade steps, once every backend has the new code. "run" is a command of the image's entrypoint.
        - tercet.after-update=run /upgrade_site.py
        # With RelStorage, the image's VOLUME holds only caches.
        - tercet.disposable-volumes=true

  # Removes old revisions and unreferenced objects, every Sunday at 04:00 UTC.
  pack:
    image: ${BACKEND_IMAGE:?the image of the backend without its tag}:${STACK_PARAM:-latest}
    command: [/app/bin/python, /pack_site.py, "7"]
    environment: *database
    configs:
      - {source: pack-site, target: /pack_site.py}
    networks: [nw-internal]
    # The image's check expects a web server.
    healthcheck: {disable: true}
    deploy:
      replicas: 0
      restart_policy: {condition: none}
      labels:
        - swarm.cronjob.enable=true
        - swarm.cronjob.schedule=0 4 * * SUN
        - swarm.cronjob.skip-running=true
        # An interrupted pack can destroy blobs.
        - tercet.backup-first=plone
        - tercet.disposable-volumes=true

configs:
  pack-site: {file: ./scripts/pack_site.py}
  upgrade-site: {file: ./scripts/upgrade_site.py}

# From x-certificates.
secrets:
  site.crt: {external: true, name: "${STACK_NAME:?}_site.crt"}
  site.key: {external: true, name: "${STACK_NAME:?}_site.key"}

x-ingress:
  address: ${PLONE_ADDRESS:?the address of the site with its prefix length, such as 203.0.113.10/24}

x-certificates:
  site:
    domains: ["${PLONE_HOST:?}"]
    email: ${PLONE_EMAIL:?a contact for the issuer of the certificate}
    directory: ${ACME_DIRECTORY:?the URL of the ACME directory of the issuer}

x-purger: purger

x-databases:
  plone:
    zones: [a, b]
    service: db
    # Change it with `tercet deploy`, and then in the pipeline, which alone would change only the backends' copy.
    password: ${DB_PASSWORD:?}
    profile: relstorage
    # Saves wait this long for a lost secondary, or for the tolerance if that is longer.
    relax_after: 1s
    # A backend that vanishes in the middle of a commit holds RelStorage's commit lock until its session ends.
    # The timeout also ends a paused reader; `tercet db dump` turns it off.
    # It is twice the cluster's tolerance, because TCP's backoff can double a silence.
    parameters: {tcp_keepalives_idle: 1, tcp_user_timeout: "${PLONE_DB_TIMEOUT:-10}s"}
    # Nightly backups and a weekly restore drill. Both nodes mount this directory from a third machine.
    backup:
      repository: ${PLONE_BACKUPS:-/var/backups/tercet}
      passphrase: ${PLONE_BACKUP_PASSPHRASE:?}
