import APIDocuments
import Cluster

/// The problems that keep visitors from being served, and which of them only repeat that fact.
struct Outage {
  private let visitors: VisitorStatus
  private let details: [ProblemDetail]
  /// The index of the cause whose next step comes first.
  let firstCause: Int
  private let downServices: [String]

  /// Returns nil unless visitors are affected by a critical problem.
  init?(in status: ClusterStatus) {
    guard let visitors = status.visitors, [.down, .impaired].contains(visitors.state),
      let details = status.problemDetails
    else { return nil }
    let critical = details.indices.filter {
      details[$0].severity == .critical && details[$0].code != .visitorsImpaired
    }
    // A service may be down without any effect on visitors. Otherwise the worst problem is first already.
    let downService = visitors.state == .down ? critical.first { details[$0].code == .serviceDown } : nil
    guard let first = downService ?? critical.first else { return nil }
    self.visitors = visitors
    self.details = details
    firstCause = details[first].cause ?? first
    downServices = details.filter { $0.code == .serviceDown }.compactMap(\.subject)
  }

  /// Says what is down, with the codes of the critical problems that it stands for.
  var summary: String {
    // Only the verdict `impaired` names the services.
    let names =
      visitors.state == .down && !downServices.isEmpty
      ? " Down: \(downServices.joined(separator: ", "))." : ""
    let codes = Set(details.filter { isRepetition($0) && $0.severity == .critical }.map { "[\($0.code)]" })
    return ([visitors.summary + names] + codes.sorted()).joined(separator: " ")
  }

  /// Whether the problem is an effect that the summary already has.
  func isRepetition(_ problem: ProblemDetail) -> Bool {
    guard problem.code != .visitorsImpaired else { return true }
    return problem.cause != nil && [.serviceDown, .serviceDegraded, .hostDown].contains(problem.code)
      && downServices.contains { $0 == problem.subject }
  }
}
