# A routed application without a health check. It answers with STATUS, or with the status in /tmp/status.
services:
  web:
    image: example/shop:1
    user: "0"
    environment: {STATUS: "${STATUS:-200}"}
    command:
      - sh
      - -c
      - |
        echo $$STATUS >/tmp/status
        nc -ll -p 80 -e sh /answer &
        exec busybox sleep 86400
    configs: [answer]
    ports: ["8090:80"]
    stop_grace_period: 1s
    deploy:
      update_config: {order: start-first, monitor: 1s}
      labels:
        tercet.route: app.test:80
        tercet.route.certificate: chain,key

configs:
  answer:
    content: |
      while read -r line && [ $${#line} -gt 1 ]; do :; done
      read -r status </tmp/status
      [ "$$status" != hang ] || exec busybox sleep 20
      printf 'HTTP/1.1 %s Status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n' "$$status"

secrets:
  chain: {file: "${CHAIN:?}"}
  key: {file: "${KEY:?}"}
