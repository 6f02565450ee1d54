package import APIDocuments
package import Cluster

extension ViewReader {
  var operations: [OperationStatus] { state.operations.map(OperationStatus.init) }

  /// `GET /v1/operations`.
  package func operationList(withResultOf id: ClusterOperation.ID?) -> OperationList {
    var list = OperationList(appliedIndex: state.appliedIndex, operations: operations)
    guard let id, let result = state.result(of: id) else { return list }
    func shown(_ reason: FailureText) -> String {
      // Earlier releases recorded a container's output in these reasons.
      let text = [.rollout, .jobRun].contains(id.kind) ? reason.withoutContainerOutput : reason
      return ServiceName(id.subject).map { disclose(text, ofStack: $0.stack) } ?? text.encoded
    }
    let message =
      switch result {
      case .succeeded: "has succeeded"
      case .failed(let reason): "has failed: \(shown(reason))"
      case .cancelled(let reason): "was cancelled: \(shown(reason))"
      case .unknown: "is not under way, and its result is not recorded; see `tercet log`"
      }
    list.ended = .init(
      id: "\(id)", succeeded: result == .unknown ? nil : result == .succeeded,
      message: "\(id.summary) \(message)")
    return list
  }
}
