internal import Cluster
internal import Foundation
internal import Manager
internal import NIOHTTP1

// A user of the machine who has an operator's name has that operator's role.

extension SwarmView {
  /// The client's grant, or nil for a client that may only read.
  var grant: Grant? {
    guard case .success = author else { return nil }
    guard let user else { return .admin }
    return state.access.operators[user]?.grant
  }

  /// A client that may write also sees the values that others get masks for.
  ///
  /// - Parameter stack: nil for an object outside any stack.
  func mayWrite(to stack: String?) -> Bool {
    grant.map { stack.map($0.covers) ?? ($0.role == .admin) } ?? false
  }

  func author(forUser name: String) -> Result<String, APIError> {
    guard state.access.operators.has(name) else { return .failure(.readOnly) }
    if let end = endOfRole(of: name) { return .failure(APIError(.forbidden, "operator \(name) is \(end)")) }
    return .success("operator/\(name)")
  }

  /// Why an operator's role has ended; nil while it lasts.
  private func endOfRole(of name: String) -> String? {
    guard let record = state.access.operators[name] else { return nil }
    if record.isRevoked { return "revoked" }
    let now = Int64(Date().timeIntervalSince1970 * 1_000)
    return state.access.hasOnlyExpiredKeys(name, at: now) ? "left with only expired keys" : nil
  }

  func require(stack: String) throws(APIError) {
    _ = try author.get()
    guard let user, let grant, !grant.covers(stack: stack) else { return }
    throw APIError(.forbidden, "\(user) is \(grant.summary), and may not use stack \(stack)")
  }

  /// The log checks the edit again.
  func authorize(_ write: Write) throws(APIError) {
    guard let user, let grant, let edit = write.edit,
      case .forbidden(let reason) = Policy(forOperator: user, grant, in: state).verdict(on: .edit(edit))
    else { return }
    throw APIError(.forbidden, reason)
  }

  func engineAnswer(to route: Route) throws(APIError) -> Answer {
    guard let engineRefusal else { return .engine(adding: nil) }
    // `docker stack rm` also removes the networks that have just ended with their last service.
    guard case .remove(.networks, let id) = route, Self.isID(id), view.isCurrent else { throw engineRefusal }
    return .document([:])
  }

  /// Why the client may not use the node's engine, which amounts to root; nil if it may.
  var engineRefusal: APIError? {
    guard let user else { return nil }
    guard !user.isEmpty else {
      return APIError(
        .serviceUnavailable, "cannot look up this client's user; check `getent passwd` on the node")
    }
    // An outdated state may lack the user's role.
    guard view.isCurrent else { return .catchingUp(view.node) }
    guard let record = state.access.operators[user] else { return nil }
    let end = endOfRole(of: user)
    if end == nil, record.grant.mayUseHostPrivileges { return nil }
    return APIError(
      .forbidden,
      "\(user) is \(end ?? record.grant.summary): the node's own containers, images, "
        + "volumes and networks need a privileged deployer")
  }
}

extension APIRequest {
  /// Whether the request asks the engine only for its version or for a registry's answer, as a deployment
  /// does.
  var isEngineLookup: Bool {
    isRead ? path == ["version"] || path.first == "distribution" && !path.contains("..") : path == ["auth"]
  }
}
