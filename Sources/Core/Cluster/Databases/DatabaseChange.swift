public import Raft

/// A change to a database other than a step of its replication mode.
public enum DatabaseChange: Hashable, Sendable {
  // MARK: Operators
  /// Restarts these servers in place, the secondary first. An empty list means all.
  case restart(nodes: [String])
  /// Replaces the secondary's data with a full copy.
  case reinit(node: String)
  /// Ends a reinitialization. The secondary follows with its old data again.
  case cancelReinit
  /// Suspends failover and automatic starts, stops and copies.
  case pause
  case resume
  /// Removes the database from the cluster. Each node keeps its data under another name.
  case remove
  /// A step of an upgrade or a vacuum; some are the leader's.
  case maintenance(MaintenanceChange)
  // MARK: Decisions of the leader
  /// The result of validating `Database.parameterChange`.
  case validated(ParameterVerdict)
  /// The node has finished its part of `Database.request`, or no longer has one.
  case completed(request: Index, node: String)
  /// `Database.Condition.failed`, in this epoch.
  case failed(epoch: UInt64)
  /// `Database.Condition.conflict`, in this epoch.
  case conflict(epoch: UInt64, with: String)
  /// The condition has ended.
  case recovered
  /// Acknowledged commits reach this far, as the leader has heard in this epoch.
  case acknowledged(epoch: UInt64, WALPosition)
}

/// Deployed parameters that are not in force: Postgres has not validated them yet, or has rejected them.
public struct ParameterChange: Hashable, Sendable {
  /// The index of the deployment.
  public var id: Index
  public var parameters: [Setting]
  /// Postgres' reason; nil while the validation runs.
  public var rejection: FailureText?

  public init(id: Index, parameters: [Setting], rejection: FailureText? = nil) {
    self.id = id
    self.parameters = parameters
    self.rejection = rejection
  }
}

/// Whether Postgres starts with the parameters of a `ParameterChange`.
public struct ParameterVerdict: Hashable, Sendable {
  public var change: Index
  /// Nil if the parameters are valid.
  public var rejection: FailureText?

  public init(change: Index, rejection: FailureText?) {
    self.change = change
    self.rejection = rejection
  }
}

/// An operator's request that nodes carry out one after another.
public struct DatabaseRequest: Hashable, Sendable {
  public enum Kind: UInt64, Hashable, Sendable {
    case restart = 0
    case reinit = 1
  }

  /// The index of the request.
  public var id: Index
  public var kind: Kind
  /// The nodes that have not finished; it is the first one's turn.
  public var nodes: [String]

  public init(id: Index, kind: Kind, nodes: [String]) {
    self.id = id
    self.kind = kind
    self.nodes = nodes
  }
}

/// The record of a removed database. It is kept, because a node may return with the data at any time.
public struct RemovedDatabase: Hashable, Sendable {
  /// Data last used at or below this epoch is retired. A new database of the same name begins above it.
  public var epoch: UInt64

  /// Whether a node still has the removed database's directory in place.
  public func isPresent(in seen: DatabaseObservation) -> Bool { seen.epoch > 0 && seen.epoch <= epoch }
}

extension Database {
  /// Whether a node validates changed parameters: it has a server of this database, or may get one.
  public func isValidated(on node: Node) -> Bool {
    node.description.runsDatabases && (specification.zones.contains(node.zone) || members.contains(node.name))
  }
}

extension DatabaseChange {
  var summary: String {
    switch self {
    case .restart(let nodes): nodes.isEmpty ? "restart" : "restart on \(nodes.joined(separator: ", "))"
    case .reinit(let node): "reinitialize \(node)"
    case .cancelReinit: "cancel the reinitialization"
    case .failed: "its only complete copy does not serve"
    case .conflict(_, let node): "stopped, because \(node) has commits that the primary lacks"
    case .recovered: "its only complete copy serves again"
    case .acknowledged(_, let position): "acknowledged up to \(position)"
    case .pause: "pause"
    case .resume: "resume"
    case .remove: "remove"
    case .maintenance(let change): change.summary
    case .validated(let verdict):
      verdict.rejection.map { "parameters rejected: \($0.encoded)" } ?? "parameters accepted"
    case .completed(let request, let node): "request \(request) has ended on \(node)"
    }
  }
}
