import Cluster
import Raft

/// `Invariant.manualScalesStay`: a model of the number of replicas of the example's web service.
struct ReplicaRule: Sendable {
  private struct Replicas {
    var count: Int
    var isManual: Bool
  }

  /// The entries that may change the number, and were written anywhere. Looked up, never iterated.
  private var proposals: [Position: Proposal] = [:]
  private var model = Replicas(count: 1, isManual: false)
  /// Whether the model is exact. False after an entry that the model cannot follow, until it has begun again
  /// from a state.
  private var isExact = false
  /// The numbers that each deploy without `replicas` has given. A request has several if a recovery has lost its entry.
  private(set) var results: [RequestID: [Int]] = [:]

  mutating func wrote(_ proposal: Proposal, at position: Position) {
    switch proposal.intent {
    case .scale(ExampleStack.web, _), .remove(ExampleStack.web.stack), .edit, .raise: break
    case .deploy(let stack) where stack.name == ExampleStack.web.stack: break
    default: return
    }
    proposals[position] = proposal
  }

  /// A recovery may have lost the last entries.
  mutating func forget() { isExact = false }

  /// The entry at a position was applied for the first time on any node. The state may include later entries.
  mutating func applied(_ position: Position, _ state: State) {
    guard let proposal = proposals[position] else { return }
    guard let request = proposal.request, let answer = state.requests[request] else { return forget() }
    guard answer.index == position.index, !answer.outcome.isRefused else { return }
    switch proposal.intent {
    case .scale(_, let count):
      if count != model.count { model = Replicas(count: count, isManual: true) }
    case .deploy(let stack):
      guard let web = stack.services.first(where: { $0.name == ExampleStack.web.service }),
        case .replicated(let count) = web.mode
      else { return forget() }
      guard web.replicaOrigin == .unstated else {
        model = Replicas(count: count, isManual: web.replicaOrigin != nil)
        return
      }
      if !model.isManual || model.count == 0 { model = Replicas(count: 1, isManual: false) }
      results[request, default: []].append(model.count)
    default: forget()
    }
  }

  /// - Parameter state: after all entries that `applied` has seen.
  mutating func check(_ state: State) -> String? {
    guard let web = state.services[ExampleStack.web]?.specification, case .replicated(let count) = web.mode
    else {
      forget()
      return nil
    }
    guard isExact else {
      model = Replicas(count: count, isManual: web.replicaOrigin != nil)
      isExact = state.featureLevel >= .keepsManualScales
      return nil
    }
    return count == model.count ? nil : "\(ExampleStack.web) has \(count) replicas instead of \(model.count)"
  }
}
