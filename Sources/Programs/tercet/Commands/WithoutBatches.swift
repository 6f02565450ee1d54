import APIClient
import APIDocuments

// A batch is a series of moves or restores that the leader carries out. Until all managers support batches, the
// command submits each step itself.

extension Drain {
  func moveOneByOne(_ client: OperatorClient) async throws {
    while true {
      let status = try await client.status(isCurrent: true)
      _ = try status.supportedVolumes()
      guard let service = status.services.first(where: { $0.pin?.node == node })?.name else { return }
      var index = status.moves?.first { $0.services.contains(service) }?.id
      if index == nil { index = try await client.submit(.move(MoveOrder(service: service))).index }
      Interrupt.announce("\(node) is not drained, and the move of \(service) continues; repeat the command")
      _ = try await Waiting(
        client: client, options: waiting, isSilent: cluster.json, followUp: "tercet status"
      )
      .wait(for: MoveGoal(index: index ?? 0, service: service, isUnchanged: false))
    }
  }
}

extension Restoration {
  /// Returns why some were not restored, or nil.
  func restoreOneByOne(_ volumes: [String], after first: BackupOrder) async throws -> String? {
    var failures: [String] = []
    for name in volumes {
      guard let volume = try await BackupCommand.status(of: name, client).volume, volume.awaitsRestore else {
        continue
      }
      var order = first
      order.database = name
      order.label = nil
      order.history = nil
      do {
        try await restore(order, database: volume.database)
      } catch let failure as CommandFailure where failure.code == .error {
        failures.append(failure.message ?? "volume \(name) was not restored")
      }
    }
    return failures.isEmpty ? nil : failures.joined(separator: "; ")
  }
}
