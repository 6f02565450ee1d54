/// Stack files that together give every stored key another value than its default. Values that a plan hides have `hush`.
enum EveryKey {
  static let services = """
    name: shop
    services:
      web:
        image: web:1
        entrypoint: [""]
        command: [run, "hush's $$HOME"]
        environment: {A: hush, a: hush, EMPTY: "", NODE: "{{.Node.Hostname}}"}
        user: hush
        working_dir: /hush
        hostname: hush
        labels: {a.b: hush}
        init: false
        tty: true
        stdin_open: true
        stop_signal: SIGQUIT
        stop_grace_period: 1m1500ms
        read_only: true
        tmpfs: ["/run:size=1m"]
        shm_size: 100m
        extra_hosts: ["hush:192.0.2.1", "hush:2001:db8::1"]
        dns: [192.0.2.53]
        dns_search: [example.org]
        dns_opt: [ndots:2]
        cap_add: [NET_ADMIN]
        cap_drop: [ALL]
        group_add: ["10"]
        security_opt: [no-new-privileges:true]
        sysctls: {net.core.somaxconn: 1024}
        oom_score_adj: -5
        ulimits: {nofile: {soft: 10, hard: 20}, core: -1}
        logging: {driver: fluentd, options: {tag: hush}}
        healthcheck: {test: probe hush, interval: 1s, timeout: 2s, start_period: 3s, retries: 4}
        ports:
          - 8080:80
          - 5353:53/udp
          - "81"
          - {target: 82, published: 8082, app_protocol: http}
          - {target: 83, published: 8083, mode: host, host_ip: 127.0.0.1, app_protocol: smtp}
        networks: {back: {aliases: [www]}, edge: {}, default: {aliases: [site]}}
        volumes:
          - /srv/a:/a:ro,rslave
          - /srv/password=hush:/b
          - /anonymous
          - nfs:/nfs:nocopy
          - plugin:/plugin
          - slot:/slot
          - foreign:/foreign:ro
          - {type: tmpfs, target: /scratch, tmpfs: {size: 1000, mode: 01777}}
        secrets: [own, {source: theirs, target: /key, uid: "1", gid: "2", mode: 0400}]
        configs: [page]
        deploy:
          replicas: 0
          endpoint_mode: dnsrr
          labels: {note: hush}
          placement:
            constraints: [node.labels.disk == ssd, node.hostname != c]
            preferences: [{spread: node.labels.rack}]
            max_replicas_per_node: 2
          resources: {limits: {cpus: "1.5", memory: 1G, pids: 9}, reservations: {cpus: "0.000001", memory: 7M}}
          restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2, window: 3s}
          update_config:
            {order: stop-first, parallelism: 0, delay: 1s, monitor: 2s, failure_action: rollback, max_failure_ratio: 0.25}
          rollback_config: {order: start-first, failure_action: continue}
      routed:
        image: web:1
        healthcheck: {}
        secrets: [site.crt, site.key]
        deploy:
          mode: global
          labels:
            tercet.route: www.example.org:80, example.org:80
            tercet.route.password: logins
            tercet.route.certificate: chain,theirs
            tercet.route.unavailable-page: sorry
      unstated: {image: web:1}
      stated: {image: web:1, restart: always, networks: [back], healthcheck: {disable: true}}
    networks:
      back: {internal: true}
      edge: {external: true, name: x-edge}
    volumes:
      nfs: {driver_opts: {type: nfs, device: ":/hush", o: addr=hush}, labels: {a: hush}}
      plugin: {driver: other}
      slot: {name: "slot-{{.Task.Slot}}"}
      foreign: {external: true, name: nfs}
    secrets:
      own: {file: a, template_driver: golang}
      unused: {file: b, name: other}
      logins: {file: c, name: htpasswd}
      chain: {external: true}
      theirs: {external: true, name: own}
    configs:
      page: {content: text}
      sorry: {external: true, name: error-page}
    x-certificates:
      site: {domains: [a.example.org], email: a@example.org, directory: ""}
      wild:
        domains: ["*.b.example.org"]
        email: a@example.org
        directory: https://ca.example.org/directory
        authority: page
        dns:
          provider: rfc2136
          environment: {RFC2136_NAMESERVER: hush}
          secrets: {RFC2136_TSIG_SECRET: unused}
          resolvers: ["192.0.2.53:53"]
          check_propagation: false
    x-ingress:
      address: [203.0.113.10/24]
      interface: eth1
      propagation_delay: 30s
      rate_limit: 50/1h
      placement: {constraints: [node.zone != c]}
    """

  static let jobs = """
    name: shop
    services:
      web:
        image: web:1
        depends_on:
          migrate: {condition: service_completed_successfully}
          limited: {condition: service_completed_successfully}
          once: {condition: service_completed_successfully}
          optional: {condition: service_completed_successfully, required: false}
          api: {condition: service_healthy}
      api: {image: web:1, deploy: {labels: [tercet.before-update=migrate hush]}}
      migrate: {image: web:1, healthcheck: {disable: true}}
      optional: {image: web:1, restart: "on-failure:3"}
      limited: {image: web:1, deploy: {labels: [tercet.job.time-limit=1m]}}
      once: {image: web:1, deploy: {mode: replicated-job, replicas: 2}}
      everywhere: {image: web:1, deploy: {mode: global-job}}
      nightly:
        image: web:1
        deploy:
          replicas: 0
          labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=0 4 * * *, swarm.cronjob.replicas=2]
      disabled: {image: web:1, deploy: {replicas: 0, labels: [swarm.cronjob.enable=false]}}
      scheduler: {image: crazymax/swarm-cronjob, environment: [TZ=Europe/Berlin]}
    """

  static let data = """
    name: shop
    services:
      web: {image: web:1, volumes: ["files:/files", "index:/index", "cache:/cache", "uploads:/uploads"]}
      pack: {image: web:1, deploy: {mode: replicated-job}}
      db: {image: postgres, networks: {back: {aliases: [postgres]}}}
      purger: {image: purger}
    networks: {back: {}}
    x-purger: {cache: web, port: 8080, sites: [www.example.org], headers: [x-key]}
    x-databases:
      shop:
        zones: [b, a]
        service: db
        port: 5440
        owner: keeper
        password: hush
        clients: [10.1.0.0/16]
        relax_after: never
        locale: de-DE
        memory: 1GB
        parameters: {app.licence: hush}
        extensions: [pg_stat_statements, {name: postgis, schema: gis}]
        roles: {reader: {password: hush}, writer: {access: write, password_secret: key}}
        profile: relstorage
        vacuum_schedule: never
        backup:
          repository: s3://bucket/shop
          endpoint: s3.example.org
          region: here
          path_style: true
          ca_file: /ca.pem
          access_key: hush
          secret_key_secret: key
          unencrypted: true
          schedule: CRON_TZ=Europe/Berlin 0 1 * * *
          drill: never
          retention: 3
          full_every: 0d
          queue_limit: 100000001
          processes: 3
      other: {zones: [a], service: second, password_secret: key, vacuum_schedule: "@daily"}
    volumes:
      files:
        name: all-files
        x-backup:
          repository: /backups
          passphrase: hush
          profile: zodb
          service: web
          before: lock hush
          after: unlock hush
          check: check hush
          time_limit: 1m
          not_during: pack
          database: shop
      index: {x-backup: {repository: /backups, passphrase_secret: key, stop: true}}
      cache: {x-disposable: true}
      uploads: {x-shared: {database: shop}}
    secrets: {key: {file: key}}
    """
}
