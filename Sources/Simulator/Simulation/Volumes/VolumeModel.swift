import Cluster
import Raft

/// The volumes of one machine, and its driver.
struct VolumeHost: Sendable {
  struct Directory: Sendable {
    var content = VolumeHistory.empty
    var mark: UInt64?
    /// The log's last entry when a move or a restore put it here.
    var installedAt: Index = 0
    /// The managers were recovered since it got its mark.
    var predatesRecovery = false
  }

  struct Work: Sendable {
    let step: VolumeStep
    /// The start, by the machine's clock.
    let beganAt: Instant
    var endsAt: Instant
    var attempts = 0
    /// The commit with which a fill's last pass ends.
    var row: UInt64?
    var outcome: BackupOutcome?
  }

  /// The driver ends with its manager's process.
  struct Driver: Sendable {
    let life: Int
    /// The work, in the plan's order.
    var work: [Work] = []
    var watched: [VolumeProof] = []
    var nextSurvey = Instant.never
    var sightings: [VolumeSighting] = []
  }

  /// The directories, by volume.
  var directories = SmallMap<String, Directory>()
  /// Complete data beside the volumes, by token and volume.
  var staged: [String: [String: Int]] = [:]
  /// The tokens under which data was replaced or set aside.
  var kept: Set<String> = []
  /// The containers that were started with volumes. Looked up only.
  var users: [TaskID: VolumeUser] = [:]
  var driver: Driver?
  /// The machine has no `VolumeLayout.boundFile`.
  var lacksFile = false

  mutating func create(_ volume: String) { directories[volume] = directories[volume] ?? Directory() }

  func content(of volume: String) -> Int { directories[volume]?.content ?? VolumeHistory.empty }

  /// Whether the machine has the volume. False for the empty directory that is left when data is set aside.
  func has(_ volume: String) -> Bool {
    content(of: volume) != VolumeHistory.empty || directories[volume]?.mark != nil
  }

  func mark(of volume: String) -> VolumeMark {
    directories[volume].map { $0.mark.map(VolumeMark.epoch) ?? .unmarked } ?? .absent
  }
}

/// A container with volumes.
struct VolumeUser: Sendable {
  let task: DesiredTask
  let machine: Int
  let mounts: [Mount]
  let placedAt: Instant

  func mounts(_ volume: String, writing: Bool = false) -> Bool {
    mounts.contains { $0.source == volume && !(writing && $0.isReadOnly) }
  }
}

/// Which data is a volume's newest. It follows the containers' writes and the operators' decisions, and not the homes in
/// the state. Content is a number that each write replaces.
struct VolumeHistory: Sendable {
  static let empty = 0

  /// The contents that a container may find: two while a restore is installed and not yet recorded, and none while only a
  /// backup has the data. Nil until a writer begins with whatever it finds.
  var newest: [Int]?
  /// The last time that the volume's data was given up, with all tasks until then but those on the `keeper`.
  var decision: (time: Instant, index: Index, keeper: Int?)?
  /// When the first writer was placed. A reader that was placed before could not know where the data would be.
  var firstPlacedAt: Instant?
  /// The entry since which the log knows that the data has a mark.
  var confirmedAt: Index?
  /// The mark of the newest data, if that was deleted.
  var deletedMark: UInt64?
  /// The machines on which the newest data was deleted.
  var deletedOn: [Int] = []
  var wasDeleted = false
  /// Whether the volume has awaited a restore.
  var wasAwaited = false
  /// The volume's newest backup, and the cluster that made it.
  var backup: (cluster: String, point: RestorePoint)?

  func allows(_ content: Int) -> Bool { newest?.contains(content) ?? true }

  /// A node that is cut off cannot stop a container that was given up, so it is not checked and its writes do not count.
  func follows(_ user: VolumeUser) -> Bool {
    decision.map { user.placedAt > $0.time || user.machine == $0.keeper } ?? true
  }
}

/// The volumes of all machines, and the truth about their data.
struct VolumeModel: Sendable {
  /// The hosts, by machine; empty if the scenario has no volume.
  var hosts: [VolumeHost] = []
  /// The histories, by Docker's name for the volume.
  var histories = SmallMap<String, VolumeHistory>()
  /// The log's tasks as last seen, and when each appeared.
  var tasks: SortedMap<TaskID, DesiredTask>?
  var placements: [TaskID: Instant] = [:]
  /// The requests that give data up if the log accepts them.
  var pending: [(request: RequestID, intent: Intent)] = []
  /// By volume, the last restore that was told to install its data.
  var openings = SmallMap<String, BackupRun>()
  /// The tokens of restores in place.
  var restores: Set<String> = []
  /// The last entry that survived a recovery.
  var recoveredAt: Index = 0
  /// The phases that were counted.
  var counted: Set<String> = []
  private var lastContent = VolumeHistory.empty

  var isActive: Bool { !hosts.isEmpty }

  subscript(volume: String) -> VolumeHistory {
    get { histories[volume] ?? VolumeHistory() }
    set { histories[volume] = newValue }
  }

  mutating func newContent() -> Int {
    lastContent += 1
    return lastContent
  }

  /// The machines that have a volume's newest data.
  func holders(of volume: String) -> [Int] {
    hosts.indices.filter { self[volume].allows(hosts[$0].content(of: volume)) }
  }
}
