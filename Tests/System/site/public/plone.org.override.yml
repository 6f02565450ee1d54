# Adds what plone.org has outside its stack file: Traefik, the database and the packing job's config.
services:
  traefik:
    image: traefik:v2.11
    command:
      - --global.checknewversion=false
      - --global.sendanonymoususage=false
      - --providers.docker.swarmmode
      - --providers.docker.exposedbydefault=false
      - --entrypoints.https.address=:443
      - --certificatesresolvers.le.acme.caserver=https://127.0.0.1:9/directory
      - --certificatesresolvers.le.acme.storage=/tmp/acme.json
      - --certificatesresolvers.le.acme.tlschallenge=true
    ports: ["443:443"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    networks: [public]
    deploy:
      labels:
        - traefik.enable=true
        - traefik.http.services.traefik.loadbalancer.server.port=443
        - traefik.http.middlewares.gzip.compress=true

  # The stack allows one backend a node, and the lab has two nodes.
  backend:
    deploy: {replicas: 2}

  pack:
    deploy:
      labels:
        swarm.cronjob.schedule: "* * * * *"
        swarm.cronjob.skip-running: "true"

# The backends' volumes are caches, so each node may have its own.
volumes:
  relstorage-cache: {x-disposable: true}
  blob-cache: {x-disposable: true}

configs:
  zodbpack_conf: {file: "${ZODBPACK_CONF:?}"}

x-databases:
  ploneorg: {zones: [a, b], port: 5433, service: db, owner: plone, password: "${DB_PASSWORD:?}"}
