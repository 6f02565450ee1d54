import APIDocuments
import Cluster
import StackFile
import Testing

@testable import tercet

@Suite("The values that a plan hides")
struct PlanSecretTests {
  private func read(_ texts: [String], value: String) throws -> StackFile.Contents {
    let surroundings = StackFile.Surroundings(
      variables: { ["V": value, "PAIR": "NAME=\(value)", "TAG": "2"][$0] },
      readFile: { _ in Array("MAIL=\(value)\n".utf8) })
    let sources = texts.map {
      StackFile.Source(bytes: Array($0.utf8), fileName: "stack.yml", surroundings: surroundings)
    }
    return try StackFile.parse(sources, stackName: "shop", readsBuilds: false).0
  }

  private func plan(from old: StackFile.Contents?, to new: StackFile.Contents) -> Plan {
    Plan(from: old?.stack, to: new.stack, inserted: new.insertedValues)
  }

  private static func web(_ keys: String, rest: String = "") -> String {
    "services: {web: {image: 'web:${TAG}', \(keys)}}\n\(rest)"
  }

  private static let longName = String(repeating: "n", count: 600)

  private static let uses: [String] = [
    web("env_file: e"), web("environment: [V]"), web("environment: {V: null}"), web("environment: [A=a$V]"),
    web("environment: {A: '${V:-a}'}"), web("environment: [$PAIR]"), web("environment: ['${PAIR:-A=a}']"),
    web("environment: {V: ''}", rest: "x-variable-rules: swarm"),
    web("environment: {<<: {A: $V}}"), web("environment: {\(longName): $V}"), web("labels: [\(longName)=$V]"),
    web("labels: {\(longName): $V}"),
    web("command: run $V"), web("command: [run, $V]"), web("entrypoint: [run, 'a=$V']"),
    web("healthcheck: {test: [CMD, probe, $V]}"), web("healthcheck: {test: probe $V}"),
    web("labels: [a.b=$V]"), web("labels: ['a.$TAG=$V']"), web("deploy: {labels: {a: $V}}"),
    web("deploy: {labels: [tercet.before-update=run $V]}"),
    web("logging: {driver: fluentd, options: {tag: $V}}"), web("user: $V"), web("working_dir: /$V"),
    web("hostname: $V"), web("extra_hosts: ['$V:192.0.2.1']"), web("environment: {'hooks[0]': $V}"),
    web("volumes: ['v:/v']", rest: "volumes: {v: {driver_opts: {type: nfs, device: ':/a', o: $V}}}"),
    web("volumes: ['v:/v']", rest: "volumes: {v: {x-backup: {repository: /backups, before: run $V}}}"),
    web("tty: true", rest: "x-databases: {d: {zones: [a], password: p, parameters: {app.licence: $V}}}"),
  ]

  @Test("a host's address from a variable is hidden in a mapping too")
  func hosts() throws {
    let contents = try read([Self.web("extra_hosts: {db: $V}")], value: "192.0.2.77")
    #expect(!plan(from: nil, to: contents).text(.pipe, showsDefaults: true).contains("192.0.2.77"))
  }

  @Test(
    "a value from a variable or a file is hidden when it is added, changed, replaced or removed",
    arguments: uses)
  func inserted(text: String) throws {
    let first = try read([text], value: "hush1")
    let literal = text.replacing("$V", with: "plain")
    let successors = [
      try read([text], value: "hush2"), try read([literal], value: "hush2"),
      try read([Self.web("tty: true")], value: ""),
    ]
    #expect(!plan(from: first, to: successors[0]).isEmpty)
    for plan in [plan(from: nil, to: first)] + successors.map({ plan(from: first, to: $0) }) {
      let output = plan.text(.pipe, showsDefaults: true) + JSON.text(plan)
      #expect(!output.contains("hush"), "\(output)")
    }
  }

  @Test("images, names and the file's own values stay visible")
  func visible() throws {
    let base = Self.web("env_file: e, environment: [A=$V, B=$V, C=1], labels: ['a.$TAG=1', b=$V]")
    let override = Self.web("environment: [B=1, 'D=${UNSET:-1}'], labels: [c=1], command: run 1")
    let keys = plan(from: nil, to: try read([base, override], value: "1")).changes[0].keys
    let values = Dictionary(uniqueKeysWithValues: keys.map { ($0.key, $0.new) })
    #expect(values["image"] == "web:2" && values["command"] == "run 1")
    for key in ["environment.B", "environment.C", "environment.D", "labels.a.2", "labels.c"] {
      #expect(values[key] == "1", "\(key)")
    }
    for key in ["environment.A", "environment.MAIL", "labels.b"] {
      #expect(values[key] == "(hidden)", "\(key)")
    }
  }

  @Test("a change of a hidden value is shown as a change")
  func change() throws {
    let old = try read([Self.web("env_file: e, environment: [A=$V]")], value: "hush1")
    let new = try read([Self.web("env_file: e, environment: [A=plain]")], value: "hush2")
    let text = plan(from: old, to: new).text(.pipe)
    #expect(text.contains("~ environment.A:    (hidden) → plain\n  ~ environment.MAIL: (hidden), changed\n"))
  }
}
