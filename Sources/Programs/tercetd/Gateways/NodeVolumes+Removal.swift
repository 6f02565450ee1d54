import APIDocuments
import Cluster
import DockerEngine
import Manager
import ServerSupport
import VolumeStore

// Whole volumes of the node's Docker engine: whether they may be deleted, and their deletion.

extension NodeVolumes {
  func engineVolumes(_ named: [NamedVolume]) async throws -> [EngineVolume] {
    guard !named.isEmpty else { return [] }
    let uses = VolumeUses(in: state)
    let containers = try await engine.mountingContainers()
    var all: [EngineVolume] = []
    for volume in named {
      var document = EngineVolume(source: volume.name, node: node)
      document.stack = uses.owner(of: volume.name, createdBy: volume.stack)
      (document.writers, document.readers) = uses.services(mounting: volume.name)
      document.device = volume.device
      document.obstacle = uses.obstacle(toDeleting: volume.name)
      do {
        // Most volumes are the cluster's own and in use, which their files cannot change.
        let copies = volume.isOwn && document.obstacle != nil ? [] : try await localCopies(of: volume)
        document.isForeign = try await !hasUsed(volume, copies: copies)
        if document.obstacle == nil {
          let users = self.containers(using: volume, among: containers)
          document.awaitsContainers = !users.isEmpty && users.allSatisfy(\.isOwn)
          document.obstacle = users.first.map { "the container \($0.name) uses it" }
        }
        if document.obstacle == nil {
          document.obstacle = try await obstacle(inFilesOf: volume, copies: copies)
        }
      } catch let error where !(error is DockerError) {
        document.obstacle = document.obstacle ?? "\(error)"
      }
      all.append(document)
    }
    return all
  }

  /// Deletes a volume with the copies beside it. One that is gone counts as deleted.
  ///
  /// A deploy may commit at any time. So the state is read again once no container can start on the data, and Docker
  /// refuses if a container has been created before that.
  func delete(_ order: VolumeDeletion, currentState: () async throws -> State) async throws {
    if let kept = try await anonymousVolumes().first(where: { $0.name == order.source }) {
      return try await delete(kept)
    }
    guard let volume = try await namedVolumes().first(where: { $0.name == order.source }) else {
      if recordedSources.contains(order.source), !order.source.hasPrefix("/") { return }
      throw GatewayError.refused(reason: "the cluster has no volume \(order.source.prefix(255)) on this node")
    }
    for document in try await engineVolumes([volume]) {
      if let obstacle = document.obstacle { throw GatewayError.refused(reason: obstacle) }
      if document.isForeign { throw GatewayError.refused(reason: "the cluster has not used it on this node") }
    }
    func check() async throws {
      guard let obstacle = VolumeUses(in: try await currentState()).obstacle(toDeleting: volume.name) else {
        return
      }
      throw GatewayError.refused(reason: obstacle)
    }
    func remove() async throws -> Bool { try await engine.removeNamedVolume(volume.name) }
    // Docker unmounts a device before it deletes the directory. After a rename it would miss that mount, and delete the
    // device's files.
    let isDeleted =
      volume.device != nil
      ? try await remove()
      : try await EngineDirectory(mountPoint: volume.mountPoint).discard(check: check, delete: remove)
    guard isDeleted else { throw GatewayError.refused(reason: "a container uses it") }
  }

  /// The volume's local copies; none for a volume whose files are not in a directory of the node.
  private func localCopies(of volume: NamedVolume) async throws -> [VolumeCopies.Copy] {
    volume.isDirectory ? try await store.copies(of: volume.name) : []
  }

  /// A volume that existed before its service has no label of the cluster. Another node may have an unrelated volume of
  /// the same name, as from an earlier Compose project.
  private func hasUsed(_ volume: NamedVolume, copies: [VolumeCopies.Copy]) async throws
    -> Bool
  {
    if volume.isOwn { return true }
    if volume.plugin == nil, try await EngineDirectory(mountPoint: volume.mountPoint).isPartlyDeleted() {
      return true
    }
    for copy in copies {
      if case .kept(_, let origin) = copy.role, origin != .unknown { return true }
    }
    if let proof = state.storage.proof(ofVolume: volume.name, on: node),
      let own = copies.first(where: { $0.role == .volume })
    {
      switch try await store.mark(of: own, for: proof) {
      case .epoch: return true
      // The cluster's data had a mark, so somebody has created this volume anew.
      case .unmarked where proof.isHome && proof.oldest > 0: return false
      default: break
      }
    }
    return state.nodes(thatUsed: volume.name).contains(node)
  }

  private func containers(using volume: NamedVolume, among all: [MountingContainer]) -> [MountingContainer] {
    all.filter {
      $0.mounts(volume: volume.name)
        || volume.plugin == nil && $0.mounts(partOf: EngineDirectory(mountPoint: volume.mountPoint).path)
    }
  }

  private func obstacle(inFilesOf volume: NamedVolume, copies: [VolumeCopies.Copy]) async throws -> String? {
    if let plugin = volume.plugin {
      return "its plugin \(plugin) may delete files elsewhere; use `docker volume rm` on the node"
    }
    let directory = EngineDirectory(mountPoint: volume.mountPoint)
    if let path = mountedPaths.first(where: { ($0 + "/").hasPrefix(directory.path + "/") }) {
      return "a service mounts \(path)"
    }
    if let obstacle = copies.compactMap(\.obstacle).first { return obstacle }
    return try await directory.obstacleToDeleting()
  }
}
