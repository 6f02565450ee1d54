# A small application whose page is read from Postgres and written to it, is kept by the Varnish of each zone, and is
# purged when it changes. See README.md beside this file.
#
#   tercet deploy --stack example deploy/examples/shop/stack.yml

services:
  web:
    image: example/shop:${SHOP_VERSION:-1}
    environment:
      # `db` leads to the primary, wherever it is. A new connection waits there during a failover.
      DATABASE_URL: host=db dbname=shop user=shop password=${SHOP_PASSWORD:-shop} connect_timeout=10
      # The door of the zone that the container runs in.
      PURGE_URL: "http://{{.Node.Address}}:7480"
      ZONE: "{{.Node.Zone}}"
      TASK: "{{.Service.Name}}.{{.Task.Slot}}"
    ports:
      - "8080:8080"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8080/ok"]
      interval: 1s
      timeout: 2s
      retries: 3
    stop_grace_period: 5s
    deploy:
      # Tasks are spread over zones in any case.
      replicas: 2
      update_config:
        order: start-first
        parallelism: 1
        delay: 0s
        monitor: 2s
        failure_action: rollback

x-databases:
  shop:
    zones: [a, b]
    service: db
    port: 5433
    owner: shop
    password: ${SHOP_PASSWORD:-shop}
    # Nightly backups and a weekly restore drill. Both nodes mount this directory from a third machine.
    backup:
      repository: ${SHOP_BACKUPS:-/var/backups/tercet}
