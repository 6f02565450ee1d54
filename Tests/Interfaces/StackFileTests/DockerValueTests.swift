import Cluster
import StackFile
import Testing
import Timing

/// The expected values are those that `docker stack config` 28.2 prints.
@Suite("the same values as Docker")
struct DockerValueTests {
  @Test(
    "a command line is split as Docker splits it",
    arguments: [
      ("|\n  run\n  # --off\n  --on", ["run", "--on"]), ("'a b#c #d e'", ["a", "b#c"]),
      (##"'a "#b" \#c'"##, ["a", "#b", "#c"]), (#"'grep "\d"'"#, ["grep", "d"]),
      ("a\u{a0}b", ["a\u{a0}b"]), ("|\n  a # it's\n  b", ["a", "b"]),
    ])
  func commands(_ text: String, _ words: [String]) throws {
    #expect(try service("command: \(text)").template.command == words)
  }

  @Test(
    "an unquoted number that Docker would rewrite stays as it is written, with a warning",
    arguments: [
      "0644", "1.10", "0x1F", "1_000", "1e3", "+5", "08", "0o17", "0b11", "1000000.0", "123456789.5",
      "0.00001", ".5", "5.", "-0.0", "1e21", "12345678901234567890123",
    ])
  func numbers(_ text: String) throws {
    let (stack, found) = try parse(file("environment: {A: \(text)}"))
    #expect(stack.services[0].template.environment["A"] == text && found.map(\.line) == [4])
  }

  @Test(
    "other scalars stay",
    arguments: ["80", "-1", "1.5", "1.2.3", "_1", "18446744073709551615", "e", "-x", "0x"])
  func texts(_ text: String) throws {
    let (stack, found) = try parse(file("environment: {A: \(text), B: !!str 010}"))
    #expect(stack.services[0].template.environment == settings(["A": text, "B": "010"]) && found.isEmpty)
  }

  @Test(
    "an empty optional value is unset",
    arguments: [
      "user: ${U:-}", "hostname: ''", "working_dir: ''", "stop_signal: ''", "restart: ''", "shm_size: ''",
      "dns: ''", "tmpfs: ''", "networks: []", "dns_search: ''", "isolation: ''",
      "deploy: {mode: '', endpoint_mode: '', restart_policy: {condition: ''}}",
      "deploy: {update_config: {failure_action: ''}, resources: {limits: {cpus: ''}}}",
    ])
  func emptyValues(_ keys: String) throws {
    #expect(try service(keys) == service(keys.hasPrefix("deploy") ? "deploy: {}" : ""))
  }

  @Test(
    "other spellings mean the same",
    arguments: [
      ("deploy: {replicas: 010}", "deploy: {replicas: 8}"),
      ("deploy: {endpoint_mode: DNSRR}", "deploy: {endpoint_mode: dnsrr}"),
      ("deploy: {restart_policy: {condition: on_failure}}", "restart: on-failure"),
      ("stop_grace_period: +1m.5s", "stop_grace_period: 60500ms"), ("shm_size: 1e3k", "shm_size: 1000k"),
      ("deploy: {resources: {limits: {cpus: 5e-1, pids: -1}}}", "deploy: {resources: {limits: {cpus: 1/2}}}"),
      (
        "deploy: {update_config: {max_failure_ratio: 0.3333}}",
        "deploy: {update_config: {max_failure_ratio: .333}}"
      ),
      (
        "deploy: {placement: {constraints: [Node.Role == Manager]}}",
        "deploy: {placement: {constraints: [node.role==manager]}}"
      ),
      ("extra_hosts: ['a=[::1]']", "extra_hosts: {a: '::1'}"),
      ("volumes: ['/a:/b:ro,rw']", "volumes: ['/a:/b']"),
      ("ports: ['0.0.0.0:80:80/TCP', '81:81/']", "ports: ['80:80', '81:81']"),
    ])
  func spellings(_ one: String, _ other: String) throws {
    #expect(try service(one) == service(other))
  }

  @Test(
    "every form of a port",
    arguments: [
      ("80", ["0:80/tcp"]), ("':80'", ["0:80/tcp"]), ("'0:80'", ["0:80/tcp"]),
      ("'10.0.0.1::80'", ["0:80/tcp"]),
      ("80-81/udp", ["0:80/udp", "0:81/udp"]), ("'8080-8081:80'", ["8080:80/tcp", "8081:80/tcp"]),
      ("'9:9/sctp'", ["9:9/sctp"]), ("{target: 80}", ["0:80/tcp"]),
      ("{target: 80, published: 0}", ["0:80/tcp"]),
      ("'::1:8080:80'", ["8080:80/tcp"]),
    ])
  func ports(_ text: String, _ expected: [String]) throws {
    let ports = try service("ports: [\(text)]", rest: "  x: {image: i, ports: [80]}\n")
      .template.ports
    #expect(ports.map { "\($0.published):\($0.target)/\($0.transport)" } == expected)
  }

  @Test("volume drivers and mount options")
  func mounts() throws {
    let mounts = try service(
      "volumes: ['data:/a:nocopy', '~/b:/b:ro,rslave', {type: tmpfs, target: /c, tmpfs: {size: 4096, mode: 0700}}]",
      variables: ["HOME": "/home/ops"],
      rest: "volumes: {data: {driver: rexray/ebs, driver_opts: {size: 5}, labels: [a=b]}}"
    ).template.mounts
    #expect(mounts[0].kind == .volume(driverOptions: settings(["size": "5"])))
    #expect(mounts[0].options?.driver == "rexray/ebs" && mounts[0].options?.skipsCopy == true)
    #expect(mounts[0].options?.labels == settings(["a": "b"]))
    #expect(mounts[1].source == "/home/ops/b" && mounts[1].options?.propagation == "rslave")
    #expect(mounts[2].options?.sizeBytes == 4096 && mounts[2].options?.permissions == 0o700)
  }

  @Test("container options")
  func options() throws {
    let options = try #require(
      try service("dns_search: a.example\ntty: true\nstdin_open: true\noom_score_adj: -5").template.options)
    #expect(options.searchDomains == ["a.example"] && options.outOfMemoryScore == -5)
    #expect(options.hasTerminal && options.keepsInputOpen)
  }

  @Test("a label may hold another program's template")
  func labels() throws {
    #expect(try service("labels: {proxy: '{{upstreams 80}}'}").template.labels["proxy"] == "{{upstreams 80}}")
  }
}
