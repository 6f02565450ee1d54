# Stands in for the stack that cookieplone generates for Volto: it has the same services, networks, volumes and way of a
# request. Most of Traefik's options are left out, because the override replaces them.
version: "3.8"

services:
  traefik:
    image: traefik:v2.11
    command: [--certificatesresolvers.le.acme.tlschallenge=true]
    ports: ["80:80", "443:443"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "acme:/certificates"]
    networks: &both [nw-public, nw-internal]
    deploy:
      replicas: 1
      update_config: &rolling {order: start-first, delay: 5s}
      labels:
        <<: &routed {traefik.enable: "true", traefik.constraint-label: public}
        traefik.http.services.traefik.loadbalancer.server.port: "8000"

  purger:
    image: cluster-purger
    environment: {PURGER_SERVICE_NAME: varnish, PURGER_PUBLIC_SITES: "['plone.example.com']"}
    networks: [nw-internal]

  varnish:
    image: ghcr.io/example/plone-varnish:${STACK_PARAM:-latest}
    depends_on: [traefik, frontend, backend]
    networks: [nw-internal]
    deploy:
      replicas: 1
      update_config: *rolling
      labels:
        <<: *routed
        traefik.http.services.varnish.loadbalancer.server.port: "80"
        traefik.http.routers.site.entrypoints: https
        traefik.http.routers.site.rule: Host(`plone.example.com`)
        traefik.http.routers.site.tls.certresolver: le

  frontend:
    image: ghcr.io/example/plone-frontend:${STACK_PARAM:-latest}
    environment: {RAZZLE_INTERNAL_API_PATH: "http://backend:8080/Plone"}
    depends_on: [backend]
    # As in the official image until July 2026: this check needs a Plone site.
    healthcheck: {test: [CMD, wget, -qO/dev/null, "http://127.0.0.1:3000/"], interval: 10s, start_period: 30s}
    networks: *both
    deploy:
      replicas: 2
      update_config: *rolling
      labels:
        <<: *routed
        traefik.http.services.frontend.loadbalancer.server.port: "3000"
        traefik.http.routers.pages.entrypoints: http
        traefik.http.routers.pages.rule: Headers(`X-Varnish-Routed`, `1`)

  backend:
    image: ghcr.io/example/plone-backend:${STACK_PARAM:-latest}
    depends_on: [db]
    networks: *both
    deploy:
      replicas: 2
      update_config: *rolling
      labels:
        <<: *routed
        traefik.http.services.backend.loadbalancer.server.port: "8080"
        traefik.http.middlewares.root.replacepathregex.regex: ^/\+\+api\+\+(.*)
        traefik.http.middlewares.root.replacepathregex.replacement: /VirtualHostBase/https/plone.example.com/Plone/++api++/VirtualHostRoot$$1
        traefik.http.routers.api.entrypoints: http
        traefik.http.routers.api.rule: Headers(`X-Varnish-Routed`, `1`) && PathPrefix(`/++api++`)
        traefik.http.routers.api.middlewares: root

  db:
    image: postgres:14
    volumes: ["data:/var/lib/postgresql/data"]
    networks: [nw-internal]

volumes:
  acme: {}
  data:
    driver_opts: {type: none, o: bind, device: /srv/plone/data}

networks:
  nw-public: {external: true}
  nw-internal: {internal: true}
