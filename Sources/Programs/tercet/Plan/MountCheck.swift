import APIClient
import APIDocuments

/// Finds the nodes that would have to mount a stack's shared volumes, and cannot.
struct MountCheck: Equatable {
  /// One warning for each thing that a node lacks, with its remedy.
  private(set) var warnings: [String] = []
  /// Why the deploy could not end.
  private(set) var refusals: [String] = []

  /// - Parameter nodes: a node that has not answered is left out, and counts as able to mount.
  init(of volumes: [PlacementForecast.Sharing], inStack stack: String, nodes: [NodeInspection]) {
    var unable: Set<String> = []
    var unableToCopy: Set<String> = []
    for node in nodes.sorted(by: { $0.node < $1.node }) {
      let needs = volumes.filter { $0.nodes.contains(node.node) }.map { ProgramNeed.sharedVolume($0.name) }
      let shortfalls = node.shortfalls(for: needs)
      let copies = volumes.filter { $0.copiedFrom == node.node }.map {
        ProgramNeed.copy(intoSharedVolume: $0.name)
      }
      let all = shortfalls + node.shortfalls(for: copies)
      warnings += all.map { "\($0.message); \($0.remedy)" }
      if !shortfalls.isEmpty { unable.insert(node.node) }
      if !all.isEmpty { unableToCopy.insert(node.node) }
    }
    for volume in volumes {
      if let origin = volume.copiedFrom, unableToCopy.contains(origin) {
        refusals.append(
          "node \(origin) has the files of volume \(volume.name), and cannot copy them")
      }
      // A new shared volume also takes the local one from the services of other stacks.
      let stranded = volume.hosts.filter { service, hosts in
        (volume.isNew || service.hasPrefix(stack + "/")) && !hosts.isEmpty
          && hosts.allSatisfy(unable.contains)
      }
      guard !stranded.isEmpty else { continue }
      refusals.append(
        "no node that may run \(stranded.keys.sorted().joined(separator: ", ")) can mount volume \(volume.name)"
      )
    }
  }

  /// Asks the nodes, unless the forecast has no shared volume.
  init(of forecast: PlacementForecast, inStack stack: String, _ client: OperatorClient) async throws {
    let volumes = forecast.sharedVolumes ?? []
    let hosts = Set(volumes.flatMap(\.nodes))
    var answers: [NodeInspection] = []
    if !hosts.isEmpty {
      let nodes = EngineNodes(try await client.nodes(), client).filter { hosts.contains($0.name) }
      let replies = await nodes.ask { try await client.inspect($0, probes: false, programs: true) }
      answers = replies.answers.map(\.value)
    }
    self.init(of: volumes, inStack: stack, nodes: answers)
  }
}

extension PlacementForecast.Sharing {
  /// All nodes that may have to mount the volume.
  fileprivate var nodes: Set<String> { Set(hosts.values.joined()).union([copiedFrom].compactMap(\.self)) }
}
