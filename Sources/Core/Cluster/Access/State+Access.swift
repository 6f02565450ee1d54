public import Raft

extension PlanningState {
  /// A removed worker or manager stays in `nodes` until it is forgotten, but is no peer on the cluster network.
  public func isRemovedNode(_ node: String) -> Bool {
    if nodes[node]?.isRemovedManager == true { return true }
    return !access.removedWorkers.isEmpty && nodes[node]?.description.isManager == false
      && access.worker(named: node) == nil
  }
}

extension State {
  mutating func change(_ change: AccessChange, time: Int64) -> Outcome {
    let before = access
    switch change {
    case .grant(let name, let grant, let key):
      if let reason = access.refusal(of: grant, for: name) { return .refused(reason: reason) }
      access.setGrant(grant, of: name, key: key)
    case .revoke(let name):
      if let reason = access.refusal(of: .admin, for: name) { return .refused(reason: reason) }
      let grant = access.operators[name]?.grant ?? .admin
      access.operators[name] = OperatorRecord(grant: grant, keys: [], wasRevoked: true)
      access.removeTokens(of: name)
    case .listKey(let key):
      return access.list(key, time: time)
    case .revokeKey(let name, let fingerprint):
      return access.revoke(key: fingerprint, of: name, at: featureLevel)
    case .addToken(let token):
      if let reason = refusal(ofTemporaryKeyFrom: token) { return .refused(reason: reason) }
      return access.add(token, time: time)
    case .removeToken(let id):
      access.tokens.removeAll { $1.id == id }
      if access == before { return .refused(reason: "there is no token \(id)") }
    case .redeem(let redemption):
      return redeem(redemption, time: time)
    case .removeWorker(let name):
      guard let worker = access.worker(named: name) else {
        return .refused(reason: "there is no worker \(name)")
      }
      access.workers[worker.node] = nil
      access.removedWorkers = (access.removedWorkers + [worker.node]).sorted()
    case .moveWorker(let id, let address):
      return move(worker: id, to: address)
    case .storeAuthority(let key):
      access.authorityKey = key
    case .certificateLifetime(let seconds):
      guard Access.possibleCertificateSeconds.contains(seconds) else {
        return .refused(reason: "a certificate lasts from one minute to ten years")
      }
      access.certificateSeconds = seconds
    }
    return access == before ? .unchanged : .accepted
  }

  private mutating func redeem(_ redemption: Redemption, time: Int64) -> Outcome {
    if let reason = access.refusal(ofToken: redemption.tokenHash, request: redemption.request, time: time) {
      return .refused(reason: reason)
    }
    guard let token = access.tokens[redemption.tokenHash], token.usedBy == nil else { return .unchanged }
    switch (token.purpose, redemption.node) {
    case (.operator(let name, let grant), nil):
      if let reason = access.refusal(of: grant, for: name) ?? refusal(ofTemporaryKeyFrom: token) {
        return .refused(reason: reason)
      }
      access.tokens.update(token.hash) { $0.usedBy = redemption.request }
      access.setGrant(grant, of: name, key: redemption.key)
    case (.worker, let node?):
      if let reason = refusal(ofJoining: node, asWorker: true, replacing: nil) {
        return .refused(reason: reason)
      }
      access.workers[node.node] = node
    case (.manager(let old), let node?):
      if let reason = refusal(ofJoining: node, asWorker: false, replacing: old) {
        return .refused(reason: reason)
      }
      let outcome = managers.begin(ManagerChange(adding: node, removing: old), beside: access, in: log)
      if outcome.isRefused { return outcome }
    default:
      return .refused(reason: "the token is for \(token.purpose.summary)")
    }
    access.tokens.update(token.hash) {
      $0.usedBy = redemption.request
      $0.admitted = redemption.node?.node
    }
    return .accepted
  }

