import Foundation
import Repository
import Testing

/// A cluster below the minimum level does nothing, so only `State.apply` has a reason to ask for an old feature.
@Suite("Only replay knows the old features")
struct ReplayFeatureTests {
  private struct Source {
    /// From `Sources`.
    let path: String
    /// Without comment lines.
    let code: String

    var isInCluster: Bool { path.hasPrefix("Core/Cluster/") }

    func has(_ pattern: String) -> Bool { code.range(of: pattern, options: .regularExpression) != nil }
  }

  private static let table = "Core/Cluster/Released/FeatureLevel+Replay.swift"
  /// The words in the paths of the files that derive something from the state for a node or an operator.
  private static let derivations = [
    "Plan", "Needs", "Projection", "Excerpt", "Delta", "Report", "Observation", "Table", "Routing",
    "Balancing",
    "Launch", "Duty", "Serving/", "Problems/",
  ]
  private static let comparison = #"[lL]evel\s*(>=|<=|<|>|==|!=)\s|\s(>=|<=|<|>|==|!=)\s+[\w.]*[lL]evel\b"#
  private static let literalLevel = #"FeatureLevel\(\s*rawValue:\s*[0-9]"#

  private let sources: [Source]

  init() throws {
    let root = Repository.url("Sources")
    let paths = try FileManager.default.subpathsOfDirectory(atPath: root.path).filter {
      $0.hasSuffix(".swift")
    }
    sources = try paths.map { path in
      let lines = try String(contentsOf: root.appending(path: path), encoding: .utf8).split(separator: "\n")
      let code = lines.filter { !$0.drop(while: \.isWhitespace).hasPrefix("//") }
      return Source(path: path, code: code.joined(separator: "\n"))
    }
  }

  @Test("the table is internal to its module")
  func internalTable() throws {
    let table = try #require(sources.first { $0.path == Self.table })
    #expect(table.has(Self.literalLevel))
    #expect(!table.has(#"\b(public|package)\b"#))
  }

  @Test("only the two tables give a level by its number")
  func literals() {
    let paths = sources.filter { $0.has(Self.literalLevel) }.map(\.path)
    #expect(paths.sorted() == ["Core/Cluster/FeatureLevel.swift", Self.table])
  }

  @Test("plans, needs, projections and excerpts name no old feature and compare no level")
  func plans() throws {
    let table = try #require(sources.first { $0.path == Self.table })
    let features = table.code.components(separatedBy: "static let ").dropFirst().map {
      $0.prefix { $0 != " " }
    }
    // A member of a value may have the same name, so the dot must not follow a value.
    let naming = #"(FeatureLevel|[\s(\[])\.(\#(features.joined(separator: "|")))\b"#
    let replay = try #require(sources.first { $0.path == "Core/Cluster/State+Passes.swift" })
    #expect(replay.has(naming) && replay.has(Self.comparison), "the scan finds a check where there is one")

    for word in Self.derivations {
      let files = sources.filter { $0.isInCluster && $0.path.contains(word) }
      #expect(!files.isEmpty, "no file has \(word) in its path")
      #expect(files.filter { $0.has(naming) || $0.has(Self.comparison) }.map(\.path) == [])
    }
  }
}
