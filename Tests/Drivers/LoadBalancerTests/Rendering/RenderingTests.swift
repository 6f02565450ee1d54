import Cluster
import Foundation
import Repository
import TestTraits
import Testing

@testable import LoadBalancer

@Suite("The text of HAProxy's configuration")
struct RenderingTests {
  private static let exampleFile = Repository.url("Tests/Drivers/LoadBalancerTests/Rendering/example.cfg")
  private static let sources = Repository.url("Sources/Drivers/LoadBalancer")

  @Test("the full example is rendered as example.cfg has it")
  func example() throws {
    let text = Rendering.example.text
    if ProcessInfo.processInfo.environment["TERCET_REWRITE"] == "yes" {
      try text.write(to: Self.exampleFile, atomically: true, encoding: .utf8)
    }
    let recorded = try String(contentsOf: Self.exampleFile, encoding: .utf8)
    let changes = text.components(separatedBy: "\n").difference(from: recorded.components(separatedBy: "\n"))
    #expect(Array(changes) == [], "run this test with TERCET_REWRITE=yes, and review the file's diff")
  }

  @Test("a change renders only the parts that it affects, and gives the same text as a fresh start")
  func reuse() {
    var rendering = Rendering.example
    _ = rendering.text
    func newParts(after change: (inout Balancing) -> Void) -> Int {
      change(&rendering.balancing)
      let before = rendering.parts.renderCount
      rendering.parts.beginConfiguration()
      var fresh = rendering
      fresh.parts = RenderedParts()
      #expect(rendering.text == fresh.text)
      return rendering.parts.renderCount - before
    }
    #expect(newParts { $0.frontends[2].servers[0].address = "10.200.1.20" } == 1)
    #expect(newParts { $0.routing?.databases[0].epoch += 1 } == 1)
    #expect(
      newParts { $0.routing?.services.append(.init(name: "new", address: "10.200.0.20", servers: [])) } == 1)
    #expect(newParts { $0.routing?.tolerance = .shortest } == 1)
    #expect(newParts { $0.routing?.peers.removeLast() } == 1)
    let layout = rendering.layout
    #expect(newParts { $0.frontends[0].ruledRoutes[0].rules.unavailablePage = "Later" } == 2)
    #expect(rendering.layout != layout)
  }

  @Test("the README lists each variable once, with the sections that write and read it")
  func variables() throws {
    let readme = try String(contentsOf: Self.sources.appending(path: "Rendering/README.md"), encoding: .utf8)
    let rows = VariableUses.inTable(readme)
    let uses = VariableUses.inConfiguration(Rendering.example.text)
    #expect(rows.map(\.variable).sorted() == uses.keys.sorted())
    for row in rows {
      #expect(row.uses == uses[row.variable], "\(row.variable)")
      #expect(!row.uses.writers.isEmpty, "nothing writes \(row.variable)")
    }
  }

  @Test("no TCP rule has a condition on a value that may change, for which HAProxy would wait")
  func finalConditions() {
    let rules = Rendering.example.text.split(separator: "\n").filter { $0.contains("tcp-request content") }
    #expect(!rules.isEmpty)
    #expect(rules.filter { $0.contains(/\{ (date|rand|uuid)\b/) } == [])
  }

  @Test("the example has every variable that the sources name")
  func coverage() throws {
    let text = Rendering.example.text
    let files = try FileManager.default.subpathsOfDirectory(atPath: Self.sources.path)
    var names: Set<Substring> = []
    for file in files where file.hasSuffix(".swift") {
      let source = try String(contentsOf: Self.sources.appending(path: file), encoding: .utf8)
      for line in source.split(separator: "\n") where !line.drop(while: \.isWhitespace).hasPrefix("//") {
        names.formUnion(line.matches(of: /(?:proc|sess|txn)\.[a-z_]+/).map(\.output))
      }
    }
    #expect(names.contains("sess.route"))
    #expect(names.filter { !text.contains($0) } == [])
  }

  @Test("HAProxy accepts the example", .needs("HAProxy"), .timed(.proxies))
  func accepted() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "tercet-example-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(at: directory) }
    let example = Rendering.example
    var configuration = example.configuration
    configuration.file = directory.appending(path: "haproxy.cfg").path
    let certificate = try await Balancing.Certificate.make("fallback", for: ["fallback"])
    try Data(certificate.chain).write(to: URL(filePath: configuration.fallbackCertificateFile))
    try await ListenerMap(try #require(example.balancing.routing)).store(at: configuration.listenerMapFile)
    let text = example.text.replacing(example.configuration.file, with: configuration.file)
    await #expect(throws: Never.self) {
      try await ConfigurationFile(path: configuration.file).write(text, checkedBy: configuration.program)
    }
  }
}
