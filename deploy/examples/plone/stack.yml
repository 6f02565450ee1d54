# Plone in two zones. deploy/docs/plone.md explains it; deploy/quickstart --plone runs it on the lab.
#
#   visitor → ingress address → Traefik (HTTPS) → Varnish → Traefik → Plone → Postgres, Solr
#
# Specific to Tercet: the x- keys at the end, the tercet.* labels, the node.zone constraints, and secrets that
# come from variables.

services:
  traefik:
    image: example/plone-traefik:1
    command:
      - --global.checknewversion=false
      - --global.sendanonymoususage=false
      - --providers.swarm.exposedbydefault=false
      - --providers.swarm.network=plone-web
      - --providers.file.filename=/app/dynamic.yml
      - --entrypoints.http.address=:80
      - --entrypoints.http.http.redirections.entrypoint.to=https
      - --entrypoints.https.address=:443
      - --entrypoints.https.proxyprotocol.trustedips=${CLUSTER_RANGE:-172.16.0.0/16}
      # HAProxy cannot see where a request ends inside TLS, so Traefik has to close busy and idle connections itself
      # within stop_grace_period. Otherwise they are cut when this task is drained.
      - --entrypoints.https.transport.keepalivemaxtime=10s
      - --entrypoints.https.transport.respondingtimeouts.idletimeout=30s
      # Not published: requests from Varnish to Plone, and from Plone to Solr.
      - --entrypoints.internal.address=:8000
      - --entrypoints.internal.forwardedheaders.trustedips=${CLUSTER_RANGE:-172.16.0.0/16}
      - --entrypoints.solr.address=:8983
      - --ping.manualrouting=true
    ports:
      - "80:80"
      - "443:443"
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
    # From x-certificates. Each renewal replaces the tasks.
    secrets: [site.crt, site.key]
    networks:
      web:
      search:
        aliases: [solr]
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:8000/.ping"]
      <<: &checks {interval: 5s, timeout: 5s, retries: 4, start_period: 5m}
    stop_grace_period: 60s
    deploy:
      mode: global
      update_config: &rolling {order: start-first, parallelism: 1, failure_action: rollback}
      labels:
        - tercet.http-ports=80,8000,8983
        - tercet.tcp-ports=443
        - tercet.proxy-protocol=443
        # The health check is routed by labels too, so it passes only after Traefik has read the services.
        - traefik.enable=true
        - traefik.http.services.traefik.loadbalancer.server.port=8000
        - traefik.http.routers.ping.entrypoints=internal
        - traefik.http.routers.ping.rule=Host(`127.0.0.1`) && Path(`/.ping`)
        - traefik.http.routers.ping.service=ping@internal

  varnish:
    image: example/plone-varnish:1
    hostname: "varnish-{{.Node.Hostname}}"
    networks: [web]
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:8081/ok"]
      <<: *checks
    stop_grace_period: 60s
    deploy:
      mode: global
      update_config: *rolling
      labels:
        # The image's VOLUME is only a working directory.
        - tercet.disposable-volumes=true
        - traefik.enable=true
        - traefik.http.services.varnish.loadbalancer.server.port=8080
        - traefik.http.routers.public.entrypoints=https
        - traefik.http.routers.public.rule=Host(`${PLONE_HOST:-plone.example}`)
        - traefik.http.routers.public.tls=true

  # Replaced by Tercet's purger (x-purger): the image is never pulled.
  purger:
    image: cluster-purger
    environment:
      PURGER_SERVICE_NAME: varnish
      PURGER_SERVICE_PORT: 8081
      PURGER_PUBLIC_SITES: "['${PLONE_HOST:-plone.example}']"
    networks: [web]

  backend:
    image: example/plone-backend:${PLONE_VERSION:-1}
    environment: &zope
      RELSTORAGE_DSN: &dsn host=db dbname=plone user=plone passfile=/run/secrets/pgpass connect_timeout=${PLONE_DB_TIMEOUT:-10}
      # Objects for each thread, pickles for the whole process, and files on disk.
      ZODB_CACHE_SIZE: 50000
      RELSTORAGE_CACHE_LOCAL_MB: 200
      RELSTORAGE_BLOB_CACHE_SIZE: 1gb
      COLLECTIVE_SOLR_HOST: solr
      # Used once, when the site is created.
      ADMIN_PASSWORD: ${PLONE_ADMIN_PASSWORD:?}
    secrets:
      # libpq ignores a password file that others can read.
      - &pgpass {source: pgpass, uid: "65534", mode: 0400}
    configs:
      - {source: upgrade-site, target: /upgrade_site.py}
    volumes:
      - backend-cache:/data
    networks: [web, search, database]
    # Without the database: a failover must not restart the backends.
    healthcheck:
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:8080/ok"]
      <<: *checks
    stop_grace_period: 60s
    deploy:
      # A replacement for a lost zone's Plone would take the other zone's CPU just when all visitors arrive there.
      mode: global
      update_config: *rolling
      labels:
        # Plone's upgrade steps, once every backend has the new code.
        - tercet.after-update=/opt/tercet-site/bin/zconsole run /app/zope.conf /upgrade_site.py
        - traefik.enable=true
        - traefik.http.services.backend.loadbalancer.server.port=8080
        - traefik.http.middlewares.virtual-host.addprefix.prefix=/VirtualHostBase/https/${PLONE_HOST:-plone.example}/Plone/VirtualHostRoot
        - traefik.http.routers.backend.entrypoints=internal
        - traefik.http.routers.backend.rule=Host(`${PLONE_HOST:-plone.example}`)
        - traefik.http.routers.backend.middlewares=virtual-host

  # Removes the objects that nothing refers to any more, every Sunday at 04:00 UTC.
  pack:
    image: example/plone-backend:${PLONE_VERSION:-1}
    command: [/opt/tercet-site/bin/python, /pack_site.py, "7"]
    environment:
      RELSTORAGE_DSN: *dsn
    configs:
      - {source: pack-site, target: /pack_site.py}
    secrets: [*pgpass]
    networks: [database]
    deploy:
      replicas: 0
      restart_policy: {condition: none}
      labels:
        - swarm.cronjob.enable=true
        - swarm.cronjob.schedule=0 4 * * SUN
        - swarm.cronjob.skip-running=true
        # An interrupted pack can destroy blobs.
        - tercet.backup-first=plone
        # The image's VOLUME holds only caches.
        - tercet.disposable-volumes=true

  # collective.solr drops the updates that it cannot deliver, and keeps those of a save that fails in a failover.
  search-repair: &repair
    image: example/plone-backend:${PLONE_VERSION:-1}
    command: [/opt/tercet-site/bin/zconsole, run, /app/zope.conf, /repair_search.py]
    environment:
      <<: *zope
      # Not "solr", which falls back to the follower's older copy.
      COLLECTIVE_SOLR_HOST: solr-leader
      ADMIN_PASSWORD: ""
    configs:
      - {source: repair-search, target: /repair_search.py}
    secrets: [*pgpass]
    networks: [search, database]
    # As process 1, zconsole ignores the stop signal. It has nothing to save.
    stop_grace_period: 1s
    deploy:
      replicas: 0
      restart_policy: {condition: on-failure, delay: 2s, max_attempts: 3}
      labels:
        - tercet.job.after-outage=solr-leader,db
        - tercet.job.time-limit=30m
        # For interruptions that were too short to count as an outage.
        - swarm.cronjob.enable=true
        - swarm.cronjob.schedule=30 3 * * *
        - tercet.disposable-volumes=true

  # Zone b's backend may be lost in the middle of a save. A job of its own, because a job waits for all that it names.
  search-repair-b:
    <<: *repair
    deploy:
      replicas: 0
      restart_policy: {condition: on-failure, delay: 2s, max_attempts: 3}
      labels:
        - tercet.job.after-outage=solr-follower
        - tercet.job.time-limit=30m
        - tercet.disposable-volumes=true

  # Replaced by the managed database (x-databases), which keeps its networks.
  db:
    image: postgres:15
    networks: [database]

  solr-leader:
    image: example/plone-solr:1
    command: [leader]
    volumes:
      - solr-leader:/var/solr
    networks: [search]
    healthcheck: &solr-check
      test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:8983/solr/plone/select?q=*:*&rows=0"]
      <<: *checks
    deploy:
      labels: [tercet.http-ports=8983]
      placement:
        constraints: [node.zone == a]

  solr-follower:
    image: example/plone-solr:1
    command: [follower]
    volumes:
      - solr-follower:/var/solr
    networks: [search]
    healthcheck: *solr-check
    deploy:
      labels: [tercet.http-ports=8983]
      placement:
        constraints: [node.zone == b]

