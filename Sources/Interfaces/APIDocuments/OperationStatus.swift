public import Cluster
internal import Timing

/// An operation that is under way: see `ClusterOperation`. Property names are the JSON keys.
public struct OperationStatus: Hashable, Codable, Sendable {
  /// The operation's ID, such as `volume-move:shop/zeo:812`.
  public var id: String
  /// The operation's kind. Later versions may add kinds.
  public var kind: String
  public var subject: String
  /// The summary is worded for people, as are `phase` and `claims`.
  public var summary: String
  public var phase: String
  public var claims: [String]
  public var nodes: [String]
  /// Who began the operation; missing if the history does not say.
  public var owner: String?
  /// The time until the limit of the operation's phase; missing if that has none.
  public var remainingSeconds: Int?
  public var stopsServices: Bool
  /// A drain of one of its nodes waits for it.
  public var occupiesNodes: Bool
  public var cancellable: Bool

  package init(_ operation: ClusterOperation) {
    id = "\(operation.id)"
    kind = operation.kind.rawValue
    subject = operation.subject
    summary = operation.id.summary
    phase = operation.phase
    claims = operation.claims.map(\.description)
    nodes = operation.nodes
    owner = operation.owner
    remainingSeconds = operation.deadline.map { $0.remaining.milliseconds / 1_000 }
    stopsServices = operation.stopsServices
    occupiesNodes = operation.kind.occupiesNodes
    cancellable = operation.isCancellable
  }

  /// The operation's kind, or nil for a kind of a later version.
  package var knownKind: ClusterOperation.Kind? { ClusterOperation.Kind(rawValue: kind) }
}

/// `GET /v1/operations`. Property names are the JSON keys.
public struct OperationList: Hashable, Codable, Sendable {
  /// How an operation has ended.
  public struct Ended: Hashable, Codable, Sendable {
    public var id: String
    /// Whether the operation has succeeded; missing if the cluster has no record of it.
    public var succeeded: Bool?
    /// The result, for people.
    public var message: String

    package init(id: String, succeeded: Bool?, message: String) {
      self.id = id
      self.succeeded = succeeded
      self.message = message
    }
  }

  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  public var operations: [OperationStatus]
  /// The operation that the parameter `id` names, unless it is under way.
  public var ended: Ended?

  package init(appliedIndex: UInt64, operations: [OperationStatus]) {
    self.appliedIndex = appliedIndex
    self.operations = operations
  }
}

/// The intent `{"cancelOperation": "ID"}`. See `State.refusal(toCancel:)`.
public struct OperationCancellation: Hashable, Sendable {
  package let id: ClusterOperation.ID
  let intent: Intent

  /// Returns nil if that kind cannot be cancelled.
  public init?(_ id: ClusterOperation.ID) {
    guard let intent = id.cancellation else { return nil }
    self.id = id
    self.intent = intent
  }
}
