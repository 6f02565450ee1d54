import Foundation
import StackFile
import Testing

@Suite("diagnostics")
struct DiagnosticTests {
  @Test("all diagnostics of a file are reported at once, in line order and compiler format")
  func allAtOnce() throws {
    let text = """
      version: "3.8"
      services:
        web:
          image: i
          replcas: 3
          container_name: web
          ports: ["80:http"]
        db:
          deploy: {replicas: two}
      secrets: {token: {}}
      """
    let error = #expect(throws: StackFileError.self) { try parse(text) }
    #expect(
      error?.description == """
        shop.yml:5:5: error: services.web.replcas: unknown key
        shop.yml:6:5: warning: services.web.container_name: the key has no effect; \
        other containers reach it only by the service's name and its `aliases`
        shop.yml:7:13: error: services.web.ports[0]: `80:http` is not a port mapping; \
        write it as published:target, such as 8080:80
        shop.yml:9:5: error: services.db: the service has no image; name one in `image`, or its source in \
        `build`
        shop.yml:9:24: error: services.db.deploy.replicas: `two` is not a whole number from 0 to 1000
        shop.yml:10:11: error: secrets.token: the secret needs exactly one source; \
        write `file`, `environment`, `content` or `external: true`
        """)
  }

  @Test(
    "each mistake in a service is told at its line",
    arguments: [
      ("imge: x", "unknown key; did you mean `image`?"),
      (
        "deploy: {labels: {tercet.cache: yes}}",
        "`yes` is not a valid Varnish CLI port; write a port from"
      ),
      ("deploy: {labels: ['a=b', tercet.cache=0]}", "`0` is not a valid Varnish CLI port"),
      ("deploy: {labels: {tercet.cache: 70000}}", "`70000` is not a valid Varnish CLI port"),
      ("labels: {tercet.cache: 6082}", "does not make the service a cache; write it under `deploy.labels`"),
      ("enviroment: {}", "unknown key; did you mean `environment`?"),
      ("deploy: {update_config: {paralelism: 1}}", "unknown key; did you mean `parallelism`?"),
      ("deploy: {update_config: {order: start-frist}}", "did you mean `start-first`?"),
      ("deploy: {mode: job}", "is neither `replicated` nor `global`"),
      ("deploy: {mode: global, replicas: 2}", "a global service has one task per node"),
      ("deploy: {replicas: -1}", "`-1` is not a whole number from 0 to 1000"),
      ("deploy: {placement: {constraints: [node.labels.a = b]}}", "is not a constraint"),
      ("deploy: {placement: {constraints: [node.colour == b]}}", "is not a node attribute"),
      ("deploy: {placement: {constraints: [node.role == boss]}}", "neither `manager` nor `worker`"),
      ("deploy: {resources: {limits: {cpus: '0.0000000001'}}}", "too many decimal places"),
      ("deploy: {resources: {limits: {memory: lots}}}", "`lots` is not a size such as 512m or 1gb"),
      (
        "deploy: {resources: {limits: {memory: 10m}, reservations: {memory: 20m}}}",
        "the memory reservation exceeds the limit"
      ),
      ("deploy: {resources: {limits: {memory: 99999999999999999g}}}", "too large"),
      ("deploy: [a]", "expected a mapping of keys to values, found a list"),
      ("deploy: {update_config: {max_failure_ratio: 1.5}}", "a ratio must be between 0 and 1"),
      ("stop_grace_period: 30", "`30` has no unit; write 30s for seconds"),
      ("stop_grace_period: -5s", "is not a duration"), ("stop_grace_period: 9999999999h", "too large"),
      ("command: 'unclosed \"quote'", "a quote in the command is not closed"),
      ("stop_grace_period: 9000h", "a duration must not be longer than a year"),
      ("ports: ['10000-11000:10000-11000']", "a service publishes no more than 1000 ports"),
      ("hostname: '{{.Node.Nmae}}'", "has an unknown placeholder"),
      ("environment: {A: '{{.Task}}'}", "use one of {{.Node.Hostname}}"),
      ("env_file: lost.env", "line 1 of `lost.env` is not NAME=value"),
      ("environment: yes", "expected a mapping of keys to values, found a single value"),
      ("environment: {A: [1]}", "expected a single value, found a list"),
      ("env_file: none.env", "the file `none.env` cannot be read"),
      ("env_file: bad.env", "line 2 of `bad.env` is not NAME=value"),
      ("env_file: [{path: none.env, required: true}]", "the file `none.env` cannot be read"),
      ("env_file: [{required: false}]", "the file has no `path`"),
      ("env_file: wide.env", "the file `wide.env` is not UTF-8 text"),
      ("networks: [missing]", "the network `missing` is not defined"),
      ("networks: {default: {aliases: [a/b]}}", "not a valid host name"),
      ("volumes: ['data:/data']", "the volume `data` is not defined"),
      ("volumes: ['./data:/data']", "the path `./data` is not absolute"),
      ("volumes: ['/a:b']", "the container's path `b` is not absolute"),
      ("volumes: [{type: volume, source: v, target: /b, volume: {subpath: media}}]", "its own volume"),
      ("volumes: ['/a:/b:ro,nocopy']", "`nocopy` is only for volumes"),
      ("volumes: ['/a:/b', '/c:/b']", "the same target"),
      ("ports: ['8080:http']", "is not a port mapping"), ("ports: ['80:0']", "is not a port mapping"),
      ("ports: ['8080-8090:80-81']", "have different lengths"),
      ("ports: ['1:1', '1:2']", "port 1 is published twice"),
      ("ports: ['1:1/quic']", "unknown protocol"), ("ports: [{published: 80}]", "the port has no `target`"),
      ("healthcheck: {test: [curl]}", "a list begins with `CMD`"), ("init: maybe", "neither true nor false"),
      ("configs: [a]", "the config `a` is not defined"),
      ("cpus: 2", "write it as deploy.resources.limits.cpus"),
      ("ulimits: {nofile: {soft: 1}}", "needs both `soft` and `hard`"),
      ("restart: sometimes", "is not one of `no`"),
      ("extra_hosts: ['a:b']", "is not a name with an IP address"),
    ])
  func mistakes(_ keys: String, _ message: String) throws {
    let found = diagnostics(
      file("user: root\n\(keys)", rest: "volumes: {v: {}}\n"),
      files: ["bad.env": "A=1\nB C=2\n", "lost.env": "s3cret!\n", "wide.env": "A\0=\01\0"])
    let errors = found.filter { $0.severity == .error }
    #expect(errors.count == 1)
    #expect(errors.first?.line == 5)
    #expect(errors.first?.description.contains(message) == true, "\(errors)")
    #expect(errors.first?.description.contains("s3cret") == false)
  }

  @Test("a delay between restarts that is longer than the first one warns for a server")
  func period() throws {
    for (delay, count) in [("24h", 1), ("30s", 0)] {
      let (_, found) = try parse(file("ports: [80]\ndeploy: {restart_policy: {delay: \(delay)}}"))
      #expect(found.map(\.severity) == Array(repeating: .warning, count: count))
    }
  }

  @Test(
    "keys that Docker's stacks ignore warn and are not errors",
    arguments: [
      "build: .", "links: [a]", "container_name: a", "expose: [80]",
      "ports: ['192.0.2.1:80:80']", "volumes: ['/a:/b:z']", "entrypoint: '${E:-}'",
      "command: a\u{a0}b", "deploy: {rollback_config: {failure_action: rollback}}",
      "credential_spec: {file: a}",
      "deploy: {placement: {constraints: [engine.labels.a == b]}}",
      "platform: linux/amd64", "develop: {watch: []}",
      "volumes: [{type: bind, source: /a, target: /b, bind: {create_host_path: true, propagation: rprivate}}]",
    ])
  func warnings(_ keys: String) throws {
    let (_, found) = try parse(file(keys))
    #expect(found.map(\.severity) == [.warning] && found.first?.line == 4)
  }

  @Test("order of starting and extension keys are passed over in silence")
  func silence() throws {
    let (_, found) = try parse(file("depends_on: [db]\nx-own: 1\ndeploy: {x-own: 2}", rest: "x-own: 3\n"))
    #expect(found.isEmpty)
  }

  @Test(
    "two services cannot publish one port", arguments: ["'80:81'", "{target: 81, published: 80, mode: host}"])
  func samePort(_ second: String) {
    let found = diagnostics(
      "services:\n  a: {image: i, ports: ['80:80']}\n  b: {image: i, ports: [\(second)]}")
    #expect(found.map { "\($0.line) \($0.message)" } == ["3 port 80 is published by `a` already"])
  }

  @Test("two services can have the same host port")
  func sameHostPort() {
    let service = "{image: i, ports: [{target: 80, published: 80, mode: host}]}"
    #expect(diagnostics("services:\n  a: \(service)\n  b: \(service)").isEmpty)
  }

  @Test("a diagnostic about the environment never shows its values")
  func secrets() {
    let found = diagnostics(file("environment: ['=s3cret', 'A=${X:?}s3cret']\nstop_grace_period: x"))
    #expect(found.count == 3)
    #expect(found.allSatisfy { !$0.description.contains("s3cret") })
  }
}
