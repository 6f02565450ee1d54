import Cluster
import Foundation
import Repository
import StackFile
import Testing

/// The keys are those of the Compose specification's schema of July 2026. The parts of a key that has no effect or is
/// refused are left out.
@Suite("each key of the Compose specification works or is reported")
struct ComposeKeyTests {
  struct Place: CustomTestStringConvertible {
    /// Its row in the manual's table.
    let name: String
    /// A file in which `@` stands for the keys.
    let file: String
    /// The keys that a file needs here.
    var required: [String: String] = [:]
    /// The keys that work, each with a value that changes the stack.
    var working: [String: String] = [:]
    /// The keys that work, but whose values change nothing by themselves, or nothing on Linux.
    var neutral = ""
    var ignored = ""
    var refused = ""

    var testDescription: String { name }

    func text(with keys: [String: String]) -> String {
      let all = required.merging(keys) { _, own in own }.sorted { $0.key < $1.key }
      return file.replacing("@", with: all.map { "\($0.key): \($0.value)" }.joined(separator: ", "))
    }
  }

  private static func web(_ keys: String, rest: String = "") -> String {
    "services: {web: {image: i, \(keys)}}\n\(rest)"
  }

  private static let policy = [
    "parallelism": "3", "delay": "3s", "failure_action": "continue", "monitor": "3s",
    "max_failure_ratio": "0.5",
    "order": "start-first",
  ]

  private static let service = Place(
    name: "A service",
    file: "services: {web: {@}, other: {image: o}}\nnetworks: {n: }\nsecrets: {s: {content: a}}\n"
      + "configs: {c: {content: a}}",
    required: ["image": "i"],
    working: [
      "image": "j", "command": "a", "entrypoint": "a", "environment": "[A=b]", "env_file": "e", "user": "u",
      "working_dir": "/a", "hostname": "h", "labels": "[a=b]", "volumes": "['/a:/a']", "networks": "[n]",
      "ports": "[80]", "healthcheck": "{test: a}", "stop_grace_period": "3s", "stop_signal": "SIGINT",
      "init": "true", "read_only": "true", "tmpfs": "/a", "cap_add": "[NET_ADMIN]", "cap_drop": "[ALL]",
      "sysctls": "{net.core.somaxconn: 9}", "ulimits": "{nofile: 99}", "extra_hosts": "['a:192.0.2.1']",
      "dns": "192.0.2.1", "logging": "{driver: local}", "shm_size": "9m", "dns_search": "a.example",
      "dns_opt": "[rotate]", "group_add": "[g]", "tty": "true", "stdin_open": "true", "oom_score_adj": "9",
      "security_opt": "['no-new-privileges:true']", "restart": "on-failure", "deploy": "{replicas: 2}",
      "depends_on": "{other: {condition: service_completed_successfully}}", "secrets": "[s]",
      "configs": "[c]",
      "profiles": "[p]",
    ], neutral: "build isolation",
    ignored: """
      annotations attach cgroup cgroup_parent container_name cpu_count cpu_percent credential_spec develop domainname
      expose external_links links mac_address mem_swappiness oom_kill_disable platform pull_policy pull_refresh_after
      userns_mode uts
      """,
    refused: """
      cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset extends gpus label_file mem_limit
      mem_reservation memswap_limit models pids_limit post_start pre_start pre_stop provider runtime scale
      use_api_socket volumes_from blkio_config device_cgroup_rules devices ipc network_mode pid privileged storage_opt
      """)

  private static let containerPlaces: [Place] = [
    service,
    Place(
      name: "An entry of `depends_on`",
      file: "services: {web: {image: i, depends_on: {job: {@}}}, job: {image: j}}",
      required: ["condition": "service_completed_successfully"],
      working: ["condition": "service_started", "required": "false"], ignored: "restart"),
    Place(
      name: "An entry of `env_file`", file: web("env_file: [{@}]"), required: ["path": "e"],
      working: ["path": "f"], neutral: "required format"),
    Place(
      name: "`healthcheck`", file: web("healthcheck: {@}"), required: ["test": "a"],
      working: [
        "test": "b", "interval": "3s", "timeout": "3s", "start_period": "3s", "retries": "9",
        "disable": "true",
      ], ignored: "start_interval"),
    Place(
      name: "A port", file: web("ports: [{@}]"), required: ["target": "80", "published": "80"],
      working: [
        "target": "81", "published": "81", "protocol": "udp", "mode": "host", "host_ip": "127.0.0.1",
        "app_protocol": "http",
      ], neutral: "name"),
    Place(
      name: "A mount", file: web("volumes: [{@}]"),
      required: ["type": "bind", "source": "/a", "target": "/a"],
      working: ["source": "/b", "target": "/b", "read_only": "true", "type": "tmpfs"],
      neutral: "bind volume tmpfs consistency", refused: "image"),
    Place(
      name: "A mount's `bind`", file: web("volumes: [{type: bind, source: /a, target: /a, bind: {@}}]"),
      working: ["propagation": "shared"], ignored: "create_host_path selinux", refused: "recursive"),
    Place(
      name: "A mount's `volume`", file: web("volumes: [{type: volume, target: /a, volume: {@}}]"),
      working: ["nocopy": "true"], ignored: "labels", refused: "subpath"),
    Place(
      name: "A mount's `tmpfs`", file: web("volumes: [{type: tmpfs, target: /a, tmpfs: {@}}]"),
      working: ["size": "9m", "mode": "0700"]),
    Place(
      name: "`logging`", file: web("logging: {@}"), working: ["driver": "local", "options": "{max-size: 9m}"]),
    Place(
      name: "A service's network", file: web("networks: {default: {@}}"), working: ["aliases": "[a]"],
      ignored:
        "driver_opts gw_priority interface_name ipv4_address ipv6_address link_local_ips mac_address priority"
    ),
    Place(
      name: "A service's secret or config",
      file: web("secrets: [{@}]", rest: "secrets: {s: {content: a}, t: {content: b}}"),
      required: ["source": "s"],
      working: ["source": "t", "target": "a", "uid": "'9'", "gid": "'9'", "mode": "0400"]),
  ]

