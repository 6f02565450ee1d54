import APIDocuments

/// Every node that may run one of the services holds its image, or has tried every way to get it.
struct ImagesGoal: Goal {
  let index: UInt64
  /// `stack/service`.
  let names: [String]

  func progress(in report: ProgressReport) -> Progress {
    missing(in: report).contains { $0.image.failure == nil } ? .moving : .done
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    missing(in: report).filter { $0.service.converged && $0.image.failure == nil }.map {
      .init(name: "\($0.service.name) on \($0.image.node)", text: "getting the image \($0.image.image)")
    }
  }

  func warnings(in report: ProgressReport) -> [String] {
    missing(in: report).map { $0.image.message(for: $0.service.name) }
  }

  private func missing(in report: ProgressReport) -> [(service: ServiceStatus, image: MissingImage)] {
    report.services(named: names).flatMap { service in
      (service.missingImages ?? []).filter { !$0.isFormer }.map { (service, $0) }
    }
  }
}
