import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import HTTPTypes
import Logging
import Manager
import NIOCore
import NIOSSL
import Raft
import ServerSupport
import Support
import Synchronization
import WireFormat

/// Decides whether a certificate is still authorized, and closes connections whose certificate no longer is.
/// TLS has already verified that the cluster's authority issued it.
final class Gatekeeper: Sendable {
  private struct Connection {
    let channel: any Channel
    var caller: Caller
  }

  private struct Guarded {
    var connections: [ObjectIdentifier: Connection] = [:]
    /// The access list as last saved. After a restart, a node has nothing newer until it hears from a leader.
    var remembered: Access?
    var issuesCertificates = false
  }

  private let configuration: OperatorServer.Configuration
  private let gateway: any ManagerGateway
  private let guarded = Mutex(Guarded())

  init(_ configuration: OperatorServer.Configuration, gateway: any ManagerGateway) {
    self.configuration = configuration
    self.gateway = gateway
    let saved = configuration.accessFile.flatMap(FileManager.default.contents(atPath:))
    guarded.withLock { $0.remembered = saved.flatMap { try? Access(decoding: Array($0)) } }
  }

  /// Whether the cluster issues certificates. Only then may a client connect without a certificate, to join.
  var issuesCertificates: Bool { guarded.withLock { $0.issuesCertificates } }

