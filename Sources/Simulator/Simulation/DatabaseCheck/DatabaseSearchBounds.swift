import Timing

/// How much may happen in an exhaustive search of the database protocol. Nodes return, links heal, delays end and
/// time passes without a bound.
public struct DatabaseSearchBounds: Hashable, Sendable {
  /// How often each kind of event may still happen.
  public struct Budget: Hashable, Sendable {
    /// Commits of clients.
    public var commits: UInt8 = 0
    /// Power cuts of one of the three nodes.
    public var crashes: UInt8 = 0
    /// Ends of a manager or of a server alone.
    public var kills: UInt8 = 0
    /// Cuts of one link, or of both links of a node.
    public var cuts: UInt8 = 0
    /// Snapshots of a data node, each of which may be put back once while the node is off.
    public var reverts: UInt8 = 0
    /// Runs of `tercet db promote`.
    public var switchovers: UInt8 = 0
    /// Runs of a command that the status names, before the faults have ended.
    public var remedies: UInt8 = 0
    /// Steps that fail, before or after their effect.
    public var failures: UInt8 = 0
    /// Times that a node's reports, log, observations or steps, or the WAL stream, stand still.
    public var delays: UInt8 = 0

    public init() {}
  }

  public var budget = Budget()
  /// Whether a database goes on without its secondary after 2 s, or never.
  public var relaxes = true
  /// Whether everything that the cluster can do next is tried in every order. Otherwise only a delay changes the order.
  public var triesEveryOrder = false
  /// Whether time also passes in jumps of 1 s and 6 s, or only in jumps that outlast every timeout.
  public var hasShortJumps = false

  public init() {}

  /// The jumps that may happen, by their place in `jumps`, from 1.
  var jumps: ClosedRange<UInt8> { hasShortJumps ? 1...3 : 3...3 }

  /// The jumps of time. The first outlasts only the delay of a failover, the second all timeouts but those of 30 s, and the
  /// third all.
  static let jumps: [Duration] = [.seconds(1), .seconds(6), .seconds(90)]

  /// Describes a bound that is out of range; nil if all are valid.
  public var diagnostic: String? {
    if budget.commits > SmallWAL.mostCommits { return "commits must be from 0 to \(SmallWAL.mostCommits)" }
    let counts = [
      budget.crashes, budget.kills, budget.cuts, budget.reverts, budget.switchovers, budget.remedies,
      budget.failures, budget.delays,
    ]
    return counts.contains { $0 > 3 }
      ? "the count of each kind of event but commits must be from 0 to 3" : nil
  }
}

/// One of several narrow searches of the database protocol that together cover what would be too large for one.
/// Each has at least a commit, a crash and a revert.
public struct DatabaseSearchSlice: Sendable {
  /// A short description.
  public let name: String
  public let bounds: DatabaseSearchBounds

  private init(_ name: String, _ change: (inout DatabaseSearchBounds) -> Void) {
    var bounds = DatabaseSearchBounds()
    bounds.budget.commits = 1
    bounds.budget.crashes = 1
    bounds.budget.reverts = 1
    change(&bounds)
    self.name = name
    self.bounds = bounds
  }

  /// These slices take seconds.
  public static let small: [DatabaseSearchSlice] = [
    DatabaseSearchSlice("two crashes") { $0.budget.crashes = 2 },
    DatabaseSearchSlice("a failed step, with short jumps") {
      $0.budget.failures = 1
      $0.hasShortJumps = true
    },
    DatabaseSearchSlice("a delay") { $0.budget.delays = 1 },
  ]

  /// These slices take minutes together.
  public static let large: [DatabaseSearchSlice] = [
    DatabaseSearchSlice("a switchover") { $0.budget.switchovers = 1 },
    DatabaseSearchSlice("a cut") { $0.budget.cuts = 1 },
    DatabaseSearchSlice("a killed manager or server") { $0.budget.kills = 1 },
    DatabaseSearchSlice("two crashes, never relaxing") {
      $0.budget.crashes = 2
      $0.relaxes = false
    },
  ]
}
