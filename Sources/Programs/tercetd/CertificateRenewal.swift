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

/// Renews the node's certificates, when they are due or the node has moved. The keys stay: the log's encryption depends on the manager's. A manager signs its
/// own with the authority's key from the log, and a worker asks a manager.
///
/// A manager needs no quorum for that, because expired certificates prevent one. A manager that has missed its own removal
/// gains nothing: the others refuse its ID.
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
          lifetime = view.state.access.certificateSeconds
          notBefore = .now
        }
        if parsed?.pem != store.current.certificatePEM {
          parsed = try? (store.current.certificatePEM, CertificateDetails(pem: store.current.certificatePEM))
        }
        guard let details = parsed?.details else { continue }
        // The leader does not reach a worker that has moved until the worker has asked for its certificate.
        let hasMoved = !details.covers(address: configuration.address)
        guard view.isCurrent || !view.isWorker || hasMoved, ContinuousClock.now >= notBefore else { continue }
        // Pause after a renewal: with a wrong clock, the new certificate is due at once.
        let pause = Swift.Duration.seconds(min(lifetime / 12, 3_600))
        do {
          if view.isCurrent { try await foundCluster(view) }
          if try await renew(details, view, unsaved: &unsaved) { notBefore = .now + pause }
          if let certificate = unsaved {
            try SecretFile.write(
              certificate, to: configuration.certificateFiles.certificate, overwriting: true)
            unsaved = nil
          }
        } catch {
          logger.warning("cannot renew the node's certificate", metadata: ["reason": "\(error)"])
          notBefore = .now + min(pause, .seconds(hasMoved ? 5 : 60))
        }
      } while await nextTick(of: .seconds(1))
    }
  }

  /// Imports the key that `tercet init` made into the log, once. The network comes first, so that it too is enabled
  /// once, whenever this process ends.
  private func foundCluster(_ view: ClusterView) async throws {
    guard let file = configuration.certificateFiles.authorityKey, view.state.access.authorityKey == nil,
      view.leadership.leader != nil
    else { return }
    let text = try String(contentsOfFile: file, encoding: .utf8)
    let key = try Authority(bundle: store.current.authorityPEM, keyPEM: text).keyPEM
    if let settings = configuration.initialNetwork, view.state.network == nil {
      // A refusal is in the history, and must not keep the cluster from issuing certificates.
      _ = try await runtime.submit(
        .network(.enable(settings)), request: .random(), origin: "manager/\(configuration.name)")
    }
    _ = try await runtime.submit(
      .access(.storeAuthority(key: SecretContent(Array(key.utf8)))), request: .random(),
      origin: "manager/\(configuration.name)")
  }

  /// Returns whether a certificate was renewed.
  ///
  /// - Parameter unsaved: receives the new certificate, which is in use even if the disk is full.
  private func renew(_ details: CertificateDetails, _ view: ClusterView, unsaved: inout String?) async throws
    -> Bool
  {
    let access = view.state.access
    let old = store.current
    let key = access.authorityKey ?? (view.isCurrent ? nil : runtime.unappliedAuthorityKey)
    guard view.isWorker || key != nil, !view.state.managers.removed.contains(configuration.id)
    else {
      return false
    }
    // Postgres reads its copy of a shared certificate only when it is configured, so that one has to last.
    let isShared = configuration.postgres.map { $0.certificate == nil } ?? false
    let lifetime = isShared ? .postgres : Validity.seconds(access.certificateSeconds)
    func authority() throws -> Authority {
      try Authority(bundle: old.authorityPEM, keyPEM: key?.text ?? "")
    }
    let moved = details.covers(address: configuration.address) ? nil : configuration.address
    guard moved != nil || details.isDue(lifetime: lifetime) else { return false }
    // An outdated state, or a clock that is not set yet, must not shorten a good certificate.
    guard view.isCurrent || view.isWorker || details.isRunningOut(lifetime: lifetime) else { return false }
    let certificate =
      view.isWorker
      ? try await ask(view) : try authority().renew(old.certificatePEM, validity: lifetime, address: moved)
    let renewed = Credentials(authorityPEM: old.authorityPEM, certificatePEM: certificate, keyPEM: old.keyPEM)
    if let misfit = renewed.misfit() { throw misfit.reason }
    try runtime.setCredentials(renewed)
    store.replace(with: renewed)
    unsaved = certificate
    let expiry = try CertificateDetails(pem: certificate).expiry
    logger.info("the node's certificate was renewed", metadata: ["until": "\(expiry.ISO8601Format())"])
    if let file = configuration.postgres?.certificate?.certificate {
      let own = try String(contentsOfFile: file, encoding: .utf8)
      guard try moved != nil || CertificateDetails(pem: own).isDue(lifetime: .postgres) else { return true }
      try SecretFile.write(
        try authority().renew(own, validity: .postgres, address: moved), to: file, overwriting: true)
    }
    return true
  }

  private func ask(_ view: ClusterView) async throws -> String {
    guard !view.isCurrent else {
      return try await ask(ViewReader(view).managerMembers(configured: configuration.managers))
    }
    // The managers may have moved too, and the operator has corrected the configuration.
    if let certificate = try? await ask(configuration.managers) { return certificate }
    return try await ask(configuration.rememberedManagers)
  }

  private func ask(_ managers: [ManagerMember]) async throws -> String {
    let own = store.current
    var endpoints: [NodeEndpoint] = []
    for member in managers where !endpoints.contains(where: { $0.name == member.name }) {
      endpoints.append(
        NodeEndpoint(
          name: member.name, zone: member.zone, address: member.address, port: member.operatorsPort))
    }
    let client = try OperatorClient(
      .init(
        cluster: configuration.cluster, managers: endpoints,
        authorityPEM: own.authorityPEM, certificatePEM: own.certificatePEM, keyPEM: own.keyPEM))
    return try await client.renewCertificate(address: configuration.address).certificate
  }
}
