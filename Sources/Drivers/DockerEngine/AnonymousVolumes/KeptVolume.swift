package import Cluster

/// An anonymous volume that a task has written to, and that no container has any more.
package struct KeptVolume: Hashable, Sendable {
  let volume: AnonymousVolume
  /// The directory on the host.
  package let directory: String
  /// When the volume's container was removed, in milliseconds since 1970.
  package let keptMilliseconds: Int64

  /// Docker's name for the volume.
  package var name: String { volume.name }
  package var service: ServiceName { volume.service }
  package var slot: Int { volume.slot }
  /// The path in the container.
  package var target: String { volume.target }

  /// Whether the volume is its slot's current data, with which the slot's next task on this node would
  /// continue. That holds between two tasks, and while the service is scaled down.
  package func isCurrent(in state: State, on node: String) -> Bool {
    guard let service = state.services[volume.service] else { return false }
    return service.passesOnVolumes && service.isCurrent(volume, on: node)
  }
}

extension DockerEngine {
  /// The node's kept volumes, the oldest first.
  package func keptVolumes() async throws -> [KeptVolume] {
    try await forgetDeletedVolumes()
    let storage = await volumeLedger.storage
    return await volumeLedger.volumes.compactMap { volume in
      guard volume.isWritten, let kept = volume.keptMilliseconds else { return nil }
      return KeptVolume(
        volume: volume, directory: storage[volume.name]?.directory ?? "", keptMilliseconds: kept)
    }.sorted { $0.keptMilliseconds < $1.keptMilliseconds }
  }

  /// - Throws: `DockerError.refused` with the status 404 if the volume is not a kept one, and 409 if a container uses it.
  package func deleteKeptVolume(named name: String) async throws {
    let what = "delete the anonymous volume \(name)"
    guard await volumeLedger.isKept(name) else {
      let isInUse = await volumeLedger.storage[name] != nil
      throw DockerError.refused(
        what: what, status: isInUse ? 409 : 404,
        reason: isInUse ? "a task uses it" : "this node does not keep it")
    }
    // Without `force`, the engine refuses a volume that any container has.
    let request = EngineRequest(.delete, "/volumes/\(percentEncoded(name))", what: what)
    try await client.send(request.timeout(Self.launchLimit)).accept(404)
    await volumeLedger.forget([name])
  }
}
