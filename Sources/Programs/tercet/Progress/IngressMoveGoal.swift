import APIDocuments

/// An ingress that its new holder has, and whose former holder has finished its connections.
struct IngressMoveGoal: Goal {
  let index: UInt64
  let stack: String
  let target: String

  func progress(in report: ProgressReport) -> Progress {
    guard let ingress = report.ingress(of: stack) else {
      return .failed("the ingress of \(stack) was removed meanwhile")
    }
    if ingress.requestedHolder == target { return .moving }
    guard ingress.holder == target else {
      let obstacle = ingress.nodes.first { $0.name == target }?.obstacle
      return .failed(
        "the ingress is \(ingress.summary); " + (obstacle.map { "\(target) \($0)" } ?? "see `tercet log`"))
    }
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
  var progressItem: ProgressDisplay.Item { ProgressDisplay.Item(name: "ingress \(stack)", text: summary) }
}
