import Cluster
import Manager
import Raft

/// Checks `Invariant.noActionBelowMinimumLevel`.
struct LevelRule: Sendable {
  /// The intents that were written anywhere before `raisedAt` was known, and all raises. Looked up, never iterated.
  private var intents: [Position: Intent] = [:]
  /// The entry that brought the log to the minimum level.
  private var raisedAt: Index?

  // MARK: The log

  mutating func wrote(_ proposal: Proposal, at position: Position) {
    let isRaise = if case .raise = proposal.intent { true } else { false }
    if isRaise || raisedAt == nil { intents[position] = proposal.intent }
  }

  /// A recovery may have lost the raise.
  mutating func forget(after index: Index) {
    if let raise = raisedAt, raise > index { raisedAt = nil }
  }

  /// The entry at a position was applied for the first time on any node.
  mutating func applied(_ position: Position) -> String? {
    guard raisedAt == nil, let intent = intents[position] else { return nil }
    switch intent {
    case .raise(let level): if level >= .minimum { raisedAt = position.index }
    case .settings(.initialize), .recovery: break
    default: return "`\(intent.summary)` is applied below feature level \(FeatureLevel.minimum.rawValue)"
    }
    return nil
  }

  // MARK: The nodes

  /// - Parameter state: that of the manager or worker after the step that had these effects.
  static func check(_ effects: [Manager.Effect], in state: State) -> String? {
    guard !state.isOperable, let action = effects.lazy.compactMap(action(of:)).first else { return nil }
    return "\(action) at feature level \(state.featureLevel.rawValue)"
  }

  private static func action(of effect: Manager.Effect) -> String? {
    switch effect {
    case .perform: "performs an action"
    case .configureDrivers: "configures its drivers"
    case .renewLease, .renewIngressLease: "renews a lease"
    case .send(let peer, _): peer.isWorker ? "feeds a worker" : nil
    case .write, .answer, .event, .halted, .assertionFailed, .managers, .changed: nil
    }
  }
}
