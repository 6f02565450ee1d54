/// How well a node would serve visitors, and why. A better fitness compares as less.
public struct ServingFitness: Hashable, Sendable {
  public enum Grade: Hashable, Comparable, Sendable {
    case fit
    /// It has a problem that visitors may notice.
    case doubtful
    /// It works, and an operator wants the visitors elsewhere.
    case leaving
    /// Some services or published ports do not answer through it.
    case partial
    /// Its tasks do not reach a database, or any service.
    case degraded
    /// None of the published ports answers.
    case withoutPorts
    case withoutOutside
    /// It has not been in touch with the leader for long enough to take an ingress.
    case returning
    /// It cannot hold an ingress.
    case unable
    case lost
  }

  public var grade: Grade
  /// Follows the node's name, as in `b does not reach database shop`.
  public var summary: String
  /// Among degraded nodes, the one that lacks the fewest databases is the best.
  var lackingDatabases = 0

  public init(_ grade: Grade, _ summary: String) {
    self.grade = grade
    self.summary = summary
  }

  public static let fit = Self(.fit, "is fit")
  public static let returning = Self(.returning, "is not ready")
  public static let lost = Self(.lost, "is lost")

  public func isBetter(than other: Self) -> Bool {
    (grade, lackingDatabases) < (other.grade, other.lackingDatabases)
  }

  static func worst(of all: [Self?]) -> Self {
    all.compactMap(\.self).max { $0.isBetter(than: $1) } ?? .fit
  }
}

extension ProblemCode {
  /// Whether visitors may get errors through the node that has this problem. An unknown problem counts.
  public var endangersVisitorsOfNode: Bool {
    switch self {
    case .balancerFailed, .networkFailed, .networkKeyConflict, .dataPathBroken, .dockerUnavailable,
      .outsideUnreachable, .dockerNetworkMissing, .hostKeepsChanging, .hostUnfit, .nodeAddressMissing,
      .packetsDropped,
      .cacheUnreachable, .varnishUnavailable, .other, .unrecognized:
      true
    default: false
    }
  }
}

extension Report {
  public func ingress(of stack: String) -> IngressReport? { ingresses.first { $0.stack == stack } }

  /// The service's containers on the node, orphans included.
  public func containers(of service: ServiceName) -> [TaskReport] { tasks.filter { $0.isOf(service) } }

  public func serves(_ service: ServiceName) -> Bool {
    containers(of: service).contains(where: \.getsTraffic)
  }

  /// Whether the cluster network or the load balancer has failed, so that other nodes' tasks may be out of reach.
  package var hasForwardingFault: Bool {
    network?.error != nil || problems.contains { $0.code == .balancerFailed }
  }

  /// The node's own problems that count against its fitness. Caches have a health check of their own.
  public var servingProblems: [Problem] {
    problems.filter {
      $0.code.endangersVisitorsOfNode && $0.code != .cacheUnreachable && $0.code != .varnishUnavailable
        && ($0.node ?? description.name) == description.name
    }
  }
}
