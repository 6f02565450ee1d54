# The stack of test_swarm_reads.py. Its containers run this machine's programs.
x-web: &web
  image: example/host:1
  command: [sh, -c, "echo $$PAGE >/tmp/index.html; exec busybox httpd -f -p 80 -h /tmp"]
  environment: {PAGE: "page of {{.Service.Name}}"}
  volumes: ["/usr:/usr:ro"]
  networks: [public]
  stop_signal: SIGKILL

services:
  socket-proxy:
    image: example/host:1
    read_only: true
    stop_signal: SIGKILL
    deploy:
      # A global task is not replaced, however long its node's manager takes to restart.
      mode: global
      placement: {constraints: [node.zone == a]}
    command: [sh, -c, 'echo "$$RULES" >/run/haproxy.cfg; exec haproxy -f /run/haproxy.cfg']
    environment:
      RULES: |
        global
          maxconn 100
        listen docker
          bind :2375
          mode http
          http-request deny unless METH_GET { path_reg ^(/v[0-9.]+)?/(_ping|version|services|tasks|networks|nodes) }
          server docker /var/run/docker.sock
    networks: [inner]
    tmpfs: [/run]
    volumes: ["/usr:/usr:ro", "/run/docker.sock:/var/run/docker.sock"]

  # In the other zone, and not on the providers' default network.
  plain:
    <<: *web
    networks: [inner]
    deploy:
      placement: {constraints: [node.zone == b]}
      labels:
        traefik.enable: "true"
        traefik.http.routers.plain.rule: Host(`${PLAIN_HOST}`)
        traefik.http.services.plain.loadbalancer.server.port: "80"

  legacy:
    <<: *web
    deploy:
      placement: {constraints: [node.zone == b]}
      labels:
        traefik.enable: "true"
        traefik.docker.network: swarm_public
        traefik.http.routers.legacy.rule: Host(`legacy`)
        traefik.http.services.legacy.loadbalancer.server.port: "80"

  sticky:
    <<: *web
    deploy:
      placement: {constraints: [node.zone == b]}
      labels:
        traefik.enable: "true"
        traefik.swarm.network: swarm_public
        traefik.http.routers.sticky.rule: Host(`sticky`)
        traefik.http.services.sticky.loadbalancer.server.port: "80"
        traefik.http.services.sticky.loadbalancer.sticky.cookie: "true"

networks:
  public:
  inner:
