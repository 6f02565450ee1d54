import APIDocuments

/// An order that has ended, and services and routes that have its certificate.
struct CertificateGoal: Goal {
  let index: UInt64
  /// `stack/name`.
  let name: String

  func progress(in report: ProgressReport) -> Progress {
    guard let status = status(in: report) else { return .failed("certificate \(name) was removed meanwhile") }
    guard status.resultIndex > index else { return .moving }
    if let error = status.lastError { return .failed("the order of \(name) failed \(error)") }
    for service in report.services where status.outdatedServices.contains(service.name) {
      guard let rollout = service.rollout else { continue }
      let reason = "\(service.name) still runs with the earlier certificate: \(rollout.reason ?? "")"
      if rollout.phase == .paused { return .stuck(reason) }
      if rollout.phase == .rolledBack, rollout.from > status.resultIndex { return .rolledBack(reason) }
    }
    guard status.outdatedServices.isEmpty else { return .moving }
    let routes = (report.routes ?? []).filter { $0.certificate == name }
    guard routes.loading == .done else { return routes.loading }
    return ServicesGoal(index: index, names: status.services).progress(in: report)
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    guard let status = status(in: report) else { return [] }
    guard status.resultIndex > index else {
      return [.init(name: name, text: status.orderingOn.map { "ordering on \($0)" } ?? "waiting")]
    }
    guard status.lastError == nil else { return [.init(name: name, text: "failed")] }
    return [ProgressDisplay.Item(name: name, text: "issued with serial \(status.serial ?? "?")")]
      + ServicesGoal(index: index, names: status.services).items(in: report)
  }

  private func status(in report: ProgressReport) -> CertificateStatus? {
    report.certificates?.first { $0.name == name }
  }
}
