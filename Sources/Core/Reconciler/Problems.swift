import Cluster

/// The local services of one resource that cannot be seen.
struct Outages: Sendable {
  /// By the service's name.
  private(set) var reasons = SortedMap<String, String>()

  mutating func begin(_ service: LocalService, reason: String) { reasons["\(service)"] = reason }

  /// Marks a local service as available. Returns whether it was unavailable.
  mutating func sees(_ service: String) -> Bool {
    defer { reasons[service] = nil }
    return reasons[service] != nil
  }
}

/// Collects the problems of all resources in the order that operators see: outages, failed actions, notices, the rest.
struct Problems {
  private var outages = SortedMap<String, String>()
  private var failures = SortedMap<ResourceID, String>()
  private var notices = SortedMap<ResourceID, String>()
  private var others: [String] = []

  mutating func add(_ outages: Outages, _ attempts: Attempts, others: [String]) {
    for (service, reason) in outages.reasons { self.outages[service] = reason }
    for (target, diagnostic) in attempts.diagnostics { failures[target] = diagnostic }
    for (target, notice) in attempts.notices.problems { notices[target] = notice }
    self.others += others
  }

  /// For operators, a line each.
  func lines(on node: String) -> [String] {
    var lines = outages.map { "\($0) on \(node): \($1)" }
    lines += failures.map { "\($0): \($1)" }
    lines += notices.map { "\($0): \($1)" }
    return lines + others
  }
}
