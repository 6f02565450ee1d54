import Timing

extension Backups {
  /// Whether the present history has no backup yet.
  public var lacksBackup: Bool { generation == nil || awaitedSinceMilliseconds != nil }

  /// For how many seconds a backup has been due; nil unless it is overdue. It reads no cause, so it covers them all.
  ///
  /// A backup may be late by its schedule's interval: at least 2 minutes and at most an hour, or a day while a node copies.
  public func overdueSeconds(by schedule: Schedule, at milliseconds: Int64) -> Int64? {
    func next(after time: Int64) -> Int64? { schedule.next(after: time, anchor: time) }
    let running = run?.request.kind == .backup ? run : nil
    let scheduled = lastGoodBackup.flatMap { next(after: $0.startedMilliseconds / 1_000) }
    let others = [awaitedSinceMilliseconds, running?.startedMilliseconds].map { $0.map { $0 / 1_000 } }
    // An entry without a time has 0.
    guard let due = (others + [scheduled]).compactMap(\.self).filter({ $0 > 0 }).min() else { return nil }
    let late = milliseconds / 1_000 - due
    guard late > 120 else { return nil }
    let interval = next(after: due).flatMap { first in next(after: first).map { $0 - first } } ?? .max
    // A retry must not end the problem.
    let isCopying = failures == 0 && running.map { $0.phase != .waiting } == true
    return late > min(interval, isCopying ? 86_400 : 3_600) ? late : nil
  }
}

extension DatabaseBackups {
  /// Keeps `Backups.awaitedSinceMilliseconds` after an accepted intent.
  mutating func recordAwaitedBackups(time: Int64) {
    for (name, database) in databases {
      if database.specification.backup == nil, database.backups.awaitedSinceMilliseconds != nil {
        databases.update(name) { $0.backups.awaitedSinceMilliseconds = nil }
      } else if database.specification.backup != nil, database.backups.beginsWaiting {
        databases.update(name) { $0.backups.awaitedSinceMilliseconds = time }
      }
    }
  }
}

extension Storage {
  mutating func recordAwaitedBackups(time: Int64) {
    for volume in volumes.values
    where volume.specification.backup != nil && volume.backups.beginsWaiting && !isNew(volume) {
      volumes.update(volume.name) { $0.backups.awaitedSinceMilliseconds = time }
    }
  }
}

extension Backups {
  fileprivate var beginsWaiting: Bool {
    awaitedSinceMilliseconds == nil && (generation == nil || lastGoodBackup == nil)
  }
}
