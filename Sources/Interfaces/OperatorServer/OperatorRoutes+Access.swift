import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import HTTPTypes
import Hummingbird
import Logging
import Manager
import NIOCore
import Raft
import ServerSupport

// Tokens, and the certificates that managers issue.

extension OperatorRoutes {
  func addAccessRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/access", for: .admin, needsQuorum: true, getAccess)
    route(router, .post, "/v1/tokens", for: .admin, needsQuorum: true, createToken)
    route(router, .get, "/v1/authority", for: .anyone, getAuthority)
    route(router, .post, "/v1/join", for: .anyone, join)
    route(router, .post, "/v1/certificate", for: .node, needsQuorum: true, renewCertificate)
    route(router, .post, "/v1/authority/renew", for: .admin, needsQuorum: true, renewForNode)
    route(router, .get, "/v1/membership", for: .node, getMembership)
  }

  @Sendable private func getAccess(_ request: Request, _ context: OperatorContext) async throws -> Response {
    try await gateway.barrier()
    return .json(
      AccessList(await gateway.view().state.access, caller: try context.requireCaller().identity.name))
  }

  // MARK: Tokens

  @Sendable private func createToken(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let caller = try context.requireCaller()
    let order = try await body(TokenRequest.self, of: request)
    guard TokenRequest.possibleSeconds.contains(order.seconds) else {
      throw GatewayError.refused(reason: "a token lasts from one second to 30 days")
    }
    if let seconds = order.keySeconds,
      order.kind != .operator || !TokenRequest.possibleKeySeconds.contains(seconds)
    {
      throw GatewayError.refused(
        reason: "only an operator's key takes an end, from one second to 3650 days ahead")
    }
    try await gateway.barrier()
    let reader = await reader()
    let authority = try authority(key: reader.state.access.authorityKey)
    let secret = randomSecret()
    var token = JoinToken(
      hash: fingerprint(of: secret), purpose: try await purpose(of: order, by: caller, reader),
      expiresMilliseconds: Self.nowMilliseconds + Int64(order.seconds) * 1_000, creator: caller.identity.name)
    token.keyExpiresMilliseconds = order.keySeconds.map { Self.nowMilliseconds + Int64($0) * 1_000 }
    token.expiresMilliseconds = min(token.expiresMilliseconds, token.keyExpiresMilliseconds ?? .max)
    try await submit(.addToken(token), origin: caller.origin)
    let text = TokenText(
      kind: order.kind, managers: reader.managerEndpoints(configured: configuration.managers),
      pin: fingerprint(of: try authority.certificatePEM), secret: secret)
    var reply = TokenReply(token: text.text, id: token.id, expiresMilliseconds: token.expiresMilliseconds)
    reply.keyExpiresMilliseconds = token.keyExpiresMilliseconds
    return .json(reply)
  }

  private func purpose(of order: TokenRequest, by caller: Caller, _ reader: ViewReader) async throws
    -> JoinToken.Purpose
  {
    switch (order.kind, order.name, order.grant) {
    case (.worker, nil, nil): return .worker
    case (.manager, nil, nil): return .manager(replacing: nil)
    case (.manager, let name?, nil):
      let found = reader.view.managers.filter { $0.name == name }
      guard found.count == 1 else {
        throw GatewayError.refused(
          reason: "\(found.count) managers are called \(name.prefix(63)); see `tercet manager ls`")
      }
      return .manager(replacing: found[0].id)
    case (.operator, let name?, let grant?):
      try caller.authorize(.access(.grant(operator: name, grant, key: nil)), in: reader.state)
      try refusing { try PeerIdentity.operator(cluster: configuration.cluster, name: name).checkName() }
      return .operator(name: name, grant)
    default:
      throw GatewayError.refused(
        reason: "an operator's token needs a name and a grant, and a node's has no grant")
    }
  }

  // MARK: Joining

  @Sendable private func getAuthority(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    guard let key = await gateway.view().state.access.authorityKey else {
      throw GatewayError.unavailable(reason: "it cannot issue certificates")
    }
    return .json(AuthorityDocument(certificate: try authority(key: key).certificatePEM))
  }

  @Sendable private func join(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let order = try await body(JoinRequest.self, of: request, atMost: 16 << 10)
    try await gateway.barrier()
    try await registerInvitation(withSecret: order.secret)
    let before = await reader()
    let hash = fingerprint(of: order.secret)
    let node = order.node
    let parts = [order.key, node?.name, node?.zone, node?.address, node?.postgresKey]
    let whole = fingerprint(of: JSON.text(parts))
    // The token is checked here too, so that nobody without a valid token writes to the log.
    let refusal = before.state.access.refusal(ofToken: hash, request: whole, time: Self.nowMilliseconds)
    guard refusal == nil, let token = before.state.access.tokens[hash] else {
      throw APIFailure.forbidden("\(refusal ?? "") (\(hash.prefix(8))); ask an admin for a new one")
    }
    let authority = try authority(key: before.state.access.authorityKey)
    let key = try refusing { try fingerprint(ofPublicKey: order.key) }
    let member = try node.map { try self.member($0, key: key, token, before) }
    // First, so that a request that cannot be certified does not use the token up.
    var reply = try certificates(for: order, member, token, from: authority, before.state)
    if let name = order.renews, name != reply.name {
      throw GatewayError.refused(reason: "the token is for \(reply.name), not for \(name.prefix(63))")
    }
    let origin = "join/\(context.channel.remoteAddress?.ipAddress ?? "unknown")"
    try await submit(
      .redeem(Redemption(tokenHash: hash, request: whole, key: key, node: member)), origin: origin)
    let after = await reader()
    // A repeated request may have been applied through another manager, with another number.
    if let member,
      after.state.access.workers[member.node] ?? after.state.managers.joined[member.node]?.member != member
    {
      throw GatewayError.unavailable(reason: "the cluster has changed meanwhile")
    }
    if member == nil {
      await configuration.keys?.note(
        try CertificateDetails(pem: reply.certificate), of: reply.name, in: after.view)
    }
    reply.managers = after.managerMembers(configured: configuration.managers).filter {
      token.purpose != .manager(replacing: $0.node)
    }
    context.logger.notice(
      "a token was used", metadata: ["token": "\(token.id)", "name": "\(reply.name)", "origin": "\(origin)"])
    return .json(reply)
  }

  private func member(_ node: JoinRequest.Node, key: String, _ token: JoinToken, _ reader: ViewReader) throws
    -> ManagerMember
  {
    guard (try? SocketAddress(ipAddress: node.address, port: 0))?.ipAddress == node.address else {
      throw GatewayError.refused(reason: "the address must be an IP address in its shortest form")
    }
    var member = ManagerMember(id: 0, name: node.name, zone: node.zone, address: node.address)
    switch token.purpose {
    case .operator: throw GatewayError.refused(reason: "the token is for an operator")
    case .worker: member.id = NodeID.firstWorker + (UInt64(key.prefix(12), radix: 16) ?? 0)
    case .manager where token.usedBy != nil:
      member.id = token.admitted?.rawValue ?? 0
    case .manager(let replaced):
      if let old = reader.view.managers.first(where: { $0.id == replaced }),
        (old.name, old.zone) != (node.name, node.zone)
      {
        throw GatewayError.refused(
          reason: "the token replaces a manager; join with --name \(old.name) --zone \(old.zone)")
      }
      guard reader.state.managers.change == nil else {
        throw GatewayError.unavailable(
          reason: "another manager is joining or leaving; see `tercet manager ls`")
      }
      member.id = reader.status.nextManagerID ?? 0
    }
    let isMember =
      reader.state.access.workers.has(member.node) || reader.state.managers.joined.has(member.node)
    guard token.usedBy == nil || isMember else {
      throw APIFailure.forbidden("the token was used already (\(token.id))")
    }
    return member
  }

  private func certificates(
    for order: JoinRequest, _ member: ManagerMember?, _ token: JoinToken, from authority: Authority,
    _ state: State
  ) throws -> JoinReply {
    let identity: PeerIdentity
    switch (token.purpose, member) {
    case (.operator(let name, _), nil): identity = .operator(cluster: state.cluster, name: name)
    case (.worker, let node?): identity = .worker(cluster: state.cluster, id: node.id, name: node.name)
    case (.manager, let node?): identity = .manager(cluster: state.cluster, id: node.id, name: node.name)
    default: throw GatewayError.refused(reason: "the token is for \(token.purpose.summary)")
    }
    return try refusing {
      let limited = token.keyExpiresMilliseconds.map {
        Validity.seconds(Int($0 - Self.nowMilliseconds) / 1_000)
      }
      let validity = member == nil ? limited ?? .untilRevoked : .seconds(state.access.certificateSeconds)
      var reply = JoinReply(
        cluster: state.cluster, name: identity.name, id: member?.id,
        certificate: try authority.certify(
          identity, publicKeyPEM: order.key, address: member?.address, validity: validity),
        managers: [])
      if case .manager = identity, let member, let key = order.node?.postgresKey {
        reply.postgresCertificate = try authority.certifyPostgres(
          node: member.name, publicKeyPEM: key, address: member.address)
      }
      return reply
    }
  }

  @Sendable private func getMembership(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let identity = try context.requireCaller().identity
    let view = await gateway.view()
    var isMember = view.state.nodes[identity.name]?.health == .ready
    if case .manager(_, let id, _) = identity {
      isMember = isMember && view.managers.contains { $0.id == NodeID(id) && ($0.isVoter || $0.isSpare) }
    }
    var membership = NodeMembership(isMember: isMember)
    membership.address = view.state.nodes[identity.name]?.description.address
    membership.appliedIndex = view.state.appliedIndex
    membership.reportedIndex =
      view.reports.first { $0.report.description.name == identity.name }?.report.appliedIndex
    membership.brokenTunnels = ViewReader(view).brokenTunnels(of: identity.name)
    return .json(membership)
  }

  // MARK: Renewal

  @Sendable private func renewCertificate(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let caller = try context.requireCaller()
    let access = await gateway.view().state.access
    guard case .worker(_, let id, _) = caller.identity, let worker = access.workers[NodeID(id)] else {
      throw APIFailure.forbidden("the cluster does not know this worker; join it again")
    }
    let authority = try authority(key: access.authorityKey)
    let address = try await body(RenewalRequest.self, of: request, atMost: 16 << 10).address ?? worker.address
    if address != worker.address {
      // Otherwise a worker could have any host's address certified.
      let source = context.channel.remoteAddress?.ipAddress ?? "unknown"
      guard source == address || source == "::ffff:" + address else {
        throw GatewayError.refused(
          reason:
            "the request came from \(source), and a worker moves only to the address that it connects from; "
            + "remove the old address, or make the new one the source of its route to the managers")
      }
      try await submit(.moveWorker(worker.node, address: address), origin: caller.origin)
    }
    let renewed = try refusing {
      try authority.renew(
        caller.certificate.pem, validity: .seconds(access.certificateSeconds), address: address)
    }
    return .json(RenewedCertificate(certificate: renewed))
  }

  /// Renews the certificate for a node that can no longer connect. A certificate is of no use without its
  /// key.
  @Sendable private func renewForNode(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let order = try await body(RenewalRequest.self, of: request, atMost: 16 << 10)
    let old = order.certificate ?? ""
    let state = await gateway.view().state
    let authority = try authority(key: state.access.authorityKey)
    var validity = Validity.postgres
    if PostgresIdentity(certificatePEM: old) == nil {
      switch try refusing({ try PeerIdentity(certificatePEM: old) }) {
      case .manager(_, let id, _) where !state.managers.removed.contains(NodeID(id)): break
      case .worker(_, let id, _) where state.access.workers.has(NodeID(id)): break
      default: throw GatewayError.refused(reason: "the certificate is not that of a node of the cluster")
      }
      validity = .seconds(state.access.certificateSeconds)
    }
    let renewed = try refusing { try authority.renew(old, validity: validity, address: order.address) }
    let origin = try context.requireCaller().origin
    context.logger.notice("a node's certificate was renewed", metadata: ["origin": "\(origin)"])
    return .json(RenewedCertificate(certificate: renewed))
  }

  // MARK: Helpers

  private static var nowMilliseconds: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

  func authority(key: SecretContent?) throws -> Authority {
    guard let key else {
      throw GatewayError.refused(
        reason: "the managers cannot issue certificates; run `tercet authority import` first")
    }
    return try refusing {
      try Authority(bundle: configuration.credentials.current.authorityPEM, keyPEM: key.text ?? "")
    }
  }

  private func submit(_ change: AccessChange, origin: String) async throws {
    let applied = try await gateway.submit(.access(change), request: .random(), origin: origin)
    if let reason = applied.outcome.refusalText { throw GatewayError.refused(reason: reason) }
  }

  func refusing<Value>(_ body: () throws -> Value) throws -> Value {
    do { return try body() } catch let error as AuthorityError {
      throw GatewayError.refused(reason: error.description)
    }
  }
}
