import APIDocuments
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import Logging
import Manager
import ServerSupport

/// The callers that may use a route. Every route names its audience.
enum Audience {
  /// Anyone, also without a certificate.
  case anyone
  /// Managers and workers.
  case node
  /// Operators of any role, and managers. Managers get no more but logs, because other users of the machine may be
  /// able to read a manager's key.
  case observer
  case viewer
  /// The route checks the stack.
  case deployer
  /// Deployers, and managers, which collect the answer for their Swarm API.
  case logReader
  case admin

  func admits(_ caller: Caller?) -> Bool {
    switch (self, caller?.identity, caller?.grant?.role) {
    case (.anyone, _, _), (.node, .worker?, _), (.node, .manager?, _), (.observer, .manager?, _): true
    case (.logReader, .manager?, _), (.logReader, _, .deployer?): true
    case (.node, _, _): false
    case (_, _, .admin?), (.deployer, _, .deployer?): true
    case (.observer, _, _?), (.viewer, _, _?): true
    default: false
    }
  }
}

/// The holder of a certificate that is not revoked.
struct Caller: Hashable {
  var identity: PeerIdentity
  var certificate: CertificateDetails
  /// The caller's grant, or nil for a node.
  var grant: Grant?

  /// The caller's name in the history.
  var origin: String { identity.origin }

  /// An intent that the state would refuse passes: the log checks it again, and records the refusal.
  ///
  /// - Throws: `APIFailure` if the caller may not submit it.
  func authorize(_ intent: Intent, in state: State) throws {
    guard let grant else { throw APIFailure.forbidden("this is for operators only") }
    if case .access(.revokeKey(identity.name, certificate.key)) = intent {
      throw APIFailure.forbidden(
        "nothing was changed: that key is in use for this command; revoke it with another")
    }
    if case .forbidden(let reason) = Policy(forOperator: identity.name, grant, in: state).verdict(on: intent)
    {
      throw APIFailure.forbidden("nothing was changed: \(reason)")
    }
  }
}

extension PeerIdentity {
  var origin: String {
    switch self {
    case .manager(_, _, let name): "manager/\(name)"
    case .worker(_, _, let name): "worker/\(name)"
    case .operator(_, let name): "operator/\(name)"
    }
  }
}

extension OperatorRoutes {
  typealias Handler = @Sendable (Request, OperatorContext) async throws -> Response

  /// - Parameter needsQuorum: the route changes the cluster or gives out secrets. A manager that has been out of touch
  ///   may have missed a revocation, and catches up first.
  /// - Parameter isVerbatim: its answer is the operators' own text, in which nothing is a quote.
  func route(
    _ router: Router<OperatorContext>, _ method: HTTPRequest.Method, _ path: String, for audience: Audience,
    needsQuorum: Bool = false, isVerbatim: Bool = false, _ handler: @escaping Handler
  ) {
    router.on(RouterPath(path), method: method) { [gatekeeper] request, context -> Response in
      var context = context
      let needsRole = [.logReader, .deployer, .admin].contains(audience)
      if needsQuorum || needsRole && context.lacksAccessList, audience.admits(context.caller), context.isStale
      {
        try await gateway.barrier()
        try await gatekeeper.identify(&context)
      }
      guard audience.admits(context.caller) else { throw context.refusal(for: audience) }
      let response: Response
      do {
        response = try await handler(request, context)
        if isVerbatim { return response }
      } catch let error as GatewayError {
        response = APIFailure(error).response
      } catch let failure as APIFailure where failure.status != .forbidden {
        response = failure.response
      }
      return try await QuoteFilter(caller: context.caller, audience: audience, gateway: gateway).apply(
        to: response)
    }
  }
}

extension OperatorContext {
  fileprivate func refusal(for audience: Audience) -> APIFailure {
    guard let caller else { return .forbidden("a client certificate is needed") }
    guard audience != .node else { return .forbidden("this is for nodes only") }
    guard let grant = caller.grant else { return .forbidden("this is for operators only") }
    let needed = audience == .admin ? "an admin" : "a deployer or an admin"
    return .forbidden("this needs \(needed), and \(caller.identity.name) is \(grant.summary)")
  }

  /// The caller, for routes whose audience has certificates.
  func requireCaller() throws -> Caller {
    guard let caller else { throw APIFailure.forbidden("a client certificate is needed") }
    return caller
  }

  func require(stack: String?) throws {
    let caller = try requireCaller()
    guard caller.grant?.role != .admin, stack.flatMap({ caller.grant?.covers(stack: $0) }) != true else {
      return
    }
    throw APIFailure.forbidden(
      "\(caller.identity.name) is \(caller.grant?.summary ?? "not an operator"), and may not use "
        + (stack.map { "stack \($0.prefix(63))" } ?? "other stacks"))
  }
}

extension APIFailure {
  static func forbidden(_ message: String) -> APIFailure { APIFailure(.forbidden, .forbidden, message) }
}
