public import Raft

/// The soft state that a node sends to all managers outside the log. It is rebuilt after a restart.
public struct Report: Hashable, Sendable {
  @Indirect public var description: NodeDescription
  /// A number that identifies the reporting process: after a restart the sequence begins again.
  public var process: UInt64
  /// The sequence rises with each report of one process.
  public var sequence: UInt64
  public var appliedIndex: Index
  /// The tasks' reports, sorted by task.
  public var tasks: [TaskReport] = []
  public var databases: [DatabaseObservation] = []
  /// The databases' positions that the log does not have yet.
  public var acknowledged: [AcknowledgedPosition] = []
  /// The caches' reports, sorted by name.
  public var caches: [CacheReport] = []
  /// The node's problems. The leader adds those of its controllers.
  public var problems: [Problem] = []
  /// The services' images that the node holds, or has failed to get; sorted.
  public var images: [ImageReport] = []
  /// The keys of the images that it is pulling for the first time. Nil if the node does not copy images.
  public var pullingImages: [String]?
  /// The keys of the images whose pull or launch failed recently through a fault of the node; sorted.
  public var refusedImages: [String] = []
  /// The one-off tasks, as in `Observation.oneOffs`.
  public var oneOffs: [TaskID] = []
  /// The digests of the `HTTPChallenge`s that the node's load balancer has accepted.
  public var challenges: [UInt64] = []
  /// The digests of the `RoutedHost`s that it serves.
  public var routes: [UInt64] = []
  public var volumeSteps: [VolumeStepReport] = []
  public var markedVolumes: [VolumeConfirmation] = []
  public var sharedMounts: [MountObservation] = []
  /// The anonymous volumes of the services that pass them on: see `ServiceState.passesOnVolumes`.
  public var anonymousVolumes: [AnonymousVolume] = []
  /// The container engine does not answer, so `tasks` may be out of date.
  public var lacksEngine = false
  /// The process has just started and has not asked the engine yet, so `tasks` lacks the orphans.
  public var awaitsEngine = false
  /// The network's report, or nil if the node has no part in the cluster network.
  @Indirect public var network: NetworkReport?
  /// The result of the outside probe, or nil if the node does not probe the outside, or has no result yet.
  public var outside: OutsideReport?
  public var ingresses: [IngressReport] = []
  /// The node's guard key: see `NodeDescription.guardKey`. Empty without an ingress.
  public var guardKey: [UInt8] = []
  /// The managers that this manager does not hear; sorted. Nil for a worker, and until it has listened for long enough.
  public var unheard: [String]?
  public var holds = HoldReport()
  /// The machine shuts down, and asks to be drained.
  public var isShuttingDown = false
  /// The memory limit of the cgroup that holds the node's containers; 0 if there is none, or it is not known.
  public var memoryLimitBytes: Int64 = 0

  public init(description: NodeDescription, process: UInt64, sequence: UInt64, appliedIndex: Index) {
    self.description = description
    self.process = process
    self.sequence = sequence
    self.appliedIndex = appliedIndex
  }

  public func holds(image key: String) -> Bool { images.contains { $0.image == key && $0.isThere } }
}
