import APIDocuments
import Cluster
import Foundation
import LegoClient
import Logging
import Manager
import ManagerRuntime
import Raft
import ServiceLifecycle
import Support

/// Carries out the orders for stacks' certificates that the log gives to this manager. On the leader it also makes a new
/// certificate's first keys, which the core cannot.
struct CertificateOrdering: ServiceLifecycle.Service {
  private let node: String
  private let lego: Lego
  private let runtime: ManagerRuntime
  private let logger: Logger

  init(configuration: DaemonConfiguration, runtime: ManagerRuntime, logger: Logger) {
    node = configuration.name
    self.runtime = runtime
    self.logger = logger
    // The directory is in memory, unless the daemon may not write there.
    let parent = geteuid() == 0 ? "/run" : configuration.dataDirectory
    lego = Lego(directory: "\(parent)/tercet-orders-\(configuration.cluster)-\(configuration.name)")
  }

  func run() async throws {
    lego.removeOrphans()
    await cancelWhenGracefulShutdown {
      let advice = CertificateAdvice(node: node, lego: lego, runtime: runtime, logger: logger)
      let asking = Task { await advice.run() }
      let watching = Task { await DomainWatch(node: node, runtime: runtime).run() }
      var orders = CertificateOrders(node: node)
      var running: [UInt64: Task<Void, Never>] = [:]
      repeat {
        let view = await runtime.view()
        guard view.isCurrent else { continue }
        let state = view.state
        for work in orders.take(from: state) {
          running[work.order] = Task { await carryOut(work, in: state) }
        }
        let open = state.certificates.values.compactMap { $0.order?.id }
        for id in running.keys where !open.contains(id) { running.removeValue(forKey: id)?.cancel() }
        if view.leadership.isLeader { await prepareCertificates(in: state) }
      } while await nextTick(of: .milliseconds(500))
      for task in running.values + [asking, watching] { task.cancel() }
      for task in running.values + [asking, watching] { await task.value }
    }
  }

  /// Stores all keys together, so that many new hosts cost the log and the load balancers few changes.
  private func prepareCertificates(in state: State) async {
    var made: [FirstKeys] = []
    for certificate in state.certificates.values where state.tls.needsKeys(certificate) {
      do {
        let keys = try SiteCertificate.initialKeys(for: certificate.specification.domains)
        made.append(FirstKeys(certificate: certificate.name, keys: keys))
      } catch {
        logger.warning(
          "cannot make a certificate's first keys",
          metadata: ["certificate": "\(certificate.name)", "reason": "\(error)"])
      }
      await Task.yield()
    }
    await withDiscardingTaskGroup { group in
      for intent in state.intents(storing: made) { group.addTask { await store(intent) } }
    }
  }

  private func store(_ keys: Intent) async {
    do {
      _ = try await runtime.submit(keys, request: .random(), origin: "manager/\(node)")
    } catch {
      logger.warning("cannot store a certificate's first keys", metadata: ["reason": "\(error)"])
    }
  }

  private func carryOut(_ work: CertificateOrders.Work, in state: State) async {
    let name = work.certificate.name
    let result: CertificateChange
    do throws(OrderFailure) {
      guard !work.isInterrupted else { throw OrderFailure(FailureText(CertificateOrders.interruption)) }
      let bundle = try await lego.order(work.certificate) { state.secrets.content(of: $0) }
      result = .issue(order: work.order, bundle)
      logger.info(
        "a certificate was issued", metadata: ["certificate": "\(name)", "serial": "\(bundle.leaf.serial)"])
    } catch {
      guard !Task.isCancelled else { return }
      result = .failure(of: work.order, error.rejection)
      logger.warning(
        "a certificate's order failed", metadata: ["certificate": "\(name)", "reason": "\(error)"])
    }
    // The issuer counts the certificate whether or not it is stored, so the result waits for a quorum.
    let request = RequestID.random()
    try? await waitUntil(every: .seconds(1)) {
      (try? await runtime.submit(.certificate(name, result), request: request, origin: "manager/\(node)"))
        != nil
    }
  }
}
