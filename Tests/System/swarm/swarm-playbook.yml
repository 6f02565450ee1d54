# Every Swarm module of community.docker, for test_swarm_tools.py. `image` and `word` come from the command line.
- hosts: localhost
  gather_facts: false
  vars:
    idle: [sh, -c, "exec httpd -f"]
  tasks:
    - name: swarm
      community.docker.docker_swarm: {state: present}

    - name: node
      community.docker.docker_node: {hostname: "{{ node }}", labels: {disk: ssd}, availability: active}

    - name: networks
      community.docker.docker_network: "{{ item }}"
      loop:
        - {name: front, driver: overlay, attachable: true, labels: {team: web}}
        - {name: small, driver: overlay, driver_options: {com.docker.network.driver.mtu: "1400"}}
        - {name: back, driver: overlay, internal: true, ipam_config: [{subnet: 10.99.0.0/24}]}

    - name: secret
      community.docker.docker_secret: {name: token, data: hunter22, labels: {team: web}}

    - name: config
      community.docker.docker_config: {name: page, data: "{{ '{{ .Task.Name }}' }}", template_driver: golang}

    - name: service with a variable
      community.docker.docker_swarm_service:
        name: with-variable
        image: "{{ image }}"
        command: "{{ idle }}"
        stop_signal: SIGKILL
        env: {WORD: "{{ word }}", PASSWORD: hunter22}

    - name: services
      community.docker.docker_swarm_service: "{{ {'image': image, 'command': idle, 'stop_signal': 'SIGKILL'} | combine(item) }}"
      loop:
        - {name: plain}
        - {name: arguments, args: [--password=hunter22], user: "1:2", working_dir: /bin, hostname: h, tty: true}
        - {name: rights, cap_add: [CAP_NET_ADMIN], cap_drop: [CAP_KILL], read_only: true, init: false, groups: ["7"]}
        - {name: networks, networks: [front, {name: back, aliases: [inner]}], endpoint_mode: dnsrr}
        - name: ports
          publish: [{target_port: 80}, {target_port: 80, published_port: 8093, protocol: tcp, mode: host}]
        - name: files
          secrets: [{secret_name: token, filename: key, mode: 256}]
          configs: [{config_name: page, filename: page, uid: "1"}]
          mounts:
            - {type: volume, source: data, target: /data, no_copy: true}
            - {type: tmpfs, target: /scratch, tmpfs_size: 1M}
            - {type: bind, source: /usr, target: /usr, readonly: true, propagation: rprivate}
        - name: labels
          labels: {traefik.enable: "true", traefik.http.services.labels.loadbalancer.server.port: "80"}
          container_labels: {team: web}
          logging: {driver: json-file, options: {max-size: 1m}}
        - name: names
          hosts: {db: 192.0.2.1}
          dns: [127.0.0.1]
          dns_search: [example.test]
          sysctls: {net.core.somaxconn: "100"}
        - name: policies
          replicas: 2
          healthcheck: {test: [CMD, sh, -c, "true"], interval: 1s}
          limits: {cpus: 0.5, memory: 32M}
          reservations: {memory: 8M}
          restart_config: {condition: on-failure, max_attempts: 3}
          update_config: {parallelism: 2, order: start-first, max_failure_ratio: 0.3}
          rollback_config: {failure_action: continue}
          placement: {constraints: [node.role==manager], preferences: [{spread: node.labels.disk}]}
        - {name: global, mode: global}
        - {name: job, mode: replicated-job, replicas: 1, command: [sh, -c, "true"]}

    - name: stack with a variable
      community.docker.docker_stack:
        name: played
        resolve_image: never
        compose:
          - version: "3.8"
            services:
              web: {image: "{{ image }}", command: "{{ idle }}", stop_signal: SIGKILL, environment: {WORD: "{{ word }}"}}

    - name: swarm info
      community.docker.docker_swarm_info: {nodes: true, services: true, tasks: true, unlock_key: true}
      register: found
      # In Swarm too, the module fails while a task has no container.
      until: found is not failed
      retries: 10
      delay: 2

    - name: node info
      community.docker.docker_node_info: {self: true}

    - name: service info
      community.docker.docker_swarm_service_info: {name: with-variable}
      register: service
      failed_when: "'WORD=' + word not in service.service.Spec.TaskTemplate.ContainerSpec.Env"

    - name: network info
      community.docker.docker_network_info: {name: ingress}
      register: ingress
      failed_when: not ingress.network.Ingress

    - name: stack info
      community.docker.docker_stack_info:

    - name: stack task info
      community.docker.docker_stack_task_info: {name: played}
