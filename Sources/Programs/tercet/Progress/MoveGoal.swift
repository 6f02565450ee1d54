import APIDocuments

/// A move that has ended, and whose services are ready on their new node.
struct MoveGoal: Goal {
  /// The request's log index, which is also the move's identity.
  let index: UInt64
  let service: String
  /// The service was on that node already.
  let isUnchanged: Bool

  func progress(in report: ProgressReport) -> Progress {
    guard !isUnchanged else { return .done }
    guard let move = move(in: report) else {
      return .stuck("\(service) was removed or moved again meanwhile; see `tercet log`")
    }
    switch move.succeeded {
    case nil: return .moving
    case false? where move.installed == true: return .stuck(move.message)
    case false?: return .failed("\(service) stays on node \(move.from): \(move.message)")
    case true?: return ServicesGoal(index: index, names: move.services).progress(in: report)
    }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    guard let move = move(in: report), move.succeeded != false else { return [] }
    let head = ProgressDisplay.Item(name: "\(move.from) to \(move.to)", text: move.message)
    return [head]
      + (move.succeeded == nil && move.installed == nil
        ? [] : ServicesGoal(index: index, names: move.services).items(in: report))
  }

  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    moved(in: report)?.startingServices(in: report) ?? []
  }
  func warnings(in report: ProgressReport) -> [String] { moved(in: report)?.warnings(in: report) ?? [] }
  func remaining(in report: ProgressReport) -> [String] { moved(in: report)?.remaining(in: report) ?? [] }

  /// The goal for the services, or nil until the move has succeeded.
  private func moved(in report: ProgressReport) -> ServicesGoal? {
    guard let move = move(in: report), move.succeeded ?? false else { return nil }
    return ServicesGoal(index: index, names: move.services)
  }

  private func move(in report: ProgressReport) -> MoveStatus? { report.moves?.first { $0.id == index } }
}
