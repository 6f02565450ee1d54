public import WireFormat

/// The question where a named volume's data is, for a volume that the cluster has not placed yet.
///
/// Compose, Swarm or an operator may have filled the volume on any node. The nodes answer before its first task is
/// placed, and `tercet deploy` asks them before it changes anything. Property names are the JSON keys.
public struct VolumeSearch: Hashable, Codable, Sendable {
  /// Docker's name for the volume.
  public var source: String
  /// The nodes that fit all services of the volume.
  public var candidates: [String]
  /// The nodes that have to answer: all that have an engine and are not lost, and in a first search all candidates.
  public var nodes: [String]
  /// Whether a service writes to the volume.
  public var isWritten: Bool
  /// The nodes have answered an earlier search, so this one does not have to wait for a silent node.
  public var isRepeated: Bool

  /// The finding of one node.
  public enum Answer: Hashable, Sendable, CaseIterable {
    case empty
    case files
    /// The volume exists with a plugin or a file system of its own, so the node cannot look into it.
    case unreadable

    /// The answer's form in a `VolumeStepReport`.
    public var reported: BackupOutcome.Verdict {
      switch self {
      case .empty: .failed
      case .files: .succeeded
      case .unreadable: .cancelled
      }
    }

    public init?(reported: BackupOutcome.Verdict) {
      guard let answer = Self.allCases.first(where: { $0.reported == reported }) else { return nil }
      self = answer
    }
  }

  public enum Verdict: Hashable, Sendable {
    /// The volume's services may start on any node.
    case anywhere
    case found(node: String)
    case ambiguous(nodes: [String])
    case unanswered(nodes: [String])
  }

  /// The end of a search, as the log has it.
  public struct Result: Hashable, Sendable {
    var source: String
    /// The value of `LocalVolume.searchedSince`.
    var since: UInt64
    /// The node that has the data; nil if the services may start anywhere.
    var node: String?
  }

  /// - Parameter answer: a node's answer; nil if it has given none.
  public func verdict(_ answer: (String) -> Answer?) -> Verdict {
    let silent = nodes.filter { answer($0) == nil }
    guard silent.isEmpty else { return .unanswered(nodes: silent) }
    let filled = nodes.filter { answer($0) != .empty }
    // Constraints choose among copies, but never lead to an empty volume.
    let fitting = filled.filter(candidates.contains)
    let choices = fitting.isEmpty ? filled : fitting
    guard let first = choices.first else { return .anywhere }
    if choices.count == 1 { return .found(node: first) }
    // Every node may have the same files on purpose: copies that are only read, or the mount of a file server.
    let areEqual = !isWritten || choices.allSatisfy { answer($0) == .unreadable }
    return areEqual && choices == candidates ? .anywhere : .ambiguous(nodes: choices)
  }

  /// Why the volume's services cannot start, with the remedy; nil if the verdict ends the search.
  public func obstacle(after verdict: Verdict) -> String? {
    let command = "`tercet volume accept \(source) --node NODE`"
    return switch verdict {
    case .anywhere, .found: nil
    case .ambiguous(let nodes):
      "volume \(source) has data on the nodes \(nodes.joined(separator: " and ")); choose one with \(command)"
    case .unanswered(let nodes):
      "volume \(source) is new to the cluster, and may have data on \(nodes.joined(separator: " or ")), which did "
        + "not answer; wait for that, or choose the volume's node with \(command)"
    }
  }
}

extension VolumeSearch.Result: WireRecord {
  public static let blank = Self(source: "", since: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &source)
    coder.field(2, &since)
    coder.field(3, &node)
  }
}
