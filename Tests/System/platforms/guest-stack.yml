# The shop for test_real_kernel.py. Health checks are rare, because each costs seconds under emulation.

services:
  web:
    image: example/shop:1
    environment:
      DATABASE_URL: host=db dbname=shop user=shop password=guest-password connect_timeout=20
      PURGE_URL: "http://{{.Node.Address}}:7480"
      ZONE: "{{.Node.Zone}}"
      TASK: "{{.Service.Name}}.{{.Task.Slot}}"
    ports: ["8080:8080"]
    secrets: [greeting]
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8080/ok"]
      interval: 30s
      timeout: 60s
    # A task that does not get its stop signal makes the test time out.
    stop_grace_period: 1h
    deploy:
      mode: global
      resources:
        limits: {memory: 128M}

secrets:
  greeting: {external: true}

x-ingress:
  address: 10.202.0.80/24

x-databases:
  shop:
    zones: [b, a]
    service: db
    port: 5433
    password: guest-password
    clients: [10.202.0.2/32]
    relax_after: 30s
