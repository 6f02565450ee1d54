import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Logging
import Manager
import ManagerRuntime
import Raft
import ServerSupport
import ServiceLifecycle
import Support

/// Renews the node's certificates, for the same keys: the log's encryption depends on the manager's. A manager signs its
/// own with the authority's key from the log, and a worker asks a manager.
struct CertificateRenewal: ServiceLifecycle.Service {
  let configuration: DaemonConfiguration
  let store: CredentialStore
  let runtime: ManagerRuntime
  let logger: Logger

  func run() async throws {
    await cancelWhenGracefulShutdown {
      var notBefore = ContinuousClock.now
      var unsaved: String?
      var parsed: (pem: String, details: CertificateDetails)?
      var lifetime = 0
      repeat {
        let view = await runtime.view()
        if view.state.access.certificateSeconds != lifetime {
          (lifetime, notBefore) = (view.state.access.certificateSeconds, .now)
        }
        guard view.isCurrent, ContinuousClock.now >= notBefore else { continue }
        // Pause after a renewal: with a wrong clock, the new certificate is due at once.
        let pause = Swift.Duration.seconds(min(lifetime / 12, 3_600))
        do {
          try await importAuthority(view)
          if try await renew(view, unsaved: &unsaved, parsed: &parsed) { notBefore = .now + pause }
          if let certificate = unsaved {
            try SecretFile.write(
              certificate, to: configuration.certificateFiles.certificate, overwriting: true)
            unsaved = nil
          }
        } catch {
          logger.warning("cannot renew the node's certificate", metadata: ["reason": "\(error)"])
          notBefore = .now + min(pause, .seconds(60))
        }
      } while await pause(for: .seconds(1))
    }
  }

  /// Imports the key that `tercet init` made into the log, once.
  private func importAuthority(_ view: ClusterView) async throws {
    guard let file = configuration.certificateFiles.authorityKey, view.state.access.authorityKey == nil,
      view.state.featureLevel >= .controlsAccess, view.leadership.leader != nil
    else { return }
    let text = try String(contentsOfFile: file, encoding: .utf8)
    let key = try Authority(bundle: store.current.authorityPEM, keyPEM: text).keyPEM
    _ = try await runtime.submit(
      .access(.storeAuthority(key: SecretContent(Array(key.utf8)))), request: .random(),
      origin: "manager/\(configuration.name)")
  }

  /// Returns whether a certificate was renewed.
  ///
  /// - Parameters:
  ///   - unsaved: receives the new certificate, which is in use even if the disk is full.
  ///   - parsed: the certificate of the last call, which is not parsed again.
  private func renew(
    _ view: ClusterView, unsaved: inout String?, parsed: inout (pem: String, details: CertificateDetails)?
  ) async throws -> Bool {
    let (access, old) = (view.state.access, store.current)
    guard view.isWorker || access.authorityKey != nil, !view.state.managers.removed.contains(configuration.id)
    else {
      return false
    }
    // Postgres reads its copy of a shared certificate only when it is configured, so that one has to last.
    let isShared = configuration.postgres.map { $0.certificate == nil } ?? false
    let lifetime = isShared ? .postgres : Validity.seconds(access.certificateSeconds)
    func authority() throws -> Authority {
      try Authority(bundle: old.authorityPEM, keyPEM: access.authorityKey?.text ?? "")
    }
    if parsed?.pem != old.certificatePEM {
      parsed = (old.certificatePEM, try CertificateDetails(pem: old.certificatePEM))
    }
    guard parsed?.details.isDue(lifetime: lifetime) == true else { return false }
    let certificate =
      view.isWorker ? try await ask(view) : try authority().renew(old.certificatePEM, validity: lifetime)
    let renewed = Credentials(authorityPEM: old.authorityPEM, certificatePEM: certificate, keyPEM: old.keyPEM)
    if let misfit = renewed.misfit() { throw misfit.reason }
    try runtime.setCredentials(renewed)
    store.replace(with: renewed)
    unsaved = certificate
    let expiry = try CertificateDetails(pem: certificate).expiry
    logger.info("the node's certificate was renewed", metadata: ["until": "\(expiry.ISO8601Format())"])
    if let file = configuration.postgres?.certificate?.certificate {
      let own = try String(contentsOfFile: file, encoding: .utf8)
      guard try CertificateDetails(pem: own).isDue(lifetime: .postgres) else { return true }
      try SecretFile.write(try authority().renew(own, validity: .postgres), to: file, overwriting: true)
    }
    return true
  }

  private func ask(_ view: ClusterView) async throws -> String {
    let own = store.current
    let client = try OperatorClient(
      .init(
        cluster: configuration.cluster,
        managers: ViewReader(view).managerEndpoints(configured: configuration.members),
        authorityPEM: own.authorityPEM, certificatePEM: own.certificatePEM, keyPEM: own.keyPEM))
    return try await client.renewCertificate().certificate
  }
}
