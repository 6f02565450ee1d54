public import Raft

/// What a node tells all managers, beside the log: soft, rebuilt after any restart.
public struct Report: Hashable, Sendable {
  public var description: NodeDescription
  /// A number of the reporting process alone: after a restart the sequence begins anew.
  public var process: UInt64
  /// Rises with each report of one process.
  public var sequence: UInt64
  public var appliedIndex: Index
  /// Sorted by task.
  public var tasks: [TaskReport]
  public var databases: [DatabaseObservation]
  /// Sorted by name.
  public var caches: [CacheReport]
  /// What does not work on the node, for people.
  public var problems: [String]
  /// Of the images that updates wait for before they stop a task those that were tried here; sorted.
  public var images: [ImageReport]
  /// Its container engine does not answer: what it says of tasks was so before.
  public var lacksEngine: Bool
  /// Nil if the node has no part in the cluster network.
  public var network: NetworkReport?
  /// Nil if the node does not probe the outside, or has no result yet.
  public var outside: OutsideReport?
  /// The machine shuts down, and asks to be drained.
  public var isShuttingDown = false

  public init(description: NodeDescription, process: UInt64, sequence: UInt64, appliedIndex: Index) {
    self.description = description
    self.process = process
    self.sequence = sequence
    self.appliedIndex = appliedIndex
    tasks = []
    databases = []
    caches = []
    problems = []
    images = []
    lacksEngine = false
  }
}
