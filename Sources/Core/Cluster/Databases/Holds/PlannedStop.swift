public import Raft

/// A node's announcement that it will stop a working database server, for a switchover or a restart.
///
/// Every node then holds new requests and connections to the services that use the database, and reports when their
/// running requests have finished. Those may need new database connections, which are therefore held last.
/// Nothing of this is in the log: a lost announcement or acknowledgement costs requests or time, never a commit.
public struct PlannedStop: Hashable, Sendable {
  /// The operation for which the server stops.
  public enum Cause: Hashable, Sendable {
    case switchover
    /// `request` is the ID of the operator's `DatabaseRequest`: a log index, so never 0.
    case restart(request: Index)
  }

  public struct ID: Hashable, Sendable {
    public var database: String
    /// The database's epoch when the stop was planned.
    public var epoch: UInt64
    public var cause: Cause
    /// The stop of a secondary concerns only the clients of the replica address.
    public var isPrimary: Bool

    public init(database: String, epoch: UInt64, cause: Cause = .switchover, isPrimary: Bool = true) {
      self.database = database
      self.epoch = epoch
      self.cause = cause
      self.isPrimary = isPrimary
    }
  }

  public enum Phase: UInt64, Hashable, Sendable {
    /// The primary writes a checkpoint, so that its shutdown is short, and waits for its successor's replay.
    /// Nothing is held yet.
    case preparing = 0
    /// New requests are held, and running ones finish.
    case draining = 1
    /// New database connections are held too, and short sessions finish.
    case closing = 3
    case stopping = 2
  }

  /// The longest that a stop waits for its checkpoint.
  public static let prepareWithin = Duration.seconds(5)
  /// The longest that a stop waits for running requests and for the nodes' acknowledgements.
  public static let drainWithin = Duration.seconds(10)
  /// The hold of database connections gets the rest of `drainWithin`, and this much more.
  public static let closeWithin = Duration.seconds(1)
  /// The longest that a node holds requests for one stop.
  public static let holdLimit = Duration.seconds(30)

  public var id: ID
  public var phase: Phase

  public init(id: ID, phase: Phase) {
    self.id = id
    self.phase = phase
  }
}

/// A node's part in planned stops, in its report.
public struct HoldReport: Hashable, Sendable {
  /// The node's hold for one stop.
  public struct Hold: Hashable, Sendable {
    public var stop: PlannedStop.ID
    /// The services whose tasks on this node use the database, sorted.
    public var services: [ServiceName]
    /// The requests that the held services still run on this node; nil until the hold is in force.
    public var running: Int?
    /// The held services that requests still reach on this node, on open TCP connections or past the load balancer;
    /// sorted.
    public var partlyHeld: [ServiceName] = []
    /// Whether new connections to the server are held, and none has just begun.
    public var isClosed = false

    public init(stop: PlannedStop.ID, services: [ServiceName], running: Int?) {
      self.stop = stop
      self.services = services
      self.running = running
    }
  }

  /// The stops of this node's own servers.
  public var stops: [PlannedStop] = []
  public var holds: [Hold] = []

  public init() {}

  public var isEmpty: Bool { stops.isEmpty && holds.isEmpty }

  public func hold(for stop: PlannedStop.ID) -> Hold? { holds.first { $0.stop == stop } }
}

extension [HoldReport.Hold] {
  /// A clause for a sentence about the held services that names the exceptions; empty if there are none.
  public var exceptions: String {
    let names = Set(flatMap(\.partlyHeld)).sorted().map(\.description).joined(separator: ", ")
    return names.isEmpty ? "" : "; not held: open TCP connections or direct traffic to \(names)"
  }
}