  private func refusal(ofTemporaryKeyFrom token: JoinToken) -> String? {
    guard featureLevel >= .endsRolesWithKeys, token.keyExpiresMilliseconds != nil,
      case .operator(let name, let grant) = token.purpose
    else { return nil }
    let record = access.operators[name]
    let keys = access.acceptedKeys(of: name)
    guard record.map({ !$0.isRevoked }) ?? !keys.isEmpty else { return nil }
    return grant.refusal(ofTemporaryKeyFor: name, withRole: record?.grant ?? .admin, hasKeys: !keys.isEmpty)
  }

  /// Certificates name a node by its name and its address, so both have to be its own.
  ///
  /// - Parameter old: a manager whose name and address may be taken over, as may those of a removed one.
  public func refusal(ofJoining node: ManagerMember, asWorker: Bool, replacing old: NodeID?) -> String? {
    if let diagnostic = node.diagnostic { return diagnostic }
    guard node.node.isWorker == asWorker, !access.workers.has(node.node),
      !access.removedWorkers.contains(node.node)
    else { return "the identity \(node.id) cannot be used; run the command again" }
    let members = access.workers.values + managers.joined.values.map(\.member).filter { $0.node != old }
    let takesName = old != nil || !asWorker && nodes[node.name]?.isRemovedManager == true
    let registered = nodes.values.map(\.description).filter {
      !takesName || !$0.isManager || $0.name != node.name
    }
    for (name, address) in members.map({ ($0.name, $0.address) }) + registered.map({ ($0.name, $0.address) })
    {
      if name.lowercased() == node.name.lowercased() {
        return "there is a node \(name) already; choose another --name, or remove and forget that node"
      }
      if address == node.address {
        return "node \(name) has the address \(address); remove and forget it first"
      }
    }
    return nil
  }
}

extension Access {
  /// A used or expired token is remembered this long after its end, so that its holder is told why it fails.
  private static let tokenMemoryMilliseconds: Int64 = 86_400_000

  func refusal(of grant: Grant, for name: String) -> String? {
    guard isValidName(name) else { return "an operator's name has letters, digits, -, _ or ." }
    guard operators.has(name) || operators.count < Self.maximumOperators else {
      return "the cluster lists at most \(Self.maximumOperators) operators"
    }
    return grant.error
  }

  mutating func setGrant(_ grant: Grant, of name: String, key: String?) {
    var record = operators[name] ?? OperatorRecord(grant: grant)
    // An unused token would bring the old rights back.
    if record.grant != grant || !operators.has(name) && grant != .admin { removeTokens(of: name) }
    record.grant = grant
    if let key, !record.keys.contains(key) { record.keys.append(key) }
    operators[name] = record
  }

  /// Removes the unused tokens that are for this operator, or were created by this operator.
  mutating func removeTokens(of name: String) {
    tokens.removeAll { _, token in
      guard token.usedBy == nil else { return false }
      if case .operator(name, _) = token.purpose { return true }
      return token.creator == name
    }
  }

  mutating func add(_ token: JoinToken, time: Int64) -> Outcome {
    guard authorityKey != nil else {
      return .refused(reason: "the managers cannot issue certificates; run `tercet authority import` first")
    }
    if case .operator(let name, let grant) = token.purpose, let reason = refusal(of: grant, for: name) {
      return .refused(reason: reason)
    }
    guard !tokens.has(token.hash) else { return .refused(reason: "this token exists already") }
    var tokens = self.tokens
    tokens.removeAll { $1.expiresMilliseconds < time - Self.tokenMemoryMilliseconds }
    if tokens.count >= Self.maximumTokens {
      tokens.removeAll { $1.usedBy != nil || $1.expiresMilliseconds <= time }
    }
    guard tokens.count < Self.maximumTokens else {
      return .refused(reason: "there are \(tokens.count) unused tokens; see `tercet token ls`")
    }
    tokens[token.hash] = token
    self.tokens = tokens
    return .accepted
  }

  /// Why a token cannot be used for a request; nil if it can.
  ///
  /// - Parameter time: milliseconds since 1970.
  public func refusal(ofToken hash: String, request: String, time: Int64) -> String? {
    guard let token = tokens[hash] else { return "the token is not known, or was removed" }
    if let user = token.usedBy, user != request { return "the token was used already" }
    return time < token.expiresMilliseconds ? nil : "the token has expired"
  }
}
