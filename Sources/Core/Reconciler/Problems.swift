import Cluster

/// The local services of one resource that cannot be seen.
struct Outages: Sendable {
  /// By the service's name.
  private(set) var reasons = SortedMap<String, Problem>()

  mutating func begin(_ service: LocalService, reason: FailureText) {
    reasons["\(service)"] = Problem(service.outage, reason)
  }

  /// Marks a local service as available. Returns whether it was unavailable.
  mutating func sees(_ service: String) -> Bool {
    defer { reasons[service] = nil }
    return reasons[service] != nil
  }
}

/// Collects the problems of all resources in the order that operators see: outages, failed actions, notices, the rest.
struct Problems {
  private var outages = SortedMap<String, Problem>()
  private var failures = SortedMap<ResourceID, FailureText>()
  private var notices = SortedMap<ResourceID, FailureText>()
  private var others: [Problem] = []

  mutating func add(_ outages: Outages, _ attempts: Attempts, others: [Problem]) {
    guard !outages.reasons.isEmpty || attempts.hasFailures || !attempts.notices.isEmpty || !others.isEmpty
    else {
      return
    }
    for (service, reason) in outages.reasons { self.outages[service] = reason }
    // One source of an image may fail while another works: see `imageProblems`.
    for (target, diagnostic) in attempts.diagnostics where target.kind != .image {
      failures[target] = diagnostic
    }
    for (target, notice) in attempts.notices.problems { notices[target] = notice }
    self.others += others
  }

  func all(on node: String) -> [Problem] {
    var all = outages.map { Problem($1.code, "\($0) on \(node): \($1.message)") }
    all += failures.map { Problem($0.kind.failure, "\($0): \($1)", subject: $0.name) }
    all += notices.map { Problem(.fallbackUsed, "\($0): \($1)", subject: $0.name) }
    return all + others
  }
}

extension LocalService {
  fileprivate var outage: ProblemCode {
    switch self {
    case .containers: .dockerUnavailable
    case .databases: .postgresUnavailable
    case .cache: .varnishUnavailable
    case .balancer: .balancerFailed
    }
  }
}
