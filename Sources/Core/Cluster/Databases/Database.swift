/// A position in Postgres' write-ahead log, in bytes; written as two hexadecimal halves, `16/B374D848`.
public struct LSN: Hashable, Comparable, Sendable, CustomStringConvertible {
  public var rawValue: UInt64

  public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  public init?(_ text: String) {
    let halves = text.split(separator: "/", omittingEmptySubsequences: false)
    guard halves.count == 2, let high = UInt32(halves[0], radix: 16), let low = UInt32(halves[1], radix: 16)
    else { return nil }
    rawValue = UInt64(high) << 32 | UInt64(low)
  }

  public var description: String {
    String(rawValue >> 32, radix: 16, uppercase: true) + "/"
      + String(rawValue & 0xffff_ffff, radix: 16, uppercase: true)
  }

  public static func < (left: LSN, right: LSN) -> Bool { left.rawValue < right.rawValue }
}

/// The replicated state of a database. Every step raises the epoch; an intent or an action that expects
/// another epoch is refused. The secondary may be promoted only from `sync` or `stopped`.
public struct Database: Hashable, Sendable {
  public var specification: DatabaseSpecification
  /// The stack whose file holds it.
  public var stack: String
  public var epoch: UInt64
  public var mode: Mode
  /// The epoch at which the present secondary began to follow: part of its standby name.
  public var incarnation: UInt64
  /// Postgres' own identity of the data (pg_control), known once the first primary is up; every copy has it.
  public var systemIdentifier: UInt64?
  /// An incomplete copy took over (`Intent.takeOver`), so other nodes' data may hold commits that exist
  /// nowhere else.
  public var lacksCommits = false
  /// The nodes that had a complete copy then, and have not followed since; none below `FeatureLevel.namesCompleteCopies`.
  public var formerCopies: [String] = []
  /// No failover, and no automatic start, stop or copy.
  public var isPaused = false
  /// The major version of Postgres; nil until the first upgrade.
  public var majorVersion: Int?
  public var upgrade: DatabaseUpgrade?
  public var vacuum: VacuumRun?
  public var parameterChange: ParameterChange?
  public var request: DatabaseRequest?
  /// The latest changes of mode, oldest first.
  public var transitions: [DatabaseTransition] = []
  public var backups = Backups()
  /// The epoch in which the leader found that the only complete copy does not serve, although its node is reachable.
  public var failedEpoch: UInt64?

  public init(specification: DatabaseSpecification, stack: String, epoch: UInt64, mode: Mode) {
    self.specification = specification
    self.stack = stack
    self.epoch = epoch
    self.mode = mode
    incarnation = 0
  }

  /// The replication mode. The strings are node names.
  public enum Mode: Hashable, Sendable {
    /// No node is chosen yet.
    case waiting
    /// The node makes a new, empty database.
    case initializing(primary: String)
    /// One copy; commits are not replicated.
    case solo(primary: String)
    /// The secondary is being made or is catching up; commits do not wait for it yet.
    case syncing(primary: String, secondary: String)
    /// Every commit waits for the secondary: it may be promoted.
    case sync(primary: String, secondary: String)
    /// The first half of a planned switchover: the old primary shuts down.
    case switching(from: String, to: String)
    /// The old primary has shut down, and its last record ends at `at`. The secondary must receive the WAL up
    /// to there.
    case stopped(from: String, to: String, at: LSN)
    /// The node becomes the primary. `from` follows it afterwards: without a rewind after a switchover.
    case promoting(primary: String, from: String)
  }
}

extension Database.Mode {
  var primary: String? {
    switch self {
    case .solo(let primary), .syncing(let primary, _), .sync(let primary, _): primary
    case .waiting, .initializing, .switching, .stopped, .promoting: nil
    }
  }
}

extension Database {
  /// The node that may accept writes in this mode; nil while none may.
  public var primary: String? { mode.primary }

  /// Whether the node's server may answer clients as the primary: no other is, or is being promoted.
  public func mayServe(on node: String) -> Bool {
    switch mode {
    case .waiting, .stopped: false
    case .initializing(let primary), .solo(let primary), .syncing(let primary, _), .sync(let primary, _),
      .switching(let primary, _), .promoting(let primary, _):
      primary == node
    }
  }

  /// Whether the database is in a transitional mode.
  public var isMoving: Bool {
    switch mode {
    case .initializing, .syncing, .switching, .stopped, .promoting: true
    case .waiting, .solo, .sync: false
    }
  }

  /// The nodes that hold every commit which was acknowledged.
  var completeCopies: [String] {
    switch mode {
    case .waiting: []
    case .initializing(let node), .solo(let node), .syncing(let node, _), .promoting(let node, _): [node]
    case .sync, .switching, .stopped: members
    }
  }

  /// Whether the only complete copy does not serve, so that an operator may replace it by an incomplete one.
  public var hasFailed: Bool { failedEpoch == epoch }

  /// Whether the node that was being promoted has to stop, so that the old primary can resume.
  public var isAbandoningPromotion: Bool {
    guard case .promoting = mode, let last = transitions.last else { return false }
    return last.epoch == epoch && last.reason == .promotionAbandoned
  }

  /// Whether a recovery has left it unknown which copies are complete: the log may have missed that a primary
  /// continued without its secondary.
  public var isInDoubt: Bool { lacksCommits && formerCopies.isEmpty }

  /// Whether a node's old data may hold commits that exist nowhere else. Such data is kept in full.
  public func mayHoldLostCommits(on node: String) -> Bool {
    lacksCommits && (formerCopies.isEmpty || formerCopies.contains(node))
  }

  /// All nodes that have a part in this mode.
  public var members: [String] {
    switch mode {
    case .waiting: []
    case .initializing(let primary), .solo(let primary): [primary]
    case .syncing(let primary, let secondary), .sync(let primary, let secondary): [primary, secondary]
    case .switching(let from, let to), .stopped(let from, let to, _): [from, to]
    case .promoting(let primary, let from): [primary, from]
    }
  }

  /// The name under which a node's server connects as a standby. It includes the epoch at which the server
  /// joined, so that no other server, and no earlier incarnation of this one, counts as the synchronous
  /// secondary.
  public static func standbyName(node: String, epoch: UInt64) -> String {
    let safe = node.utf8.map { $0.isWordCharacter ? $0 : UInt8(ascii: "_") }
    return "tercet_\(String(decoding: safe, as: UTF8.self))_\(epoch)"
  }

  /// The name under which a primary's data is copied. No standby has this name.
  public static let copyName = "tercet_copy"
}

/// One transition of the database's state machine, proposed by the leader.
public struct DatabaseStep: Hashable, Sendable {
  public var database: String
  /// The epoch that the proposer saw. The step is refused in any other epoch.
  public var expectedEpoch: UInt64
  public var mode: Database.Mode
  public var systemIdentifier: UInt64?
  /// Nil below `FeatureLevel.operatesDatabases`.
  public var reason: DatabaseTransition.Reason?

  public init(database: String, expectedEpoch: UInt64, mode: Database.Mode, systemIdentifier: UInt64? = nil) {
    self.database = database
    self.expectedEpoch = expectedEpoch
    self.mode = mode
    self.systemIdentifier = systemIdentifier
  }
}
