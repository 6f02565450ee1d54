# The stack of test_migration.py, as it runs on Swarm.
version: "3.8"

x-busybox: &busybox
  image: ${IMAGE}
  stop_signal: SIGKILL

services:
  traefik:
    <<: *busybox
    command: >-
      /opt/bin/traefik --global.checknewversion=false --global.sendanonymoususage=false
      --entrypoints.web.address=:80 --providers.docker.swarmmode --providers.docker.swarmmoderefreshseconds=1
      --providers.docker.exposedbydefault=false --providers.docker.network=edge
    volumes: ["/usr:/usr:ro", "/opt/tercet-traefik-2:/opt:ro", "/var/run/docker.sock:/var/run/docker.sock:ro"]
    networks: [edge]
    # Swarm's routing mesh needs IPVS, which not every kernel has.
    ports: [{target: 80, published: 8080, mode: host}]
    deploy:
      placement: {constraints: [node.role == manager]}
      mode: global

  web:
    <<: *busybox
    command: [httpd, -f, -p, "80", -h, /www]
    configs: [{source: page, target: /www/cgi-bin/index.cgi, mode: 0555}]
    secrets: [token]
    networks: [edge, default]
    ports: ["8081:80"]
    deploy:
      replicas: 2
      placement: {constraints: [node.role == worker]}
      labels:
        traefik.enable: "true"
        traefik.http.routers.web.rule: Host(`site.example`)
        traefik.http.services.web.loadbalancer.server.port: "80"

  store:
    <<: *busybox
    command: [httpd, -f, -p, "80", -h, /data]
    volumes: ["data:/data"]
    networks: [default, tools]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.labels.disk == ssd]}

networks:
  edge: {external: true}
  tools: {external: true}
volumes:
  data:
secrets:
  token: {external: true}
configs:
  page: {external: true}
