public import Raft

/// The soft state that a node sends to all managers outside the log. It is rebuilt after a restart.
public struct Report: Hashable, Sendable {
  @Indirect public var description: NodeDescription
  /// Identifies the reporting process: after a restart the sequence begins again.
  public var process: UInt64
  /// Rises with each report of one process.
  public var sequence: UInt64
  public var appliedIndex: Index
  /// Sorted by name.
  public var caches: [CacheReport] = []
  @usableFromInline var fields = CopyOnWrite(Fields())

  /// The other properties. They are one reference, because reports are copied often.
  @usableFromInline
  struct Fields: Hashable, Sendable {
    /// Sorted by task.
    @usableFromInline var tasks: [TaskReport] = []
    @usableFromInline var databases: [DatabaseObservation] = []
    /// The databases' positions that the log does not have yet.
    @usableFromInline var acknowledged: [AcknowledgedPosition] = []
    /// The node's problems. The leader adds those of its controllers.
    @usableFromInline var problems: [Problem] = []
    /// The results of pulling the images that stop-first updates wait for; sorted.
    @usableFromInline var images: [ImageReport] = []
    /// The keys of the images whose pull or launch failed recently through a fault of the node; sorted.
    @usableFromInline var refusedImages: [String] = []
    /// As in `Observation.oneOffs`.
    @usableFromInline var oneOffs: [TaskID] = []
    /// The digests of the `HTTPChallenge`s that the node's load balancer has accepted.
    @usableFromInline var challenges: [UInt64] = []
    @usableFromInline var volumeSteps: [VolumeStepReport] = []
    /// The container engine does not answer, so `tasks` may be out of date.
    @usableFromInline var lacksEngine = false
    /// Nil if the node has no part in the cluster network.
    @usableFromInline var network: NetworkReport?
    /// Nil if the node does not probe the outside, or has no result yet.
    @usableFromInline var outside: OutsideReport?
    @usableFromInline var ingresses: [IngressReport] = []
    /// See `NodeDescription.guardKey`. Empty without an ingress.
    @usableFromInline var guardKey: [UInt8] = []
    /// The managers that this manager does not hear; sorted. Nil for a worker, and until it has listened for long enough.
    @usableFromInline var unheard: [String]?
    @usableFromInline var holds = HoldReport()
    /// The machine shuts down, and asks to be drained.
    @usableFromInline var isShuttingDown = false
  }

  public init(description: NodeDescription, process: UInt64, sequence: UInt64, appliedIndex: Index) {
    self.init(
      sharing: Indirect(wrappedValue: description), process: process, sequence: sequence,
      appliedIndex: appliedIndex)
  }

  package init(
    sharing description: Indirect<NodeDescription>, process: UInt64, sequence: UInt64, appliedIndex: Index
  ) {
    _description = description
    self.process = process
    self.sequence = sequence
    self.appliedIndex = appliedIndex
  }

  /// `description` as one reference.
  package var sharedDescription: Indirect<NodeDescription> {
    get { _description }
    set { _description = newValue }
  }
}

extension Report {
  /// Whether the node's committed description is the reported one.
  package func describes(_ node: Node) -> Bool { node.hasDescription(_description) }
}
