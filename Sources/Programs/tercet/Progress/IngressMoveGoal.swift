import APIDocuments
import Cluster

/// An ingress that its new holder has, and whose former holder has finished its connections.
struct IngressMoveGoal: Goal {
  let index: UInt64
  let stack: String
  let target: String

  func progress(in report: ProgressReport) -> Progress {
    guard let ingress = report.ingress(of: stack) else {
      return .failed("the ingress of \(stack) was removed meanwhile")
    }
    // A request waits for the handover before it, unless it leads back.
    if ingress.requestedHolder == target {
      return ingress.handoverFrom == target ? .moving : ingress.failure(after: index) ?? .moving
    }
    guard ingress.holder == target else {
      let obstacle = ingress.nodes.first { $0.name == target }?.obstacle.map { "\(target) \($0)" }
      return .failed(
        "the ingress is \(ingress.summary); " + (obstacle ?? ingress.rateLimit ?? "see `tercet log`"))
    }
    if let failure = ingress.failure(after: index) { return failure }
    if ingress.conflicts != nil { return .halted(ingress.obstacles) }
    return ingress.held && ingress.handoverFrom == nil ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.ingress(of: stack).map { [$0.progressItem] } ?? []
  }
}

extension ProgressReport {
  func ingress(of stack: String) -> IngressStatus? { ingresses?.first { $0.stack == stack } }
}

extension IngressStatus {
  /// Set if the handover cannot end, because a job does not succeed. An attempt from before the command does not
  /// count: its cause may have been corrected.
  func failure(after index: UInt64) -> Progress? {
    guard let former = handoverFrom, let handoverFailure, handoverFailureIndex ?? .max > index else {
      return nil
    }
    return .failed(
      "visitors of \(stack) may still reach \(former), which keeps serving them: \(handoverFailure)"
        .escapingControls)
  }

  var progressItem: ProgressDisplay.Item { ProgressDisplay.Item(name: "ingress \(stack)", text: summary) }
}
