import ClusterAuthority
import HummingbirdCore
import Logging
import NIOCore
import NIOSSL
import Synchronization

/// HTTP over TLS whose settings may change between connections. Hummingbird's own TLS channel fixes them at its start.
struct RenewingTLSChannel: ServerChildChannel {
  let base: HTTP1Channel
  let contexts: ServerContexts

  func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<HTTP1Channel.Value> {
    channel.eventLoop.makeCompletedFuture {
      try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: try contexts.current()))
    }.flatMap { base.setup(channel: channel, logger: logger) }
  }

  func handle(value: HTTP1Channel.Value, logger: Logger) async {
    await base.handle(value: value, logger: logger)
  }
}

/// The TLS context for the node's current certificate.
final class ServerContexts: Sendable {
  private let credentials: CredentialStore
  private let gatekeeper: Gatekeeper
  private let cached = Mutex<(credentials: Credentials, admitsAnonymous: Bool, context: NIOSSLContext)?>(nil)

  init(_ credentials: CredentialStore, _ gatekeeper: Gatekeeper) {
    self.credentials = credentials
    self.gatekeeper = gatekeeper
  }

  func current() throws -> NIOSSLContext {
    let own = credentials.current
    let admitsAnonymous = gatekeeper.issuesCertificates
    if let known = cached.withLock({ $0 }), known.credentials == own, known.admitsAnonymous == admitsAnonymous
    {
      return known.context
    }
    var tls = TLSConfiguration.makeServerConfiguration(
      certificateChain: try NIOSSLCertificate.fromPEMBytes(Array(own.certificatePEM.utf8)).map {
        .certificate($0)
      },
      privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(own.keyPEM.utf8), format: .pem)))
    tls.minimumTLSVersion = .tlsv13
    tls.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(Array(own.authorityPEM.utf8)))
    // Both modes verify a presented certificate. Clients have no host name; their identity is the
    // certificate's URI.
    tls.certificateVerification = admitsAnonymous ? .optionalVerification : .noHostnameVerification
    let context = try NIOSSLContext(configuration: tls)
    cached.withLock { $0 = (own, admitsAnonymous, context) }
    return context
  }
}
