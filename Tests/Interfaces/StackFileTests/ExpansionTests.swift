import Cluster
import StackFile
import TestTraits
import Testing

@Suite("Limits on what a file expands to", .timeLimit(.minutes(2)), .slow, .timed(.blocking))
struct ExpansionTests {
  private static let big = String(repeating: "x", count: 500_000)
  private static let uses = String(repeating: "${BIG}", count: 100_000)
  private static let tooLarge =
    "the variables, files and definitions used up to here expand to more than 16 MiB"

  private func errors(_ text: String) -> [String] {
    diagnostics(text, variables: ["BIG": Self.big], files: ["big": "A=\(Self.big)"])
      .filter { $0.severity == .error }.map { "\($0.line): \($0.message)" }
  }

  /// Service N is on line N + 1.
  private static func services(_ count: Int, _ keys: String) -> String {
    "services:\n" + (1...count).map { "  s\($0): {image: i, \(keys)}\n" }.joined()
  }

  @Test("100,000 uses of a 500 kB variable are one error at their line", arguments: ["", "${", "${BIG:-$A}"])
  func oneValue(_ end: String) {
    #expect(errors(file("environment:\n  A: '\(Self.uses)\(end)'")) == ["5: \(Self.tooLarge)"])
  }

  @Test(
    "every kind of reference counts, across services",
    arguments: [
      ("command: ['$BIG']", ""), ("environment: [BIG]", ""), ("environment: {BIG: ''}", ""),
      ("env_file: big", ""),
      ("volumes: ['v:/v']", "volumes: {v: {labels: {a: LONG}}}"),
      ("networks: [n]", "networks: {n: {name: LONG}}"),
    ])
  func references(_ keys: String, _ definition: String) {
    let text = Self.services(40, keys) + definition.replacing("LONG", with: Self.big)
    #expect(errors(text + "\nx-variable-rules: swarm") == ["35: \(Self.tooLarge)"])
  }

  @Test("an `env_file` whose values double line by line is refused")
  func doubling() {
    let files = ["e": "A=x\n" + String(repeating: "A=$A$A\n", count: 99)]
    let found = diagnostics(file("env_file: e", rest: "x-variable-rules: compose"), files: files)
    #expect(found.map(\.message) == [Self.tooLarge])
  }

  @Test("a variable behind an alias counts at each use")
  func aliases() {
    #expect(errors("x-a: &a [$BIG]\n" + Self.services(40, "command: *a")) == ["1: \(Self.tooLarge)"])
  }

  @Test("aliases cannot nest values more than 200 levels deep")
  func depth() {
    let open = String(repeating: "[", count: 90)
    let close = String(repeating: "]", count: 90)
    func text(links: Int) -> String {
      "x-0: &a0 x\n" + (1...links).map { "x-\($0): &a\($0) \(open)*a\($0 - 1)\(close)\n" }.joined()
        + file("hostname: '{{x}}'\nenvironment: *a\(links)")
    }
    #expect(errors(text(links: 2)).first == "3: expected a single value, found a list")
    #expect(errors(text(links: 40)) == ["4: invalid YAML: values are nested more than 200 levels deep"])
  }

  @Test("a value that is read several times counts once")
  func belowTheLimit() throws {
    let text = Self.services(33, "command: ['$BIG']")
    let source = StackFile.Source(
      bytes: Array(text.utf8), fileName: "f.yml", surroundings: .init(variables: { _ in Self.big }))
    let labels = StackFile.Source(bytes: Array(Self.services(33, "user: u").utf8), fileName: "g.yml")
    #expect(try StackFile.parse([source, labels], stackName: "s").0.services.count == 33)
  }

  @Test("secrets and configs have the cluster's capacity")
  func secrets() {
    let definitions = (1...100).map { "  s\($0): {\($0 % 2 == 0 ? "file: big" : "environment: BIG")}\n" }
      .joined()
    #expect(
      errors("secrets:\n" + definitions + Self.services(1, "user: u"))
        == ["69: the secrets and configs up to here expand to more than 32 MiB"])
  }

  @Test("a file of variables is refused at the line that exceeds its limit", arguments: [2, 100_000])
  func variableFile(uses: Int) {
    let value = String(repeating: "$BIG", count: uses)
    var variables = ["BIG": Self.big]
    let found = VariableFile(name: "f.env", bytes: Array("A=$BIG\nB=\(value)\nC=1\n".utf8))
      .read(by: .compose, environment: { _ in nil }, into: &variables)
    #expect(found.map { "\($0.line): \($0.message)" } == ["2: the variables are larger than 1 MiB"])
  }

  @Test("long keys and values are shortened in diagnostics")
  func shortening() {
    let keys = (1...300).map { "k\($0): 1" }.joined(separator: ", ")
    let found =
      diagnostics(file("user: u", rest: "volumes:\n  ? \(Self.big)\n  : {\(keys)}"))
      + diagnostics(file("init: $BIG"), variables: ["BIG": Self.big])
    #expect(found.count == 202 && found.allSatisfy { $0.description.utf8.count < 3_000 })
  }

  @Test(
    "placeholders are refused at the value that exceeds the service's limit",
    arguments: ["{{.Service.Labels}}", "{{.Service.Labels.a}}", "{{eq .Service.Labels.a `b`}}"])
  func placeholders(_ action: String) {
    func text(uses: Int) -> String {
      file(
        """
        deploy: {labels: {a: \(Self.big.prefix(100_000)), b: c}}
        environment:
          A: '\(action)\(String(repeating: #"{{index .Service.Labels "b"}}"#, count: 100))'
          B: '\(String(repeating: action, count: uses))'
        """)
    }
    #expect(errors(text(uses: 1)).isEmpty)
    for uses in [2, 1_500] {
      #expect(
        errors(text(uses: uses)) == ["7: the service's placeholders up to here expand to more than 256 KiB"])
    }
  }
}
