import Cluster
import Manager
import Timing

/// A machine's connection to the internet.
struct UplinkModel: Sendable {
  /// The timeout, as with the real probe's defaults.
  static let timeout = Duration.seconds(2)
  static let detectionTime = Duration.seconds(3)

  var isUp = true
  var changedAt = Instant.origin

  /// Whether the uplink has been up, or down, at some moment since then.
  func was(up: Bool, since: Instant) -> Bool { isUp == up || changedAt >= since }
}

// MARK: Outside probes

extension ClusterSimulation {
  mutating func setInternet(_ fault: InternetFault, on index: Int) {
    guard machines[index].uplink.isUp != (fault == .up) else { return }
    machines[index].uplink = UplinkModel(isUp: fault == .up, changedAt: now)
  }

  /// A success is known at once, a failure when the probe has timed out.
  mutating func probeOutside(on index: Int) {
    let uplink = machines[index].uplink
    guard probesOutside, machines[index].isOn, machines[index].process != nil,
      uplink.isUp || now - uplink.changedAt >= UplinkModel.timeout
    else { return }
    let result = OutsideReport(isReachable: uplink.isUp, detectionTime: UplinkModel.detectionTime)
    if machines[index].lastObservations.outside.change(to: result) { tell(.outside(result), on: index) }
  }

  var hasUnprobedOutage: Bool { !probesOutside && machines.indices.contains { !machines[$0].uplink.isUp } }

  var hasReachablePrimary: Bool {
    guard let databases = newestDatabases else { return false }
    return databases.allSatisfy { name, database in
      machines.contains { machine in
        machine.name == database.primary && machine.uplink.isUp
          && machine.databases[name].map { $0.isServing && !$0.isFenced } == true
      }
    }
  }

  /// Compares a move that the log attributes to an outside probe with the uplinks' true states.
  mutating func checkMoves(in state: State) {
    for (name, database) in state.databases {
      guard let move = database.transitions.last, move.epoch > checkedMoves[name] ?? 0,
        move.reason == .outsideUnreachable
      else { continue }
      checkedMoves[name] = move.epoch
      checkMove(move)
    }
  }

  private mutating func checkMove(_ move: DatabaseTransition) {
    let (from, to): (String, String)
    switch move.mode {
    case .switching(let old, let new), .promoting(let new, let old), .abandoning(let new, let old):
      from = old
      to = new
    default: return violate(.movesTowardVisitors, "the outside led to \(move.mode.summary)")
    }
    func wasRight(within lag: Duration) -> Bool {
      let since = Instant(nanoseconds: now.nanoseconds - lag.nanoseconds)
      return machines.contains { $0.name == from && $0.uplink.was(up: false, since: since) }
        && machines.contains { $0.name == to && $0.uplink.was(up: true, since: since) }
    }
    guard !wasRight(within: UplinkModel.detectionTime) else { return }
    violate(
      .movesTowardVisitors, "the primary moved from \(from) to \(to), which is no better for visitors",
      unless: [.delayedMessages: isDrawn && wasRight(within: .seconds(60))])
  }
}
