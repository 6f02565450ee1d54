public import Raft

/// A step on one database server of this node. The epoch is the fence: the driver refuses an action whose
/// epoch is below one it has seen for the same database, across restarts.
public struct DatabaseAction: Hashable, Sendable {
  public enum Step: Hashable, Sendable {
    /// Makes a new, empty database and starts it as a primary.
    case initialize
    /// Starts the server on the existing data as a primary. The synchronous standby is set from the start, so
    /// that no commit that should be replicated is acknowledged without it.
    case startPrimary(synchronousStandby: String?)
    /// Replaces the local data with the primary's, by a rewind or a copy. Data that only a former primary had
    /// is preserved.
    case clone(from: Upstream)
    /// Starts the server as a standby of the primary, or points a running standby to it. Refused on evidence that the
    /// data cannot follow.
    case follow(Upstream)
    /// Lets standbys connect: makes the replication slot for the name, removes slots of others. Nil admits none.
    case admit(standby: String?)
    /// Sets the synchronous standby (nil: none), reloads, verifies the setting on a new connection, and
    /// writes a checkpoint as a barrier.
    case synchronize(standby: String?)
    /// Applies the specification to a running server without changing its replication role: parameters,
    /// client authentication and, on a primary, the owner's password. A standby is restarted if a parameter
    /// needs it; a primary reports the restart as pending.
    case configure(following: Upstream?)
    /// Shuts down with a checkpoint; clients are disconnected.
    case stop
    /// Ends WAL reception for good, replays what was received, becomes a primary without a synchronous name.
    case promote
    case maintain(MaintenanceStep)
    /// Stops the server of a removed database and renames its directory.
    case retire
  }

  @Indirect public var specification: DatabaseSpecification
  public var epoch: UInt64
  /// The data's identity, once known: a directory with another one is never started.
  public var systemIdentifier: UInt64?
  /// The major version of Postgres, if the log or the primary's report tells it.
  public var majorVersion: Int?
  public var step: Step

  /// Whether a server that has seen one epoch may take a step of another. A deposed leader's late step must
  /// not undo later steps (a fencing token; Kleppmann, 2016-02-08).
  public static func mayTake(epoch: UInt64, after seen: UInt64) -> Bool {
    epoch >= seen
  }

  /// The nodes that may connect for replication: names and addresses.
  public var members: [Member]
  /// `State.ownNetworks`. They may connect whatever the specification's clients are.
  public var ownNetworks: [IPPrefix] = []
  /// The value of `State.restoresOpenSegments`. The server then need not close a WAL segment each minute.
  public var reliesOnOpenSegment = false

  public struct Member: Hashable, Sendable {
    public var node: String
    public var address: String

    public init(node: String, address: String) {
      self.node = node
      self.address = address
    }
  }

  /// Where a standby gets its WAL, and under which name.
  public struct Upstream: Hashable, Sendable {
    public var address: String
    public var port: Int
    public var standbyName: String

    public init(address: String, port: Int, standbyName: String) {
      self.address = address
      self.port = port
      self.standbyName = standbyName
    }
  }

  /// Whether the data that a copy replaces is kept in full, because it may hold commits that exist nowhere
  /// else (`DatabaseCopies.Verdict.replace`).
  public var keepsFormerData: Bool
  /// The `DatabaseRequest` that this `stop` or `clone` carries out; the driver records it. Such a clone never rewinds.
  public var request: Index?
  /// A `stop` of a server that is replaced or hung: it does not begin with a checkpoint.
  public var isUrgent = false
  /// The token of the restored data that `initialize` starts from, instead of an empty database.
  public var seed: String?

  public init(
    specification: DatabaseSpecification, epoch: UInt64, systemIdentifier: UInt64?, step: Step,
    members: [Member], keepsFormerData: Bool = false
  ) {
    self.keepsFormerData = keepsFormerData
    self.specification = specification
    self.epoch = epoch
    self.systemIdentifier = systemIdentifier
    self.step = step
    self.members = members
  }
}
