import Timing

// A volume and its `database` are restored by two runs with one ID. Both are staged before anything stops, and one entry
// replaces both. Until that entry, the end of either run ends the other.
//
//   volume:    working → staged  → stopping → opening
//   database:  waiting → working → stopping → opening

extension DatabaseBackups {
  /// The database with `backup:` that refers to the volume's files.
  public func database(of volume: VolumeState) -> Database? {
    guard log.level >= .restoresJointly, volume.specification.backup != nil,
      let database = volume.specification.procedure.database.flatMap({ databases[$0] })
    else { return nil }
    return database.stack == volume.stack && database.specification.backup != nil ? database : nil
  }

  public func volumes(matching database: Database) -> [VolumeState] {
    volumes.values.filter { self.database(of: $0)?.specification.name == database.specification.name }
  }

  /// The database's part in a volume's joint restore.
  public func partner(of run: BackupRun) -> (database: Database, run: BackupRun)? {
    for database in databases.values where run.request.isJoint {
      if let other = database.backups.run, other.id == run.id { return (database, other) }
    }
    return nil
  }

  /// The points of the newest and running backups of the database's volumes, which its retention must not cut
  /// off.
  public func neededPoints(of database: Database) -> [RestorePoint] {
    volumes(matching: database).map(\.backups).flatMap { backups -> [RestorePoint] in
      let last = backups.lastGoodBackup.map {
        $0.outcome.restorePoint ?? RestorePoint(milliseconds: $0.startedMilliseconds)
      }
      return [last, backups.run.map { RestorePoint(milliseconds: $0.startedMilliseconds) }].compactMap(\.self)
    }
  }

  /// The points that the database's drill tries. A volume's backup without a point has a warning instead.
  public func newestPoints(of database: Database) -> [VolumePoint] {
    volumes(matching: database).compactMap { volume in
      volume.backups.lastGoodBackup?.outcome.restorePoint.map { VolumePoint(volume: volume.name, point: $0) }
    }
  }

  // MARK: The beginning

  /// Begins the database's run. Returns the reason for a refusal, or nil.
  mutating func claimDatabase(of volume: VolumeState, for request: BackupRequest, time: Int64) -> String? {
    guard let database = database(of: volume) else {
      return "its `x-backup` names no database with `backup:` in its stack; add --volume-only"
    }
    var own = BackupRequest(.restore)
    own.isJoint = true
    if database.primary.flatMap({ nodes[$0]?.health }) != .ready { own.node = request.node }
    let name = database.specification.name
    if let reason = begin(own, of: database, time: time) { return "database \(name): \(reason)" }
    databases.update(name) { $0.backups.run?.phase = .waiting }
    return nil
  }

  /// Begins the restore of a database whose volumes are restored already. Returns the reason for a refusal, or nil.
  mutating func begin(matching request: BackupRequest, of database: Database, time: Int64) -> String? {
    if let reason = request.diagnostic { return reason }
    let points = volumes(matching: database).compactMap(\.backups.gap?.point)
    guard !points.isEmpty else { return "no volume that names it as its `database` was restored" }
    var own = BackupRequest(.restore)
    own.node = request.node
    if let reason = begin(own, of: database, time: time) { return reason }
    databases.update(database.specification.name) { $0.backups.run?.aim(atEarliestOf: points) }
    return nil
  }

  // MARK: The phases

  /// The volume is staged, so its backup's point is known.
  mutating func stageDatabase(of volume: VolumeState, _ run: BackupRun, at point: RestorePoint?, time: Int64)
  {
    guard let database = partner(of: run)?.database else { return }
    let name = database.specification.name
    guard let point, (0...Schedule.endOfTime * 1_000).contains(point.milliseconds) else {
      return endRun(of: name, BackupOutcome(.failed, "the volume's backup has no valid time"), time: time)
    }
    // Rows must not refer to files that an earlier restore has taken from another volume.
    let gaps = volumes(matching: database).filter { $0.name != volume.name }.compactMap(\.backups.gap)
    databases.update(name) {
      $0.backups.run?.aim(atEarliestOf: [point] + gaps.filter { $0.contains(point) }.map(\.point))
      $0.backups.run?.phase = .working
    }
  }

  /// Why the database's restored data is not that of the staged volume; nil if nothing shows that.
  func mismatch(of run: BackupRun, restoredFrom origin: RestoreOrigin?) -> String? {
    guard run.request.point?.record == nil, let origin,
      let other = volume(joinedBy: run)?.backups.run?.origin,
      !origin.cluster.isEmpty, !other.cluster.isEmpty, origin.cluster != other.cluster
    else { return nil }
    return "it would come from \(origin.history), and the volume from \(other.history)"
  }

  /// Returns whether the database's data was replaced. Otherwise its run has ended.
  mutating func replaceDatabase(joinedBy run: BackupRun, time: Int64) -> Bool {
    guard let (database, own) = partner(of: run) else { return false }
    replaceData(of: database, own, time: time)
    return partner(of: run)?.run.phase == .opening
  }

  /// Ends each run whose volume's run has ended before the replacement.
  mutating func endRunsWithoutPartner(time: Int64) {
    for (name, database) in databases {
      guard let run = database.backups.run, run.needsPartner, volume(joinedBy: run) == nil else { continue }
      endRun(of: name, BackupOutcome(.cancelled, "the restore of its volume has ended"), time: time)
    }
  }

  /// The outcome of a volume's run whose partner has ended before the replacement; nil if it goes on.
  func outcome(withoutPartnerOf volume: VolumeState) -> BackupOutcome? {
    guard let run = volume.backups.run, run.needsPartner, partner(of: run) == nil else { return nil }
    let name = volume.specification.procedure.database ?? ""
    let cause = databases[name]?.backups.lastRestore.flatMap { $0.id == run.id ? $0.outcome : nil }
    let message: FailureText =
      "nothing was replaced, because database \(name) was not restored to match "
      + "\(run.origin.map { "backup \($0.label)" } ?? "it"): \((cause?.message ?? "it was removed").shortened(to: 480)). "
      + "Choose another --backup, or restore the volume with --volume-only and the database by itself"
    return BackupOutcome(cause?.verdict == .cancelled ? .cancelled : .failed, message)
  }

  func volume(joinedBy run: BackupRun) -> VolumeState? {
    run.request.isJoint ? volumes.values.first { $0.backups.run?.id == run.id } : nil
  }
}

extension BackupRun {
  fileprivate var needsPartner: Bool { request.isJoint && phase != .opening }

  fileprivate mutating func aim(atEarliestOf points: [RestorePoint]) {
    guard let point = points.min(by: { $0.precedes($1) }) else { return }
    request.aim(at: point)
    if Set(points.compactMap(\.record?.stanza)).count > 1 {
      warnings.append(
        "its volumes' backups belong to different histories of it, so rows may lack their files")
    }
    if point != points[0], request.isJoint {
      warnings.append("it goes back to the earlier backup that another of its volumes was restored from")
    }
    if point.record == nil {
      warnings.append(
        "the volume's backup has no restore point, so the two are matched only by the nodes' clocks")
    }
  }
}
