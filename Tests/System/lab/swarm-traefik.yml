# Adds Traefik 2 and 3 to swarm-api.yml.
x-edge: &edge
  image: example/host:1
  networks: [public, inner]
  read_only: true
  stop_signal: SIGKILL
  deploy:
    # A global task is not replaced, however long its node's manager takes to restart.
    mode: global
    placement: {constraints: [node.zone == a]}

services:
  traefik2:
    <<: *edge
    command: >-
      /opt/bin/traefik --global.checknewversion=false --global.sendanonymoususage=false
      --entrypoints.web.address=:80 --api.insecure --providers.providersthrottleduration=100ms
      --providers.docker.swarmmode --providers.docker.swarmmoderefreshseconds=1 --providers.docker.exposedbydefault=false
      --providers.docker.network=swarm_public --providers.docker.endpoint=tcp://socket-proxy:2375
    volumes: ["/usr:/usr:ro", "/opt/tercet-traefik-2:/opt:ro"]

  traefik3:
    <<: *edge
    command: >-
      /opt/bin/traefik --global.checknewversion=false --global.sendanonymoususage=false
      --entrypoints.web.address=:80 --api.insecure --providers.providersthrottleduration=100ms
      --providers.swarm.refreshseconds=1 --providers.swarm.exposedbydefault=false --providers.swarm.network=swarm_public
    volumes: ["/usr:/usr:ro", "/opt/tercet-traefik-3:/opt:ro", "/var/run/docker.sock:/var/run/docker.sock:ro"]
