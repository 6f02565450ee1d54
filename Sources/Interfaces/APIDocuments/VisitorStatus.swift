public import Cluster

/// Whether visitors can be served, by the nodes' reports and the answering manager's uptime checks. Property names are
/// the JSON keys.
public struct VisitorStatus: Hashable, Codable, Sendable {
  public enum State: OpenEnum {
    /// Nothing is known against serving through `nodes`. Whether visitors are sent there is not observed.
    case ready
    /// Some requests may fail.
    case impaired
    /// No published service has a ready task.
    case down
    /// No quorum has confirmed the status.
    case unknown
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .ready: "ready", .impaired: "impaired", .down: "down", .unknown: "unknown",
    ]
  }

  public var state: State
  /// Sentences for people, with the evidence.
  public var summary: String
  /// The nodes that can take visitors; sorted.
  public var nodes: [String]

  package init(_ state: State, _ summary: String, nodes: [String] = []) {
    self.state = state
    self.summary = summary
    self.nodes = nodes
  }
}