  private static let deployPlaces: [Place] = [
    Place(
      name: "`deploy`", file: web("deploy: {@}"),
      working: ["mode": "global", "replicas": "2", "labels": "[a=b]", "endpoint_mode": "dnsrr"],
      neutral: "update_config rollback_config restart_policy placement resources"),
    Place(
      name: "`update_config`, `rollback_config`", file: web("deploy: {update_config: {@}}"), working: policy),
    Place(
      name: "`update_config`, `rollback_config`", file: web("deploy: {rollback_config: {@}}"), working: policy
    ),
    Place(
      name: "`restart_policy`", file: web("deploy: {restart_policy: {@}}"),
      working: ["condition": "none", "delay": "9s", "max_attempts": "9", "window": "9s"]),
    Place(
      name: "`placement`", file: web("deploy: {placement: {@}}"),
      working: [
        "constraints": "[node.zone == a]", "preferences": "[{spread: node.labels.a}]",
        "max_replicas_per_node": "1",
      ]),
    Place(
      name: "`resources.limits`", file: web("deploy: {resources: {limits: {@}}}"),
      working: ["cpus": "1", "memory": "9m", "pids": "9"]),
    Place(
      name: "`resources.reservations`", file: web("deploy: {resources: {reservations: {@}}}"),
      working: ["cpus": "1", "memory": "9m"], refused: "devices generic_resources"),
  ]

  private static let definitionPlaces: [Place] = [
    Place(
      name: "Top level", file: "{@}", required: ["services": "{web: {image: i}}"],
      working: ["services": "{web: {image: j}}"], neutral: "version name networks volumes secrets configs",
      refused: "include models"),
    Place(
      name: "A volume", file: web("volumes: ['v:/a']", rest: "volumes: {v: {@}}"),
      working: [
        "name": "a", "driver": "d", "driver_opts": "{type: tmpfs, device: tmpfs}", "external": "true",
        "labels": "[a=b]",
      ]),
    Place(
      name: "A network", file: web("networks: [n]", rest: "networks: {n: {@}}"),
      working: ["name": "a", "external": "true", "internal": "true"],
      neutral: "driver attachable driver_opts",
      ignored: "enable_ipv4 enable_ipv6 ipam labels"),
    Place(
      name: "A secret or config", file: web("configs: [c]", rest: "configs: {c: {@}}"),
      required: ["file": "e"],
      working: ["name": "a", "file": "f", "external": "true", "template_driver": "golang"],
      neutral: "environment content", ignored: "labels", refused: "driver driver_opts"),
  ]

  private static let places = containerPlaces + deployPlaces + definitionPlaces
  private static let files = ["e": "A=e", "f": "A=f"]

  private func words(_ text: String) -> [String] {
    text.split(whereSeparator: \.isWhitespace).map(String.init)
  }

  @Test("a key that works changes the stack", arguments: places)
  func working(_ place: Place) throws {
    let plain = try parse(place.text(with: [:]), files: Self.files).0
    for (key, value) in place.working {
      #expect(try parse(place.text(with: [key: value]), files: Self.files).0 != plain, "\(key)")
    }
    for key in words(place.neutral) {
      #expect(diagnostics(place.text(with: [key: "null"]), files: Self.files).isEmpty, "\(key)")
    }
  }

  @Test("any other key is reported with its effect or a remedy", arguments: places)
  func reported(_ place: Place) {
    for (keys, severity) in [(place.ignored, Diagnostic.Severity.warning), (place.refused, .error)] {
      for key in words(keys) {
        let found = diagnostics(place.text(with: [key: "true"]), files: Self.files)
        #expect(found.map(\.severity) == [severity], "\(key)")
        #expect(found.allSatisfy { $0.path.hasSuffix(key) && $0.message != "unknown key" }, "\(key)")
        #expect(found.allSatisfy { $0.remedy != nil }, "\(key)")
      }
    }
  }

  @Test("the manual's table lists each key in the row of its result", arguments: places)
  func manual(_ place: Place) throws {
    let page = try String(contentsOf: Repository.url("deploy/docs/stack-files.md"), encoding: .utf8)
    let rows = [
      (place.name, Array(place.working.keys) + words(place.neutral)),
      (place.name + ", without effect", words(place.ignored)),
      (place.name + ", refused", words(place.refused)),
    ]
    for (name, keys) in rows {
      let row = page.split(separator: "\n").first { $0.hasPrefix("| \(name) |") } ?? ""
      let listed = row.dropFirst(name.count + 2)
      #expect(keys.filter { !listed.contains("`\($0)`") }.isEmpty, "\(name)")
    }
  }
}
