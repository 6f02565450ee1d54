/// Decides `UpdatePolicy.isStopFirstWritten` for a request.
///
/// Only `docker stack deploy` sends the order as the user wrote it. `docker service create` adds the default to any other
/// update option, and `docker service update` sends back what it has read. `Schema` fills in the default too, so this type
/// reads the request's own body.
struct WrittenOrder {
  private let order: String?
  private let hasFailureAction: Bool
  private let isFromStackFile: Bool

  init(body: JSON, isFromStackFile: Bool) {
    let policy = body.member(inAnyCase: "UpdateConfig")
    order = policy?.member(inAnyCase: "Order")?.text
    hasFailureAction = policy?.member(inAnyCase: "FailureAction") != nil
    self.isFromStackFile = isFromStackFile
  }

  /// The value for a new service.
  var isStopFirst: Bool { isFromStackFile && order == "stop-first" }

  /// The value for an updated service.
  ///
  /// - Parameters:
  ///   - shown: the `Spec` that the client has read.
  ///   - recorded: the value before the update.
  func isStopFirst(after shown: JSON, recorded: Bool) -> Bool {
    if isFromStackFile { return isStopFirst }
    let shownOrder = shown["UpdateConfig"]?["Order"]?.text
    if order == shownOrder { return recorded }
    guard order == "stop-first" else { return false }
    // Where no policy was shown, `insertDefaults` supplies a complete one, and `--update-order` only the order.
    return shownOrder != nil || recorded || !hasFailureAction
  }
}

extension JSON {
  /// As Go matches keys; nil if the value is empty.
  fileprivate func member(inAnyCase name: String) -> JSON? {
    members.sorted { $0.key < $1.key }.last { $0.key.lowercased() == name.lowercased() && !$0.value.isEmpty }?
      .value
  }
}
