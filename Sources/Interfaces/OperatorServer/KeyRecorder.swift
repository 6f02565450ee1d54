import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
public import Logging
import Manager
public import ServerSupport
public import ServiceLifecycle
import Support
import Synchronization
import Timing

/// Puts the operators' keys that this node sees on the cluster's list. A key that acts without a quorum waits here for
/// one. A worker cannot submit intents, so it only names the key in its own log.
public final class KeyRecorder: ServiceLifecycle.Service {
  private let gateway: any ManagerGateway
  private let authorityExpiry: Date?
  private let logger: Logger
  /// Guards the keys that this process has queued, so that each costs one line and one entry.
  private let noted = Mutex<Set<OperatorKey>>([])
  private let queue = AsyncStream.makeStream(
    of: OperatorKey.self, bufferingPolicy: .bufferingOldest(Access.maximumKeys))

  public init(gateway: any ManagerGateway, authorityPEM: String, logger: Logger) {
    self.gateway = gateway
    self.logger = logger
    authorityExpiry = try? CertificateDetails(pem: authorityPEM).expiry
  }

  /// For a new key it waits a moment, so that the history has the key before its first change.
  func note(_ certificate: CertificateDetails, of name: String, in view: ClusterView) async {
    let key = OperatorKey(
      name: name, fingerprint: certificate.key, expiresMilliseconds: certificate.expiresMilliseconds,
      lastsUntilRevoked: certificate.expiry == authorityExpiry, needsRecord: certificate.needsRecord)
    guard !view.state.access.lists(key), isNew(key) else { return }
    logger.info(
      "an operator's key is new to this node", metadata: ["operator": "\(name)", "key": "\(key.id)"])
    guard !view.isWorker else { return }
    queue.continuation.yield(key)
    guard view.isConfirmed else { return }
    _ = try? await waitUntil(every: .milliseconds(10), within: .seconds(1)) {
      await gateway.view().state.access.lists(key)
    }
  }

  private func isNew(_ key: OperatorKey) -> Bool {
    noted.withLock { noted in
      if noted.count >= Access.maximumKeys { noted = [] }
      return noted.insert(key).inserted
    }
  }

  public func run() async throws {
    await cancelWhenGracefulShutdown { [self] in
      for await key in queue.stream {
        while await !submit(key) {
          guard await nextTick(of: .seconds(1)) else { return }
        }
      }
    }
  }

  /// Returns false if it has to be repeated. A refusal is final, and is in the history.
  private func submit(_ key: OperatorKey) async -> Bool {
    let view = await gateway.view()
    guard !view.state.access.lists(key) else { return true }
    guard view.isConfirmed else { return false }
    return
      (try? await gateway.submit(.access(.listKey(key)), request: .random(), origin: "manager/\(view.node)"))
      != nil
  }
}
