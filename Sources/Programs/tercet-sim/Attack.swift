import Foundation
import Simulation
import StoreSimulation

/// One check that may find a planted bug. Each is valid by itself; the bug determines only their order.
struct Attack {
  enum Kind: String {
    case storeSimulation = "log store simulations"
    case story = "scripted Raft cases"
    case raftSimulation = "random Raft simulations"
    case search = "bounded searches"
    case databaseSearch = "searches of the database protocol"
    case file = "scenario files"
    case simulation = "random cluster simulations"
  }

  let kind: Kind
  let name: String
  /// Returns the failure, or nil if there was none.
  let run: () -> String?

  /// All attacks, grouped by kind: first the bug's own scenario with a few seeds, then those closest to its
  /// area. The build without a bug must pass the scenarios of all bugs.
  static func order(
    against bug: PlantedBug?, _ files: [(path: String, scenario: Scenario)]
  ) -> [[Attack]] {
    let ofRaft = [stories, raftSimulations, searches]
    let ofAll = [files.map { file($0.path, $0.scenario) }, databaseSearches, clusterSimulations]
    let stories = Set(bug.map { [$0.scenario] } ?? PlantedBug.all.map(\.scenario))
    let own = files.filter { stories.contains($0.scenario.name) }.flatMap { path, scenario in
      (UInt64(1)...5).map { file(path, scenario, seed: $0) }
    }
    let first = own.isEmpty ? [] : [own]
    return switch bug?.area {
    case "storage": first + [storeSimulations] + ofRaft + ofAll
    // These bugs test the search, so nothing else may find them.
    case "search": [databaseSearches]
    case "raft": first + ofRaft + ofAll + [storeSimulations]
    default: first + ofAll + ofRaft + [storeSimulations]
    }
  }

  private static var storeSimulations: [Attack] {
    (UInt64(1)...1_500).map { seed in
      Attack(kind: .storeSimulation, name: "log store simulation \(seed)") {
        var simulation = LogStoreSimulation(seed: seed)
        return simulation.run().failure
      }
    }
  }

  private static var stories: [Attack] {
    RaftStory.allCases.map { story in Attack(kind: .story, name: "a scripted Raft case") { story.run() } }
  }

  private static var raftSimulations: [Attack] {
    (UInt64(1)...1_000).map { seed in
      Attack(kind: .raftSimulation, name: "random Raft simulation \(seed)") {
        var simulation = RaftSimulation(seed: seed)
        return simulation.run()
      }
    }
  }

  /// Enough states to find the bugs that only an exhaustive search finds.
  private static let maximumSearchStates = 1_000_000

  private static var searches: [Attack] {
    SearchSlice.all.map { slice in
      Attack(kind: .search, name: "search \(slice.name)") {
        var search = ExhaustiveSearch(slice.bounds)
        while search.advance(10_000), search.distinct < maximumSearchStates {}
        return search.counterexample?.violation
      }
    }
  }

  private static var databaseSearches: [Attack] {
    DatabaseSearchSlice.small.map { slice in
      Attack(kind: .databaseSearch, name: "search \(slice.name)") {
        var search = DatabaseSearch(slice.bounds)
        while search.advance(10_000) {}
        return search.counterexample?.violation
      }
    }
  }

  private static func file(_ path: String, _ scenario: Scenario, seed: UInt64 = 1) -> Attack {
    Attack(kind: .file, name: path) {
      var run = ScenarioRun(scenario, seed: seed)
      return run.run().failure.map { "\($0)" }
    }
  }

  private static var clusterSimulations: [Attack] {
    (UInt64(1)...300).map { seed in
      Attack(kind: .simulation, name: "random cluster simulation \(seed)") {
        var run = ScenarioRun(.drawn(seed: seed), seed: seed)
        return run.run().failure.map { "\($0)" }
      }
    }
  }
}

extension Scenario {
  static func files(in directory: String) throws -> [(path: String, scenario: Scenario)] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let paths = names.filter { $0.hasSuffix(".scn") }.sorted().map { directory + "/" + $0 }
    guard !paths.isEmpty else {
      throw FileFailure(text: "\(directory) holds no scenario files; name it with --scenarios")
    }
    return try paths.map { ($0, try Scenario.read($0)) }
  }
}
