import Cluster
import MonitoringLabels

extension ViewReader {
  /// One problem for each service whose protections have no effect. Such a service comes from an earlier
  /// release, an export or an automatic rollback, because a deploy of its file is refused.
  var protectionProblems: [Problem] {
    let services = state.services.values.map(\.specification)
    return state.services.compactMap { name, deployed in
      let service = deployed.specification
      var faults = ProtectionGap.all(of: service, among: services).map { "\($0.message); \($0.remedy)" }
      if !service.internalNetworks.isEmpty, !state.hasActiveNetwork {
        faults.append("its `internal` networks reach the outside; run `tercet network enable`")
      }
      guard let first = faults.first else { return nil }
      let others = faults.count > 1 ? " (`tercet plan` lists \(faults.count - 1) more)" : ""
      return Problem(
        .protectionIneffective, FailureText("service \(name): \(first)\(others)"), subject: name.description)
    }
  }
}
