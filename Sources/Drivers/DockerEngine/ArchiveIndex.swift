internal import Cluster

/// The contents of a `TaskArchive`, and the rules by which it makes room.
struct ArchiveIndex {
  struct Entry {
    var record: TaskRecord
    /// Nil until the tail is saved.
    var tailBytes: Int?
    /// The lines before the tail, the oldest first.
    var segments: [LogSegment] = []

    var bytes: Int { segments.reduce(ArchiveIndex.recordBytes + (tailBytes ?? 0)) { $0 + $1.bytes } }
  }

  enum Eviction: Equatable {
    case oldestSegment(of: TaskID)
    case task(TaskID)
  }

  /// As in Swarm.
  private static let recentTasksOfSlot = 5
  /// The records are in memory, and are read at each start.
  static let maximumTasks = 2_000
  private static let recordBytes = 4 << 10
  private static let guaranteedBytes = 64 << 20

  var entries: [TaskID: Entry] = [:]

  var bytes: Int { entries.values.reduce(0) { $0 + $1.bytes } }

  /// The last five tasks of each slot.
  var recent: Set<TaskID> {
    var slots: [ServiceName: [Int: [TaskID]]] = [:]
    for (task, entry) in entries {
      slots[entry.record.name, default: [:]][entry.record.slot, default: []].append(task)
    }
    return Set(slots.values.flatMap(\.values).flatMap { $0.sorted().suffix(Self.recentTasksOfSlot) })
  }

  /// The archive shares its disk with the Raft log, so it takes at most a quarter of the space that others leave.
  func limit(budget: Int, freeBytes: Int?) -> Int {
    guard let freeBytes else { return budget }
    return min(budget, max(Self.guaranteedBytes, freeBytes / 4 + bytes / 4))
  }

  /// Nil once everything fits. The service that has the most gives way, so none can push out a smaller one's logs.
  func nextEviction(limit: Int) -> Eviction? {
    if entries.count > Self.maximumTasks {
      // A crash loop keeps the long log of the task that ran before it.
      let tasks = tasksOfLargestService { _ in 1 }
      let short = tasks.prefix(tasks.count / 2).first { $0.segments.isEmpty }
      return (short ?? tasks.first).map { .task($0.record.task) }
    }
    guard bytes > limit else { return nil }
    // One long log does not displace the results and the last lines of the recent tasks.
    let tasks = tasksOfLargestService(by: \.bytes)
    let recent = recent
    let entry = tasks.first { !$0.segments.isEmpty || !recent.contains($0.record.task) } ?? tasks.first
    return entry.map { $0.segments.isEmpty ? .task($0.record.task) : .oldestSegment(of: $0.record.task) }
  }

  /// In the order of their ends.
  private func tasksOfLargestService(by size: (Entry) -> Int) -> [Entry] {
    var totals: [ServiceName: Int] = [:]
    for entry in entries.values { totals[entry.record.name, default: 0] += size(entry) }
    let largest = totals.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
    return entries.values.filter { $0.record.name == largest }.sorted {
      ($0.record.endedMilliseconds, $0.record.task) < ($1.record.endedMilliseconds, $1.record.task)
    }
  }
}
