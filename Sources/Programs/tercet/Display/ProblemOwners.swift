import APIDocuments
import Cluster

/// Finds the stack that a problem is about, by its subject.
struct ProblemOwners {
  private var stacksBySubject: [String: String] = [:]
  /// The names of a service's containers begin with its prefix.
  private let containers: [(prefix: String, stack: String)]

  init(_ status: ClusterStatus) {
    containers = status.services.compactMap { ServiceName($0.name) }.map { ($0.swarmName + ".", $0.stack) }
    var subjects: [(name: String, stack: String?)] = status.stacks.map { ($0, $0) }
    subjects += status.databases.map { ($0.name, $0.stack) }
    subjects += (status.volumes ?? []).map { ($0.source, $0.stack) }
    subjects += (status.sharedVolumes ?? []).map { ($0.source, $0.stack) }
    subjects += (status.routes ?? []).map { ($0.host, ServiceName($0.service)?.stack) }
    subjects += status.caches.map { ($0.name, $0.stack) }
    subjects += status.nodes.flatMap { [($0.name, nil), ($0.zone, nil)] }
    // Things of different kinds may have one name, which then identifies no stack.
    for (name, users) in Dictionary(grouping: subjects, by: \.name) where Set(users.map(\.stack)).count == 1 {
      stacksBySubject[name] = users[0].stack
    }
  }

  /// The problem's stack, or nil for a problem of the cluster or of a node, and in case of doubt.
  func stack(of problem: ProblemDetail) -> String? {
    guard let subject = problem.subject else { return nil }
    // An uptime check's subject has a third part.
    let service = ServiceName(
      subject.split(separator: "/", omittingEmptySubsequences: false).prefix(2).joined(separator: "/"))
    return stacksBySubject[subject] ?? service?.stack
      ?? containers.first { subject.hasPrefix($0.prefix) }?.stack
  }
}
