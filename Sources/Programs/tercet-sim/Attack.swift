#if PlantedBugs
  import Foundation
  import PlantedBugs
  import Simulation
  import StoreSimulation

  /// One way to look for a bug. Each is a claim about the product that stands by itself; the bug decides only in which
  /// order they are tried.
  struct Attack {
    enum Kind: String {
      case storeSimulation = "store worlds"
      case story = "stories of Raft"
      case raftSimulation = "random worlds of Raft"
      case search = "bounded searches"
      case file = "scenario files"
      case simulation = "random worlds"
    }

    let kind: Kind
    let name: String
    /// How a bug showed; nil if none did.
    let run: () -> String?

    /// All attacks, kind by kind: first the bug's own story, a few times, then those that are nearest to its area. The
    /// program without a bug has to survive every bug's.
    static func order(
      against bug: PlantedBug?, _ files: [(path: String, scenario: Scenario)]
    ) -> [[Attack]] {
      let ofRaft = [stories, raftSimulations, searches]
      let ofAll = [files.map { file($0.path, $0.scenario) }, clusterSimulations]
      let stories = Set(bug.map { [$0.story] } ?? PlantedBug.allCases.map(\.story))
      let own = files.filter { stories.contains($0.scenario.name) }.flatMap { path, scenario in
        (UInt64(1)...5).map { file(path, scenario, seed: $0) }
      }
      let first = own.isEmpty ? [] : [own]
      return switch bug?.area {
      case .storage: first + [storeSimulations] + ofRaft + ofAll
      case .raft: first + ofRaft + ofAll + [storeSimulations]
      default: first + ofAll + ofRaft + [storeSimulations]
      }
    }

    private static var storeSimulations: [Attack] {
      (UInt64(1)...1_500).map { seed in
        Attack(kind: .storeSimulation, name: "store world \(seed)") {
          var simulation = LogStoreSimulation(seed: seed)
          return simulation.run().failure
        }
      }
    }

    private static var stories: [Attack] {
      RaftStory.allCases.map { story in Attack(kind: .story, name: "a story of Raft") { story.run() } }
    }

    private static var raftSimulations: [Attack] {
      (UInt64(1)...1_000).map { seed in
        Attack(kind: .raftSimulation, name: "random world of Raft \(seed)") {
          var simulation = RaftSimulation(seed: seed)
          return simulation.run()
        }
      }
    }

    /// As many states as it takes to find what only such a search finds.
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

    private static func file(_ path: String, _ scenario: Scenario, seed: UInt64 = 1) -> Attack {
      Attack(kind: .file, name: path) {
        var run = ScenarioRun(scenario, seed: seed)
        return run.run().failure.map { "\($0)" }
      }
    }

    /// Without volumes and the cluster network, in which no bug is planted.
    private static var clusterSimulations: [Attack] {
      (UInt64(1)...200).map { seed in
        Attack(kind: .simulation, name: "random world \(seed)") {
          var run = ScenarioRun(.drawn(seed: seed, hasExtras: false), seed: seed)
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
#endif
