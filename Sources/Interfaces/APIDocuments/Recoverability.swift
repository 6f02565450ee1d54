/// Whether everything could be recovered after the loss of all machines. It is advice: a gap may be a choice, and is no
/// problem by itself. Property names are the JSON keys.
public struct Recoverability: Hashable, Codable, Sendable {
  /// The cluster backs itself up, and nothing is missing.
  public var complete: Bool
  /// A sentence for people.
  public var summary: String
  /// One line for each thing that a recovery would or might lack.
  public var missing: [String]

  package init(complete: Bool, summary: String, missing: [String]) {
    self.complete = complete
    self.summary = summary
    self.missing = missing
  }
}
