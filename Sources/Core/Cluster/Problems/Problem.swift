import WireFormat

/// A condition that `tercet status` lists.
public struct Problem: Hashable, Sendable {
  public var code: ProblemCode
  /// One line for operators.
  public var message: FailureText
  /// The name of the database, service, cache or other resource; nil for the node or the cluster as a whole.
  public var subject: String?
  /// The node where the fault lies. In a report, nil stands for the reporting node.
  public var node: String?

  public init(_ code: ProblemCode, _ message: FailureText, subject: String? = nil, node: String? = nil) {
    self.code = code
    self.message = message
    self.subject = subject
    self.node = node
  }
}

/// A problem apart from its message, which a report carries in the field that older programs read.
struct ProblemTag: WireRecord, Equatable {
  static let blank = Self(Problem(.other, ""))

  var code = ProblemCode.other
  var subject: String?
  var node: String?

  init(_ problem: Problem) {
    code = problem.code
    subject = problem.subject
    node = problem.node
  }

  mutating func describe(to coder: inout WireCoder) {
    let texts = (coder.value(1, code.rawValue), coder.value(2, subject ?? ""), coder.value(3, node ?? ""))
    coder.skipUnknownFields()
    guard coder.isReading else { return }
    code = texts.0.isEmpty ? .other : ProblemCode(rawValue: texts.0)
    subject = texts.1.isEmpty ? nil : texts.1
    node = texts.2.isEmpty ? nil : texts.2
  }
}

extension [Problem] {
  /// One tag for each problem, or none if no problem has a code.
  var tags: [ProblemTag] { allSatisfy { $0 == Problem(.other, $0.message) } ? [] : map(ProblemTag.init) }

  init(messages: [FailureText], tags: [ProblemTag]) {
    self =
      tags.count == messages.count
      ? zip(messages, tags).map { Problem($1.code, $0, subject: $1.subject, node: $1.node) }
      : messages.map { Problem(.other, $0) }
  }
}
