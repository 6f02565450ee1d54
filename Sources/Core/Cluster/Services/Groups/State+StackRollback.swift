// MARK: `tercet rollback --stack`

extension State {
  /// Whether the last deploy that changed a container of its stack has updated the service.
  public func isInLastDeploy(_ name: ServiceName) -> Bool { lastUpdates.contains { $0.service == name } }

  /// Rolls back each service that the last deploy has updated, or none. One that has returned already stays, unless all
  /// have: a second rollback undoes the first.
  mutating func rollBack(stack: String) -> Outcome {
    guard stacks.contains(stack) else { return .refused(reason: "there is no stack \(stack)") }
    let updates = lastUpdates.filter { $0.service.stack == stack && services.has($0.service) }
    guard !updates.isEmpty else {
      return .refused(
        reason:
          "no service of \(stack) is known to have been updated by its last deploy; roll a service back by "
          + "its name, or deploy the earlier file")
    }
    let pending = updates.filter { !hasReturned(to: $0) }
    guard pending.isEmpty else {
      if let reason = pending.compactMap(obstacle(toUndoing:)).first { return Self.nothingRolledBack(reason) }
      return rollBack(all: pending.map(\.service))
    }
    let isUnderWay = updates.contains { services[$0.service]?.isReturning ?? false }
    return isUnderWay ? .unchanged : rollBack(all: updates.map(\.service))
  }

  /// One rollback may remove the obstacle of another, such as a port or a migration, so the refused ones are tried again.
  private mutating func rollBack(all names: [ServiceName]) -> Outcome {
    var next = self
    var remaining = names
    while !remaining.isEmpty {
      var refusals: [(name: ServiceName, reason: String)] = []
      for name in remaining {
        if let reason = next.rollBack(name).refusalText { refusals.append((name, reason)) }
      }
      guard refusals.count < remaining.count else { return Self.nothingRolledBack(refusals[0].reason) }
      remaining = refusals.map(\.name)
    }
    self = next
    return .accepted
  }

  private func hasReturned(to former: ServiceRevision) -> Bool {
    guard let service = services[former.service] else { return false }
    return service.keeps(former.number) && !service.differs(from: former.number)
  }

  /// Why a service's rollback would not lead to its version from before the deploy; nil if it would.
  private func obstacle(toUndoing former: ServiceRevision) -> String? {
    guard let service = services[former.service] else { return nil }
    if service.isReturning { return "\(former.service) is still rolling back; wait until it has finished" }
    guard let target = service.rollbackTarget,
      service.template(of: target) != service.template(of: former.number)
    else { return nil }
    return "\(former.service) has changed again since the last deploy; deploy the earlier file"
  }

  private static func nothingRolledBack(_ reason: String) -> Outcome {
    .refused(reason: "no service was rolled back: \(reason)")
  }
}
