import WireFormat

/// A condition that `tercet status` lists.
public struct Problem: Hashable, Sendable {
  public var code: ProblemCode
  /// One line for operators.
  public var message: String
  /// The name of the database, service, cache or other resource; nil for the node or the cluster as a whole.
  public var subject: String?
  /// The node where the fault lies. In a report, nil stands for the reporting node.
  public var node: String?

  public init(_ code: ProblemCode, _ message: String, subject: String? = nil, node: String? = nil) {
    self.code = code
    self.message = message
    self.subject = subject
    self.node = node
  }

  /// As an older program reports it.
  public var withoutCode: Problem { Problem(.other, message) }
}

/// A problem apart from its message, which a report carries in the field that older programs read.
struct ProblemTag: WireCodable {
  var code = ProblemCode.other
  var subject: String?
  var node: String?

  init(_ problem: Problem) { (code, subject, node) = (problem.code, problem.subject, problem.node) }

  func encode(into writer: inout WireWriter) {
    writer.field(1, code.rawValue)
    writer.field(2, subject ?? "")
    writer.field(3, node ?? "")
  }

  init(from reader: inout WireReader) throws(WireError) {
    while let field = try reader.next() {
      switch field {
      case 1: code = ProblemCode(rawValue: try reader.string())
      case 2: subject = try reader.string()
      case 3: node = try reader.string()
      default: try reader.skip()
      }
    }
  }
}

extension [Problem] {
  /// One for each problem, or none if no problem has a code.
  var tags: [ProblemTag] { allSatisfy { $0 == $0.withoutCode } ? [] : map(ProblemTag.init) }

  init(messages: [String], tags: [ProblemTag]) {
    self =
      tags.count == messages.count
      ? zip(messages, tags).map { Problem($1.code, $0, subject: $1.subject, node: $1.node) }
      : messages.map { Problem(.other, $0) }
  }
}