networks:
  web:
    name: plone-web
  search:
  database:

# All of this is derived from the database, so it needs no backup.
volumes:
  backend-cache: {x-disposable: true}
  solr-leader: {x-disposable: true}
  solr-follower: {x-disposable: true}

secrets:
  db-password: {environment: PLONE_DB_PASSWORD}
  # The same password in the format of libpq's password file.
  pgpass: {content: "db:5432:plone:plone:${PLONE_DB_PASSWORD:?}"}
  backup-passphrase: {environment: PLONE_BACKUP_PASSPHRASE}

configs:
  pack-site: {file: ./scripts/pack_site.py}
  repair-search: {file: ./scripts/repair_search.py}
  upgrade-site: {file: ./scripts/upgrade_site.py}

x-ingress:
  address: ${PLONE_ADDRESS:?the address of the site with its prefix length, such as 203.0.113.10/24}

x-certificates:
  site:
    domains: ["${PLONE_HOST:-plone.example}"]
    email: ${PLONE_EMAIL:?a contact for the issuer of the certificate}
    directory: ${ACME_DIRECTORY:?the URL of the ACME directory of the issuer}

x-purger: purger

x-databases:
  plone:
    zones: [a, b]
    service: db
    password_secret: db-password
    profile: relstorage
    # Saves wait this long for a lost secondary, or for the tolerance if that is longer. They are then on one disk.
    relax_after: 1s
    # A backend that vanishes in the middle of a commit holds RelStorage's commit lock until its session ends.
    # The timeout also ends a paused reader; `tercet db dump` turns it off.
    # It is twice the cluster's tolerance, because TCP's backoff can double a silence.
    parameters: {tcp_keepalives_idle: 1, tcp_user_timeout: "${PLONE_DB_TIMEOUT:-10}s"}
    # Nightly backups and a weekly restore drill. Both nodes mount this directory from a third machine.
    backup:
      repository: ${PLONE_BACKUPS:-/var/backups/tercet}
      passphrase_secret: backup-passphrase
