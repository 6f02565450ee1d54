public import Timing
public import WireFormat

/// A volume that Docker has made for a task, from the image's `VOLUME` or from a mount without a source.
///
/// The driver never deletes it with its container. The reconciler passes it to the slot's next task, keeps it, or has it
/// deleted.
public struct AnonymousVolume: Hashable, Sendable {
  /// Docker's name for the volume.
  public var name: String
  public var service: ServiceName
  public var slot: Int
  /// The path in the container, without repeated or trailing slashes.
  public var target: String
  /// The task for which the volume was made.
  public var firstTask: TaskID
  /// The task whose container has the volume, or had it last.
  public var task: TaskID
  /// Whether the volume holds more than Docker's copy of the image's files, or the driver cannot tell. While
  /// the task runs, the driver learns that with a delay.
  public var isWritten = false
  /// When its container was gone, in milliseconds since 1970; nil while the container exists. On one node, a later
  /// release always has a higher value.
  public var keptMilliseconds: Int64?
  /// Another volume of its slot and path was released later on this node, so this one is never passed on.
  public var isSuperseded = false
  /// Whether one of the volume's tasks has worked: see `TaskEnd.hasWorked`.
  public var hasWorked = false

  public init(name: String, target: String, task: TaskID, identity: TaskIdentity) {
    self.name = name
    service = identity.service
    slot = identity.slot
    self.target = Self.normalized(target)
    firstTask = task
    self.task = task
  }

  public var isKept: Bool { keptMilliseconds != nil }

  public func isOf(_ service: ServiceName, slot: Int) -> Bool { self.slot == slot && self.service == service }

  /// Whether both volumes were made for the same path of the same slot.
  public func sharesPlace(with other: Self) -> Bool {
    isOf(other.service, slot: other.slot) && target == other.target
  }

  public static func normalized(_ path: String) -> String {
    "/" + path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
  }
}

extension AnonymousVolume {
  /// How the container of a volume's task has ended.
  public struct TaskEnd: Hashable, Sendable {
    private static let provenAfter = Duration.seconds(600)

    /// Whether the task never started, exited with an error, or had not passed its health check when it was
    /// stopped.
    public var hasFailed: Bool
    public var runTime: Duration

    public init(hasFailed: Bool, runTime: Duration) {
      self.hasFailed = hasFailed
      self.runTime = runTime
    }

    /// Whether the task has worked. False for the tasks of a crash loop, whose volumes are worth less than
    /// that of the task before them.
    public var hasWorked: Bool { !hasFailed || runTime >= Self.provenAfter }
  }
}

// A node's list of volumes, which the driver and its model change in the same way.
extension [AnonymousVolume] {
  /// Notes that a task's container has a volume, which is new or inherited.
  public mutating func noteMounted(_ volume: AnonymousVolume) {
    guard let place = firstIndex(where: { $0.name == volume.name }) else { return append(volume) }
    self[place].task = volume.task
    self[place].keptMilliseconds = nil
    self[place].isSuperseded = false
  }

  /// Notes that a volume's container is gone.
  ///
  /// - Parameter end: nil if the container was removed by somebody else.
  public mutating func noteReleased(
    _ name: String, isWritten: Bool, after end: AnonymousVolume.TaskEnd?, atMilliseconds now: Int64
  ) {
    guard let place = firstIndex(where: { $0.name == name && !$0.isKept }) else { return }
    let latest = compactMap(\.keptMilliseconds).max() ?? 0
    for other in indices where self[other].isKept && self[other].sharesPlace(with: self[place]) {
      self[other].isSuperseded = true
    }
    self[place].keptMilliseconds = Swift.max(now, latest + 1)
    if isWritten { self[place].isWritten = true }
    if end?.hasWorked ?? true { self[place].hasWorked = true }
  }
}

extension AnonymousVolume: WireRecord {
  public static let blank = Self(name: "", target: "", task: TaskID(0), identity: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &service, required: "a volume's service")
    coder.field(3, &slot)
    coder.field(4, &target)
    coder.field(5, &firstTask, required: "a volume's first task")
    coder.field(6, &task, required: "a volume's task")
    coder.field(7, &isWritten)
    let kept = coder.value(8, keptMilliseconds ?? 0)
    keptMilliseconds = kept == 0 ? nil : kept
    coder.field(9, &isSuperseded)
    coder.field(10, &hasWorked)
    coder.skipUnknownFields()
  }
}
