import Foundation
import Repository
import Testing

@Suite("Dependencies between modules")
struct DependencyTests {
  private static let forbidden: Set = [
    "OperatorServer", "ZoneEndpoint", "ServerSupport", "Manager", "Control", "Hummingbird", "HummingbirdCore",
    "HummingbirdTLS", "hummingbird", "hummingbirdTLS",
  ]

  private static let root = Repository.root

  /// The modules that each module under `Sources` imports.
  private static func imports() throws -> [String: Set<String>] {
    let targets = try declared()
    let sources = root.appending(path: "Sources").resolvingSymlinksInPath().path
    var imports: [String: Set<String>] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: sources) where path.hasSuffix(".swift") {
      guard let module = path.split(separator: "/").map(String.init).first(where: { targets[$0] != nil })
      else { continue }
      let text = try String(contentsOfFile: "\(sources)/\(path)", encoding: .utf8)
      for line in text.split(separator: "\n") where line.first != " " && line.first != "/" {
        let words = line.split(separator: " ")
        guard words.contains("import"), let name = words.last?.split(separator: ".").first else { continue }
        imports[module, default: []].insert(String(name))
      }
    }
    return imports
  }

  /// The names in each target's list of dependencies in `Package.swift`.
  private static func declared() throws -> [String: Set<String>] {
    let manifest = try String(contentsOf: root.appending(path: "Package.swift"), encoding: .utf8)
    let target = #/(?:module|program|\.target)\(\s*(?:name: )?"([\w-]+)",\s*(?:dependencies: )?\[([^\]]*)\]/#
    var declared: [String: Set<String>] = [:]
    for match in manifest.matches(of: target) {
      declared[String(match.output.1)] = Set(
        match.output.2.split { !$0.isLetter && !$0.isNumber }.map(String.init))
    }
    return declared
  }

  private static func reachable(from start: String, in graph: [String: Set<String>]) -> Set<String> {
    var found: Set<String> = []
    var open = [start]
    while let name = open.popLast() {
      if found.insert(name).inserted { open += graph[name] ?? [] }
    }
    return found
  }

  @Test("no module depends on or imports one of a higher layer", arguments: [true, false])
  func pointsDown(inManifest: Bool) throws {
    let layers = ["Programs", "Simulator", "Interfaces", "Runtime", "Drivers", "Core", "System"]
    var depths: [String: Int] = [:]
    for (depth, layer) in layers.enumerated() {
      let directory = Self.root.appending(path: "Sources/\(layer)").path
      for module in try FileManager.default.contentsOfDirectory(atPath: directory) { depths[module] = depth }
    }
    let graph = try inManifest ? Self.declared() : Self.imports()
    #expect(graph["ManagerRuntime"]?.contains("Manager") == true)
    for (module, used) in graph {
      guard let own = depths[module] else { continue }
      #expect(used.filter { depths[$0] ?? own < own } == [], "\(module)")
    }
  }

  @Test("the simulator gets the status without NIO, which would slow its build", arguments: [true, false])
  func simulator(inManifest: Bool) throws {
    let used = Self.reachable(from: "tercet-sim", in: try inManifest ? Self.declared() : Self.imports())
    #expect(used.contains("ServerSupport"))
    #expect(used.filter { $0.lowercased().hasPrefix("nio") } == [])
  }

  @Test(
    "tercet neither depends on nor imports a server or the manager, also indirectly",
    arguments: [true, false])
  func isClient(inManifest: Bool) throws {
    let graph = try inManifest ? Self.declared() : Self.imports()
    let used = Self.reachable(from: "tercet", in: graph)
    #expect(used.intersection(Self.forbidden) == [])
    // The same search finds indirect dependencies, and the daemon's.
    #expect(used.contains("APITransport"))
    let daemon = Self.reachable(from: "tercetd", in: graph)
    #expect(daemon.isSuperset(of: ["OperatorServer", "ZoneEndpoint", "ServerSupport", "Manager", "Control"]))
  }
}
