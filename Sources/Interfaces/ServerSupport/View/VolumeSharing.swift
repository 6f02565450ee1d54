import APIDocuments
import Cluster

/// Finds the host paths and volumes whose tasks may run on several nodes, and then see different files under one name.
/// For a named volume the file has asked for that, with a global service or with constraints that keep services apart.
/// The log refuses any other split: `ReplicaPlacement`.
struct VolumeSharing {
  private struct User {
    let name: ServiceName
    let service: Service
    let writes: Bool
    let followsVolumes: Bool
    /// The nodes that may run it.
    let nodes: Set<String>
  }

  let state: State

  /// One for each such volume that the stack mounts.
  func warnings(for stack: String) -> [String] {
    let users = usersByVolume
    let written = Set(state.services.values.flatMap(\.specification.template.localVolumes))
    return written.sorted().filter { !state.storage.isMeantToDiffer($0) }.flatMap { source -> [String] in
      let users = users[source] ?? []
      // The remaining placeholders give each service a volume of its own.
      let groups = source.contains("{") ? users.map { [$0] } : [users]
      return groups.filter { $0.contains { $0.name.stack == stack } }.compactMap { warning(of: source, $0) }
    }
  }

  /// The users by volume, without the services that cannot start at all, which the forecast names anyway.
  private var usersByVolume: [String: [User]] {
    var users: [String: [User]] = [:]
    for (name, deployed) in state.services {
      let service = deployed.specification
      let sources = Set(service.template.mounts.filter { $0.isStorage(writing: false) }.map(\.storageName))
      guard !sources.isEmpty, !service.isMovable, state.services.updatedService(of: name) == nil,
        state.pins.volumeSplit(of: name) == nil
      else { continue }
      let fitting = state.nodes.values.filter {
        $0.description.runsContainers && state.services.fits(name, on: $0)
      }
      guard !fitting.isEmpty else { continue }
      let nodes = Set(state.pins.pinnedNode(of: name).map { [$0] } ?? fitting.map(\.name))
      let written = Set(service.template.localVolumes)
      for source in sources {
        users[source, default: []].append(
          User(
            name: name, service: service, writes: written.contains(source),
            followsVolumes: deployed.followsVolumes, nodes: nodes))
      }
    }
    return users
  }

  private func warning(of source: String, _ users: [User]) -> String? {
    let isPath = source.hasPrefix("/")
    // A global service that writes to a host path means each machine's own.
    guard users.contains(where: { $0.writes && !(isPath && $0.service.mode == .global) }),
      let nodes = separateNodes(of: users)
    else { return nil }
    let names = users.map(\.name.description).joined(separator: ", ")
    let otherwise =
      isPath
      ? "mount it read-only if nothing writes"
      : "give the volume `x-disposable: true` if it is a cache, and \(SharedVolumeSpecification.remedy) if it is not"
    return "the tasks of \(names) may see different files in \(source), because each of the nodes "
      + "\(nodes.sorted().joined(separator: ", ")) has its own copy. Constrain them to one node, label them "
      + "`\(Service.movableLabel)` if the storage is shared, or \(otherwise)"
  }

  /// The separate nodes, or nil if all tasks end up on one node. Services that follow their volumes stay
  /// together if one of them writes, and a node fits them all.
  private func separateNodes(of users: [User]) -> Set<String>? {
    var nodes = Set(users.flatMap(\.nodes))
    let followers = users.filter(\.followsVolumes)
    let others = users.filter { !$0.followsVolumes }
    let common = followers.reduce(nodes) { $0.intersection($1.nodes) }
    if followers.contains(where: \.writes), !common.isEmpty {
      guard !others.isEmpty else { return nil }
      nodes = common.union(others.flatMap(\.nodes))
    }
    return nodes.count > 1 ? nodes : nil
  }
}
