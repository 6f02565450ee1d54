public import Cluster

/// One problem in `GET /v1/status`. Property names are the JSON keys.
public struct ProblemDetail: Hashable, Codable, Sendable {
  public var code: ProblemCode
  /// As in `ClusterStatus.problems`.
  public var message: String
  /// The name of the database, service, cache, node or other resource, if it is about one.
  public var subject: String?
  /// The node where the fault lies, if there is one.
  public var node: String?
  /// For an effect, the index of its root cause in the same list.
  public var cause: Int?
  /// For people.
  public var nextStep: String
  /// Missing from older managers.
  public var severity: ProblemSeverity?

  package init(_ problem: Problem, cause: Int?, nextStep: String) {
    code = problem.code
    message = problem.message.encoded
    subject = problem.subject
    node = problem.node
    self.cause = cause
    self.nextStep = nextStep
    severity = problem.code.severity
  }
}
