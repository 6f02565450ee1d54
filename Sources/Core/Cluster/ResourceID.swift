/// Names the subject of an action or an event, such as `database shop`.
///
/// Each resource declares its kinds in its own directory.
public struct ResourceID: Hashable, Comparable, Sendable, CustomStringConvertible {
  /// A class, so that the reconciler's many look-ups copy and compare one reference. Each kind has one instance.
  public final class Kind: Hashable, Sendable {
    /// A stable key for machines. It also sets the order of a node's problems.
    public let key: String
    /// The words for it in messages.
    public let label: String
    /// The code of a failed action on a resource of this kind.
    public let failure: ProblemCode

    init(_ key: String, label: String? = nil, failure: ProblemCode) {
      self.failure = failure
      self.key = key
      self.label = label ?? key
    }

    public static func == (left: Kind, right: Kind) -> Bool { left === right }

    public func hash(into hasher: inout Hasher) { hasher.combine(key) }
  }

  public let kind: Kind
  /// Nil if a node has only one of the kind.
  public let name: String?

  public var description: String { name.map { "\(kind.label) \($0)" } ?? kind.label }

  public static func < (left: Self, right: Self) -> Bool {
    left.kind != right.kind ? left.kind.key < right.kind.key : left.name ?? "" < right.name ?? ""
  }
}
