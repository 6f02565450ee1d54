import APIDocuments
import Cluster

extension ViewReader {
  /// Adds the addresses that other machines have. An ingress is not held while one of its addresses waits.
  func addConflicts(to status: inout IngressStatus) {
    if state.ingresses[status.stack]?.unprobedAddresses.isEmpty == false { status.held = false }
    var found: [IngressReport.Conflict] = []
    for node in state.nodes.keys {
      guard let seen = freshReport(of: node)?.ingress(of: status.stack) else { continue }
      for conflict in state.conflicts(in: seen, of: node)
      where !found.contains(where: { $0.address == conflict.address }) {
        found.append(conflict)
      }
    }
    guard !found.isEmpty else { return }
    status.conflicts = found.map { conflict in
      let digits = conflict.hardwareAddress.prefix(6).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
      return IngressStatus.Conflict(address: conflict.address, hardwareAddress: digits.joined(separator: ":"))
    }
  }
}

extension IngressStatus {
  var conflictProblems: [Problem] {
    (conflicts ?? []).map { Problem(.ingressAddressInUse, "ingress \(stack): \($0.summary)", subject: stack) }
  }
}