  /// - Throws: `APIFailure` for a certificate that is not authorized.
  func identify(_ context: inout OperatorContext) async throws {
    let channel = context.channel
    let presented = try await channel.eventLoop.submit {
      try channel.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self).peerCertificate?
        .toDERBytes()
    }.get()
    guard let presented else { return }
    let (identity, certificate): (PeerIdentity, CertificateDetails)
    do throws(AuthorityError) {
      identity = try PeerIdentity(certificateDER: presented)
      certificate = try CertificateDetails(der: presented)
    } catch {
      throw APIFailure.forbidden(error.description)
    }
    context.origin = identity.origin
    let view = await gateway.view()
    let caller = try caller(identity, certificate, in: view)
    context.caller = caller
    context.isStale = !view.isConfirmed
    context.lacksAccessList =
      !view.hasCaughtUp && view.state.appliedIndex == 0 && guarded.withLock { $0.remembered == nil }
    if caller.grant != nil { await configuration.keys?.note(certificate, of: identity.name, in: view) }
    if caller.grant != nil, !context.isStale, !view.isWorker { context.directory = directory(in: view) }
    let id = ObjectIdentifier(channel)
    let isNew = guarded.withLock {
      $0.connections.updateValue(Connection(channel: channel, caller: caller), forKey: id) == nil
    }
    if isNew {
      channel.closeFuture.whenComplete { [self] _ in guarded.withLock { $0.connections[id] = nil } }
    }
  }

  private func caller(_ identity: PeerIdentity, _ certificate: CertificateDetails, in view: ClusterView)
    throws -> Caller
  {
    guard identity.cluster == configuration.cluster else {
      throw APIFailure.forbidden(
        "the certificate is for cluster \(identity.cluster); this is \(configuration.cluster)")
    }
    let remembered = view.hasCaughtUp ? nil : guarded.withLock { $0.remembered }
    guard view.hasCaughtUp || !view.isWorker || remembered != nil else {
      throw GatewayError.unavailable(reason: "this worker has not heard from a leader yet")
    }
    let isLost = lostOperators(in: view).contains { $0.name == identity.name }
    let access = remembered ?? (isLost ? guarded.withLock { $0.remembered } : nil) ?? view.state.access
    var caller = Caller(identity: identity, certificate: certificate)
    switch identity {
    case .operator(_, let name):
      // TLS checks the end only when a connection opens.
      guard Date() <= certificate.expiry else {
        throw APIFailure.forbidden(
          "the key of operator \(name) expired at \(certificate.expiry.ISO8601Format())")
      }
      caller.grant = access.grant(of: name, key: certificate.key, needsRecord: certificate.needsRecord)
      guard caller.grant == nil else { return caller }
      // A manager that is behind has not heard of a new operator; the client asks the next one.
      guard access.operators.has(name) || view.isConfirmed else { throw GatewayError.noQuorum }
    case .manager(_, let id, _):
      if !view.state.managers.removed.contains(NodeID(id)) { return caller }
    case .worker(_, let id, _):
      if !access.removedWorkers.contains(NodeID(id)) { return caller }
    }
    throw APIFailure.forbidden("the certificate of \(identity) is revoked; ask an admin for a new token")
  }

  private func directory(in view: ClusterView) -> HTTPFields {
    let reader = ViewReader(view)
    let lists = [
      (NodeEndpoint.managersHeader, reader.managerEndpoints(configured: configuration.managers)),
      (NodeEndpoint.workersHeader, reader.workerEndpoints),
    ]
    var fields = HTTPFields()
    for (header, nodes) in lists where !nodes.isEmpty {
      if let name = HTTPField.Name(header) { fields[name] = NodeEndpoint.header(nodes) }
    }
    return fields
  }

  /// Follows the state until it is cancelled.
  func run(logger: Logger) async {
    let notice = RareNotice(logger)
    repeat {
      let view = await gateway.view()
      guard view.hasCaughtUp else { continue }
      guarded.withLock { $0.issuesCertificates = view.state.access.authorityKey != nil }
      for connection in guarded.withLock({ Array($0.connections.values) }) {
        let old = connection.caller
        guard (try? caller(old.identity, old.certificate, in: view)) != old else { continue }
        logger.notice(
          "closing a connection because its permissions have changed", metadata: ["origin": "\(old.origin)"])
        // Closes below the TLS handler, which would wait for the client's close_notify.
        connection.channel.eventLoop.execute {
          try? connection.channel.pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self)
            .close(promise: nil)
        }
      }
      let lost = lostOperators(in: view)
      if lost.isEmpty { remember(view.state.access.withoutSecrets, notice) }
      // A failed request is repeated in the next round, unless the name has a record by then.
      for (name, record) in lost where view.isConfirmed {
        try? await restore(record, of: name, in: view)
      }
    } while await nextTick(of: .milliseconds(500))
  }

  /// The saved records that a sole manager's log lacks. No entry removes a record, so that log was lost. The authority
  /// is the same, and without a record a revoked key could be an admin's.
  private func lostOperators(in view: ClusterView) -> [(name: String, record: OperatorRecord)] {
    guard !view.isWorker, view.managers.count == 1, let saved = guarded.withLock({ $0.remembered }) else {
      return []
    }
    return saved.operators.filter { !view.state.access.operators.has($0.0) }.map { ($0, $1) }
  }

  /// The revocation comes first, so an interruption leaves too few rights and never too many.
  private func restore(_ record: OperatorRecord, of name: String, in view: ClusterView) async throws {
    let keys: [String?] = record.keys.isEmpty && !record.wasRevoked ? [nil] : record.keys
    let revocation: [AccessChange] = record.wasRevoked ? [.revoke(operator: name)] : []
    for change in revocation + keys.map({ .grant(operator: name, record.grant, key: $0) }) {
      _ = try await gateway.submit(.access(change), request: .random(), origin: "manager/\(view.node)")
    }
  }

  private func remember(_ access: Access, _ notice: RareNotice) {
    guard let path = configuration.accessFile, guarded.withLock({ $0.remembered ?? Access() }) != access
    else { return }
    do throws(AtomicFile.Failure) {
      try AtomicFile(path).write(access.encoded(), mode: 0o600)
      guarded.withLock { $0.remembered = access }
    } catch {
      notice.tell("cannot save \(path): \(error)")
    }
  }
}

extension ClusterView {
  /// Whether a leader has confirmed the state just now.
  var isConfirmed: Bool { isCurrent && unconfirmedFor <= maximumReportAge }
}
