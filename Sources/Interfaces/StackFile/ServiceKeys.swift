/// The keys of a service and of its parts.
enum ServiceKeys {
  static let service = Keys(
    known: [
      "image", "command", "entrypoint", "environment", "env_file", "user", "working_dir", "hostname",
      "labels",
      "volumes", "networks", "ports", "healthcheck", "stop_grace_period", "stop_signal", "init", "read_only",
      "tmpfs",
      "cap_add", "cap_drop", "sysctls", "ulimits", "extra_hosts", "dns", "logging", "shm_size",
      "dns_search", "dns_opt", "group_add", "tty", "stdin_open", "oom_score_adj", "isolation",
      "security_opt",
      "restart", "depends_on", "deploy", "secrets", "configs", "build", "profiles",
    ],
    ignored: [
      "annotations": "the container gets no annotations: use `labels`",
      "attach": "it applies only to `docker compose up`",
      "cgroup": "the container gets the engine's default cgroup namespace",
      "cgroup_parent": "the container gets the engine's default parent cgroup",
      "cgroupns_mode": "the container gets the engine's default cgroup namespace",
      "container_name": "other containers reach it only by the service's name and its `aliases`",
      "cpu_count": "it is for Windows, and nodes run Linux",
      "cpu_percent": "it is for Windows, and nodes run Linux",
      "credential_spec": "it is for Windows, and nodes run Linux",
      "develop": "it applies only to `docker compose watch`",
      "domainname": "the container has no domain name: write the full name in `hostname`",
      "expose": "containers of one network reach each other on every port",
      "external_links": "the linked names do not resolve: join a common network instead",
      "links": "services of one network reach each other by name, but a link's alias needs `aliases`",
      "mac_address": "the container gets a generated MAC address",
      "mem_swappiness": "the node's swappiness applies",
      "oom_kill_disable": "the kernel may kill the container when memory runs out: see `oom_score_adj`",
      "platform": "each node pulls the image for its own platform",
      "pull_policy": "an image is pulled when the node has none of its name",
      "pull_refresh_after": "a tag is resolved again only by a deploy",
      "userns_mode": "the container gets the engine's default user namespace",
      "uts": "the container has its own host name: for the node's, write `hostname: \"{{.Node.Hostname}}\"`",
    ],
    unsupported: [
      "extends": "write the service out, or merge it with a YAML anchor",
      "volumes_from": "name the volumes in both services",
      "volume_driver": "name the driver under the top-level `volumes`",
      "cpus": "write it as deploy.resources.limits.cpus",
      "cpu_quota": "write it as deploy.resources.limits.cpus",
      "cpu_shares": "write it as deploy.resources.reservations.cpus",
      "cpuset": "limit processors with deploy.resources.limits.cpus",
      "mem_limit": "write it as deploy.resources.limits.memory",
      "memswap_limit": "write it as deploy.resources.limits.memory",
      "mem_reservation": "write it as deploy.resources.reservations.memory",
      "pids_limit": "write it as deploy.resources.limits.pids",
      "scale": "write it as deploy.replicas",
      "cpu_period": "write it as deploy.resources.limits.cpus",
      "cpu_rt_period": "containers have no real-time scheduling: remove the key",
      "cpu_rt_runtime": "containers have no real-time scheduling: remove the key",
      "gpus": "containers get no GPUs: run this service outside the cluster",
      "label_file": "write the labels under `labels`",
      "models": "run the model's server as a service",
      "post_start": "run the command in the entrypoint, or with the deploy label `tercet.after-update`",
      "pre_start": "use the deploy label `tercet.before-update`, or `service_completed_successfully`",
      "pre_stop": "handle `stop_signal` in the entrypoint",
      "provider": "create the resource yourself, and give its address in `environment`",
      "runtime": "set `default-runtime` in the nodes' Docker engines",
      "use_api_socket": "mount Tercet's Swarm socket, as swarm-api.md in the manual describes",
      "network_mode":
        "remove it, and give the service `networks`: in place of `none`, one of its own with `internal: true`; "
        + "in place of `host`, also publish its `ports` with `mode: host`",
      "privileged": "remove it, and add the capabilities that the container needs with `cap_add`",
      "devices": "containers get no devices: remove the key, or run this service outside the cluster",
      "device_cgroup_rules":
        "containers get no devices: remove the key, or run this service outside the cluster",
      "pid":
        "a container sees only its own processes: remove the key, or run this service outside the cluster",
      "ipc": "a container has its own shared memory: remove the key, and set its size with `shm_size`",
      "blkio_config": "a container's disk access cannot be limited: remove the key",
      "storage_opt":
        "a container's filesystem cannot be limited: remove the key, or use `read_only` with `tmpfs`",
    ],
    harmless: [
      "network_mode": ["bridge", "default"], "privileged": ["false", "no", "off", "n"], "devices": [],
      "device_cgroup_rules": [], "pid": [], "ipc": ["private", "shareable"], "blkio_config": [],
      "storage_opt": [],
    ])

  static let dependency = Keys(
    known: ["condition", "required"],
    ignored: ["restart": "an update of the other service does not restart this one"])

  static let healthcheck = Keys(
    known: ["test", "interval", "timeout", "start_period", "retries", "disable"],
    ignored: ["start_interval": "checks during the start period run at `interval`, or more often"])

  static let logging = Keys(known: ["driver", "options"])

  static let network = Keys(
    known: ["aliases"],
    ignored: [
      "ipv4_address": "the address comes from the cluster network's range: reach the service by name",
      "ipv6_address": "containers have IPv4 addresses",
      "priority": "the cluster network connects the container",
      "gw_priority": "the node is the container's gateway",
      "mac_address": "the container gets a generated MAC address",
      "link_local_ips": "the container gets no link-local addresses",
      "interface_name": "the interface gets a default name",
      "driver_opts": "Docker's defaults apply",
    ])

  static let deploy = Keys(
    known: [
      "mode", "replicas", "labels", "update_config", "rollback_config", "restart_policy", "placement",
      "resources", "endpoint_mode",
    ])

  static let update = Keys(
    known: ["parallelism", "delay", "failure_action", "monitor", "max_failure_ratio", "order"])

  static let restartPolicy = Keys(known: ["condition", "delay", "max_attempts", "window"])

  static let placement = Keys(known: ["constraints", "preferences", "max_replicas_per_node"])

  static let resources = Keys(known: ["limits", "reservations"])

  static let limits = Keys(known: ["cpus", "memory", "pids"])

  static let reservations = Keys(
    known: ["cpus", "memory"],
    unsupported: [
      "generic_resources": "place the service with a label of the node and a constraint",
      "devices": "place the service with a label of the node and a constraint",
    ])
}
