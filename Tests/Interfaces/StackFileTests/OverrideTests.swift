import Cluster
import StackFile
import Testing

@Suite("several files")
struct OverrideTests {
  private static let definitions = "networks: {a: , b: }\n"

  private func merged(_ texts: String..., files: [String: String] = [:]) throws -> (Stack, [Diagnostic]) {
    let surroundings = StackFile.Surroundings(readFile: { files[$0].map { Array($0.utf8) } })
    return try StackFile.parse(
      texts.enumerated().map {
        StackFile.Source(bytes: Array($1.utf8), fileName: "\($0).yml", surroundings: surroundings)
      }, stackName: "shop")
  }

  private func web(_ keys: String) -> String { "services: {web: {\(keys)}}\n" }

  @Test(
    "each key is merged by its rule",
    arguments: [
      ("user: a, command: [x, y]", "user: b, command: z", "user: b, command: [z]"),
      (
        "command: ['$$a'], deploy: {replicas: 3}", "deploy: {replicas: 0}",
        "command: ['$$a'], deploy: {replicas: 0}"
      ),
      ("environment: [A=1, B=2]", "environment: {B: 3, C: 4}", "environment: [A=1, B=3, C=4]"),
      ("labels: {a: 1, b: 2}", "labels: [b, c=x=y]", "labels: {a: 1, b: '', c: x=y}"),
      ("deploy: {labels: [a=1, b=2]}", "deploy: {labels: {a: , c: 3}}", "deploy: {labels: [a=, b=2, c=3]}"),
      (
        "ports: ['80-81:80-81', 90]", "ports: ['81:8081', '82:82']",
        "ports: ['80:80', '81:8081', 90, '82:82']"
      ),
      ("ports: ['53:53']", "ports: ['53:53/udp']", "ports: ['53:53', '53:53/udp']"),
      (
        "volumes: ['/a:/a', '/b:/b']", "volumes: [{type: bind, source: /c, target: /b}]",
        "volumes: ['/a:/a', '/c:/b']"
      ),
      (
        "dns: 10.0.0.1, cap_add: [KILL]", "dns: 10.0.0.2, cap_add: [KILL]",
        "dns: [10.0.0.1, 10.0.0.2], cap_add: [KILL]"
      ),
      (
        "extra_hosts: {a: 10.0.0.1}", "extra_hosts: ['b:10.0.0.2']", "extra_hosts: {a: 10.0.0.1, b: 10.0.0.2}"
      ),
      ("networks: {a: {aliases: [x]}}", "networks: [a, b]", "networks: {a: {aliases: [x]}, b: }"),
      ("networks: {a: {aliases: [x]}}", "networks: {a: {aliases: [y]}}", "networks: {a: {aliases: [y]}}"),
      (
        "logging: {driver: a, options: {x: 1}}", "logging: {options: {y: 2}}",
        "logging: {driver: a, options: {x: 1, y: 2}}"
      ),
      ("logging: {driver: a, options: {x: 1}}", "logging: {driver: b}", "logging: {driver: b}"),
      (
        "ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}", "ulimits: {nofile: 5}",
        "ulimits: {nofile: 5, nproc: 3}"
      ),
      ("healthcheck: {test: a, retries: 5}", "healthcheck: {test: b}", "healthcheck: {test: b, retries: 5}"),
      (
        "deploy: {placement: {constraints: [node.zone==a]}}",
        "deploy: {placement: {constraints: [node.id==b]}}",
        "deploy: {placement: {constraints: [node.zone==a, node.id==b]}}"
      ),
      ("ports: ['80:80'], user: a", "ports: !override ['81:81'], user: !reset ''", "ports: ['81:81']"),
    ])
  func rules(_ base: String, _ override: String, _ result: String) throws {
    #expect(
      try merged(web("image: i, \(base)") + Self.definitions, web(override)).0
        == merged(web("image: i, \(result)") + Self.definitions).0)
  }

  @Test(
    "a zero or false value does not override, and a warning says so",
    arguments: [
      ("read_only: true", "read_only: false"), ("stop_grace_period: 5s", "stop_grace_period: 0s"),
    ])
  func zero(_ base: String, _ override: String) throws {
    let (stack, found) = try merged(web("image: i, \(base)"), web(override))
    #expect(try stack == merged(web("image: i, \(base)")).0 && found.map(\.fileName) == ["1.yml"])
  }

  @Test("by Swarm's rules, a later file's env_file wins over an earlier file's environment")
  func environmentFiles() throws {
    let (stack, _) = try merged(
      web("image: i, env_file: one, environment: [A=own, B=own]"), web("env_file: two"),
      web("environment: [C=3]") + "x-variable-rules: swarm",
      files: ["one": "C=1\nD=1", "two": "A=2"])
    #expect(stack.services[0].template.environment == settings(["A": "2", "B": "own", "C": "3", "D": "1"]))
  }

  @Test("a top-level definition is replaced whole, and a database key by key")
  func topLevel() throws {
    let (stack, _) = try merged(
      web("image: i, volumes: ['v:/v']")
        + "volumes: {v: {name: old, driver: x}}\nx-databases: {d: {zones: [a, b], parameters: {work_mem: 8MB}}}",
      "volumes: {v: }\nx-databases: {d: {zones: [b], parameters: {jit: 'off'}}}")
    #expect(
      stack.services[0].template.mounts == [
        Mount(kind: .volume(driverOptions: []), source: "shop_v", target: "/v")
      ])
    #expect(stack.databases[0].zones == ["b"])
    #expect(stack.databases[0].parameters == settings(["jit": "off", "work_mem": "8MB"]))
  }

  @Test("secrets and configs are merged by source, and their definitions are replaced whole")
  func secrets() throws {
    let files = ["one": "1", "two": "2"]
    let (stack, _) = try merged(
      web("image: i, secrets: [a, b], configs: [{source: c, target: /old}]")
        + "secrets: {a: {file: one}, b: {file: gone}}\nconfigs: {c: {external: true}}",
      web("secrets: [{source: b, target: new, uid: ''}], configs: [c]")
        + "secrets: {b: {file: two}}\nconfigs: {c: {file: one}}",
      files: files)
    let (expected, _) = try merged(
      web("image: i, secrets: [a, {source: b, target: new}], configs: [c]")
        + "secrets: {a: {file: one}, b: {file: two}}\nconfigs: {c: {file: one}}", files: files)
    #expect(stack == expected && stack.services[0].template.secrets?.count == 3)
  }

  @Test("each diagnostic names its own file and line")
  func places() {
    let error = #expect(throws: StackFileError.self) {
      try merged("\n\n" + web("image: i, usr: a"), "services:\n  web: {deploy: {replicas: x}}")
    }
    #expect(error?.diagnostics.map { "\($0.fileName):\($0.line)" } == ["0.yml:3", "1.yml:2"])
  }
}
