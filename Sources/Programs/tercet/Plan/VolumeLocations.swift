import APIClient
import APIDocuments
import Cluster

/// The nodes' answers to the question in which of some named volumes they have files.
struct FilledVolumes {
  /// The answers by node, for the nodes that have answered.
  var answers: [String: VolumeNames]
  /// The nodes that the cluster counts as lost.
  var lostNodes: Set<String>

  func nodes(withFilesIn source: String) -> [String] {
    answers.filter { $1.answer(for: source) != .empty }.keys.sorted()
  }

  /// A node that only this workstation cannot reach is no obstacle, because the managers ask it again.
  func verdict(on search: VolumeSearch) -> VolumeSearch.Verdict {
    search.verdict { node in
      lostNodes.contains(node) ? nil : answers[node]?.answer(for: search.source) ?? .empty
    }
  }
}

extension FilledVolumes {
  init(among sources: [String], _ client: OperatorClient) async throws {
    let hosts = EngineNodes(try await client.nodes(), client)
    let (replies, _) = await hosts.ask { try await client.filledVolumes(among: sources, at: $0) }
    answers = Dictionary(uniqueKeysWithValues: replies.map { ($0.manager.name, $0.value) })
    lostNodes = Set(hosts.nodes.filter { $0.health != .ready }.map(\.name))
  }
}

extension OperatorClient {
  /// The forecast with each new volume on the node that has its data.
  ///
  /// - Throws: `CommandFailure` if the nodes' answers do not tell where a volume's services have to run.
  func forecast(locatingVolumesOf stack: Stack, checksRepositories: Bool = false) async throws
    -> PlacementForecast
  {
    var result = try await forecast(for: stack, checksRepositories: checksRepositories)
    guard let searches = result.volumeSearches else { return result }
    let filled = try await FilledVolumes(among: searches.map(\.source), self)
    var obstacles: [String] = []
    var located: [String: String] = [:]
    for search in searches {
      let verdict = filled.verdict(on: search)
      if case .found(let node) = verdict { located[search.source] = node }
      if let obstacle = search.obstacle(after: verdict) { obstacles.append(obstacle) }
    }
    guard obstacles.isEmpty else {
      throw CommandFailure(.error, "nothing was changed: " + obstacles.joined(separator: "\n"))
    }
    if !located.isEmpty { result = try await forecast(for: stack, located: located) }
    // The cluster would accept the deploy, because it finds the data only afterwards.
    if let refusal = result.refusal { throw CommandFailure(.error, "nothing was changed: \(refusal)") }
    result.volumeSearches = nil
    return result
  }
}
