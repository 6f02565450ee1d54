import APIDocuments
import Cluster
import DockerEngine
import Manager
import ManagerRuntime
import PostgresServer
import VolumeStore

/// The directories of the node's removed and replaced databases, as the operator API sees them.
struct NodeRemovedData {
  private let server: PostgresServer
  private let engine: DockerEngine?
  private let node: String
  private let state: State

  init(_ drivers: Drivers, node: String, state: State) throws(GatewayError) {
    guard let server = drivers.databases else {
      throw .unavailable(reason: "this node does not manage databases")
    }
    self.server = server
    engine = drivers.containers
    self.node = node
    self.state = state
  }

  func list(measuringFor seconds: Int) async throws -> RemovedDataList {
    // First, so that a directory that is renamed meanwhile is not missed.
    let waiting = try await unretired()
    let removed = try await removed().map(\.document)
    var all = removed + waiting
    let sizes = await VolumeCopies.sizes(of: all.map(\.path), within: .seconds(seconds))
    for place in all.indices { all[place].bytes = sizes[all[place].path] }
    return RemovedDataList(directories: all)
  }

  func delete(_ order: RemovedDataDeletion) async throws {
    guard let found = try await removed().first(where: { $0.document.path == order.path }) else {
      throw GatewayError.refused(reason: "it is not a directory of a removed database")
    }
    if let obstacle = found.document.obstacle { throw GatewayError.refused(reason: obstacle) }
    try await server.delete(found.directory)
  }

  private func removed() async throws -> [(directory: RemovedDirectory, document: RemovedData)] {
    let all = try await server.removedDirectories()
    guard !all.isEmpty else { return [] }
    let user = await containerUse()
    return all.map { found in
      let path = found.directory.path
      var data = RemovedData(database: found.directory.database, node: node, path: path)
      data.setAsideMilliseconds = found.directory.setAsideMilliseconds
      if found.directory.isPartlyDeleted { data.reason = .partlyDeleted }
      data.epoch = found.epoch
      data.isCopy = found.isCopy
      data.doubt = found.doubt
      data.obstacle = found.obstacle ?? user(path)
      return (found.directory, data)
    }
  }

  /// Tells for a directory which container or service mounts it, as to read the old data.
  private func containerUse() async -> (String) -> String? {
    let paths = state.mountedHostPaths
    let containers: [MountingContainer]
    do { containers = try await engine?.mountingContainers() ?? [] } catch {
      return { _ in "Docker does not tell whether a container uses it: \(error)" }
    }
    return { directory in
      containers.first { $0.mounts(partOf: directory) }.map { "the container \($0.name) uses it" }
        ?? paths.first { ($0 + "/").hasPrefix(directory + "/") }.map { "a service mounts \($0)" }
    }
  }

  private func unretired() async throws -> [RemovedData] {
    let removed = Dictionary(uniqueKeysWithValues: state.removedDatabases.map { ($0.0, $0.1) })
    return try await server.unretiredDirectories(of: removed).sorted { $0.key < $1.key }.map { name, path in
      var data = RemovedData(database: name, node: node, path: path)
      data.obstacle = "the node has yet to set it aside"
      return data
    }
  }
}
