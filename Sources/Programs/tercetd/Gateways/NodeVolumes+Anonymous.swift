import APIDocuments
import Cluster
import DockerEngine
import Manager
import ServerSupport

// The written anonymous volumes that the node keeps without a container.

extension NodeVolumes {
  func anonymousVolumes() async throws -> [KeptAnonymousVolume] {
    let kept = try await engine.keptVolumes()
    guard !kept.isEmpty else { return [] }
    let containers = try await engine.mountingContainers()
    let uses = VolumeUses(in: state)
    return kept.map { volume in
      var document = KeptAnonymousVolume(
        name: volume.name, service: volume.service.description, slot: volume.slot, target: volume.target,
        node: node,
        path: volume.directory, keptMilliseconds: volume.keptMilliseconds)
      let user = containers.first {
        $0.mounts(volume: volume.name) || !volume.directory.isEmpty && $0.mounts(partOf: volume.directory)
      }
      document.obstacle =
        user.map { "the container \($0.name) uses it" }
        ?? (isAwaited(volume)
          ? "the next task of \(volume.service) in slot \(volume.slot) continues with it" : nil)
        // An operator may have given a service the kept data by its name, or by its path.
        ?? uses.obstacle(toDeleting: volume.name) ?? uses.obstacle(toDeleting: volume.directory)
      return document
    }
  }

  func delete(_ volume: KeptAnonymousVolume) async throws {
    if let obstacle = volume.obstacle { throw GatewayError.refused(reason: obstacle) }
    try await engine.deleteKeptVolume(named: volume.name)
  }

  /// A slot that a scale-down has ended awaits no task. A service that is scaled to zero is only paused.
  private func isAwaited(_ volume: KeptVolume) -> Bool {
    guard volume.isCurrent(in: state, on: node) else { return false }
    guard case .replicated(let replicas)? = state.services[volume.service]?.specification.mode else {
      return true
    }
    // A scale-down leaves gaps, so the slot's number does not tell.
    let slots = Set(state.tasks(of: volume.service).map(\.slot))
    return replicas == 0 || slots.contains(volume.slot) || slots.count < replicas
  }
}
