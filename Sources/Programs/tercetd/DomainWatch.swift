import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import Monitoring
import Raft
import Support

/// On the leader, notices when the domains that have failed validation lead to the cluster. The issuer is not involved.
struct DomainWatch: Sendable {
  private static let certificatesPerRound = 50

  let node: String
  let runtime: ManagerRuntime

  /// Runs until it is cancelled.
  func run() async {
    var last = ""
    while await nextTick(of: .seconds(15)) {
      let view = await runtime.view()
      guard view.isCurrent, view.leadership.isLeader else { continue }
      let waiting = view.state.certificates.values.filter { $0.awaitedChallenge != nil }
      let start = waiting.firstIndex { $0.name > last } ?? 0
      let round = (waiting[start...] + waiting[..<start]).prefix(Self.certificatesPerRound)
      last = round.last?.name ?? ""
      await withDiscardingTaskGroup { group in
        for certificate in round { group.addTask { await probe(certificate) } }
      }
    }
  }

  private func probe(_ certificate: CertificateState) async {
    guard let challenge = certificate.awaitedChallenge, await ChallengeProbe.isAnswered(challenge) else {
      return
    }
    // After an error the next round submits it again.
    _ = try? await runtime.submit(
      .certificate(certificate.name, .arrive), request: .random(), origin: "manager/\(node)")
  }
}
