# A stack as a Swarm team has it. Docker's client drops the x- key.
version: "3.8"

services:
  web:
    image: pipeline/web:${STACK_PARAM:-latest}
    command: [sh, -c, "echo started with $$GREETING; cat /run/secrets/token >>/www/index.html; exec httpd -f -p 80 -h /www"]
    environment: {GREETING: hello-world}
    stop_signal: SIGKILL
    ports: ["8080:80"]
    networks: [public, inner]
    secrets: [token]
    configs: [{source: page, target: /www/page}]
    deploy:
      replicas: 2
      labels: [traefik.enable=true, tercet.http-ports=80]
      update_config: {order: start-first, monitor: 1s}
      rollback_config: {order: start-first, monitor: 1s, parallelism: 0}

  pack:
    image: pipeline/web
    command: [sh, -c, "echo packed"]
    networks: [inner]
    deploy:
      replicas: 0
      labels: [swarm.cronjob.enable=true, "swarm.cronjob.schedule=0 4 1 1 *"]
      restart_policy: {condition: none}

  db:
    image: postgres:15
    networks: [inner]

networks:
  public: {external: true}
  inner: {internal: true}

secrets:
  token: {file: token}

configs:
  page: {file: page}

x-databases:
  pipeline: {zones: [a], service: db, password: only-for-this-test}
