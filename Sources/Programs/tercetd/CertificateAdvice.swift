import APIDocuments
import Cluster
import Foundation
import LegoClient
import Logging
import Manager
import ManagerRuntime
import Raft
import Support

/// On the leader, asks the issuers whether a certificate should be renewed early. That is how they announce a revocation.
struct CertificateAdvice: Sendable {
  private static let retryPolicy = RetryPolicy<Int>(first: 60_000, limit: 21_600_000, factor: 4)

  let node: String
  let lego: Lego
  let runtime: ManagerRuntime
  let logger: Logger

  /// Runs until it is cancelled.
  func run() async {
    // The schedule, by serial number. A new leader asks again at once.
    var schedule: [String: (next: ContinuousClock.Instant, failures: Int)] = [:]
    while await nextTick(of: .seconds(5)) {
      let view = await runtime.view()
      let state = view.state
      guard view.isCurrent, view.leadership.isLeader else { continue }
      let serials = Set(state.certificates.values.compactMap { $0.issued?.serial })
      schedule = schedule.filter { serials.contains($0.key) }
      for certificate in state.certificates.values {
        guard let issued = certificate.issued, issued.directory == certificate.specification.directory,
          view.wallClockMilliseconds < issued.notAfterMilliseconds,
          schedule[issued.serial].map({ $0.next <= .now }) ?? true
        else { continue }
        do {
          let validity = try await ask(about: certificate, in: state)
          schedule[issued.serial] = (.now + validity, 0)
        } catch {
          guard !Task.isCancelled else { return }
          let failures = (schedule[issued.serial]?.failures ?? 0) + 1
          let asked = (error as? OrderFailure)?.rejection.retryAfterMilliseconds ?? 0
          let delay = max(Int64(Self.retryPolicy.delay(afterFailures: failures)), min(asked, 86_400_000))
          schedule[issued.serial] = (.now + .milliseconds(delay), failures)
          logger.warning(
            "cannot get a certificate's renewal information",
            metadata: ["certificate": "\(certificate.name)", "reason": "\(error)"])
        }
      }
    }
  }

  /// Returns the time until the next question.
  private func ask(about certificate: CertificateState, in state: State) async throws -> Swift.Duration {
    let information = try await lego.renewalInformation(for: certificate) { state.secrets.content(of: $0) }
    let now = Int64(Date().timeIntervalSince1970 * 1_000)
    if let change = information.window.flatMap({ certificate.advice(toRenewIn: $0, at: now) }) {
      _ = try await runtime.submit(
        .certificate(certificate.name, change), request: .random(), origin: "manager/\(node)")
    }
    return information.validity
  }
}
