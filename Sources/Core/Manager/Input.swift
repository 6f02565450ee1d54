public import Cluster
public import Raft

extension Manager {
  /// Everything that can happen to a manager.
  public enum Input: Sendable {
    /// Time has passed; due at `nextDeadline`, harmless at any other moment.
    case timer
    /// The wall clock in milliseconds since 1970, for the history and for schedules.
    case wallClock(milliseconds: Int64)
    /// Frames from an authenticated manager, in the order they came, and the disk that it runs on.
    case received(from: NodeID, disk: Incarnation, frames: [[UInt8]])
    /// The connection to a manager broke.
    case disconnected(NodeID)
    /// A manager rejects this one, because its log records this one's removal (`Effect.managers`).
    case dismissed(by: NodeID)
    /// Clients' intents. Those that wait together are given together: they share a write.
    case submit([Submission])
    /// Purges from the zone endpoint or from clients, batched like intents.
    case purge([PurgeRequest])
    /// A client requests a linearizable read.
    case barrier(token: UInt64)
    /// All writes up to and including this one are durable.
    case stored(WriteID)
    case writeFailed(WriteID, reason: String)
    /// A local action ended.
    case finished(ActionID, ActionResult)
    /// A local driver saw something.
    case observed(Observation)
  }

  /// An intent of a client, whose answer bears the token: the caller's, unique within the process.
  public struct Submission: Sendable {
    public var token: UInt64
    public var request: RequestID
    public var origin: String
    public var intent: Intent

    public init(token: UInt64, request: RequestID, origin: String, intent: Intent) {
      self.token = token
      self.request = request
      self.origin = origin
      self.intent = intent
    }
  }

  public struct PurgeRequest: Sendable {
    public var token: UInt64
    public var origin: String
    public var purges: [Purge]
    /// How many wait for the answer.
    public var clients: Int

    public init(token: UInt64, origin: String, purges: [Purge], clients: Int = 1) {
      self.token = token
      self.origin = origin
      self.purges = purges
      self.clients = clients
    }
  }

  /// The number of a local action, unique within the process.
  public typealias ActionID = UInt64

  /// The actions that a manager asks its host to carry out. Most are frames, so the larger cases are indirect.
  public enum Effect: Sendable {
    /// To the log store; answered by `Input.stored` or `.writeFailed`.
    indirect case write(Write)
    /// A frame to another manager; it may get lost.
    case send(to: NodeID, [UInt8])
    /// To a client.
    indirect case answer(UInt64, Answer)
    /// To a local driver; answered by `Input.finished`.
    indirect case perform(ActionID, Action)
    /// To the local drivers, whenever the settings change.
    indirect case configureDrivers(DriverSettings)
    /// The addresses of workers and joined managers, and the removed identities.
    case managers(joined: [ManagerMember], removed: [NodeID])
    /// The committed state, just confirmed, lets this node serve the database: see `PrimaryFence`.
    case renewLease(database: String, tolerance: Tolerance)
    /// The node's state was just confirmed, so its part in the ingresses is current: see `IngressFence`.
    case renewIngressLease(Tolerance)
    /// The view has changed.
    case changed
    /// For the log of the process, and for monitoring.
    indirect case event(ClusterEvent)
    /// The manager has stopped for good and does nothing more.
    case halted(reason: String)
    /// An invariant does not hold. Emitted only with `Configuration.checksAssertions`.
    case assertionFailed(String)
  }

  /// The reply to a client.
  public enum Answer: Hashable, Sendable {
    /// The intent was committed and applied here.
    case applied(Applied)
    /// The purges were committed.
    case purged
    /// The state holds everything that was acknowledged before the question.
    case current
    /// No majority confirmed it in time. It may yet be applied.
    case noQuorum
    /// Too many requests are pending; nothing was changed.
    case overloaded
    case stopped(reason: String)
  }
}

extension Manager.Effect {
  static func event(_ kind: ClusterEvent.Kind, _ resource: ResourceID, _ reason: String) -> Self {
    .event(ClusterEvent(kind, resource, reason: FailureText(reason)))
  }
}
