internal import Cluster
internal import Foundation
internal import Quantities
internal import Support
internal import Synchronization

/// Builds a backup's files beside the volume, for a restore or a drill. The volume itself is not touched.
struct VolumeRestore: Sendable {
  private let job: VolumeJob
  private let storage: Mount
  private let workspace: Workspace
  private let restic: Restic

  init(_ job: VolumeJob, _ storage: Mount, _ workspace: Workspace) throws {
    self.job = job
    self.storage = storage
    self.workspace = workspace
    let cached = try Restic(
      job.run.specification, stack: job.stack, root: workspace.root, stallLimit: workspace.stallLimit)
    // A drill proves what a new machine could restore. A restore takes any help.
    restic = job.run.request.kind == .drill ? cached.withCache(of: workspace) : cached
  }

  /// A drill's message begins with `backup LABEL`, which `RunWork.provenLabel` is read from.
  func perform() async throws -> BackupOutcome {
    let request = job.run.request
    workspace.progress("reading the repository")
    let catalog = try await restic.catalog() ?? VolumeCatalog()
    let (backup, origin) = try choose(from: catalog)
    let loss = loss(after: backup, in: catalog)
    if let loss, request.kind == .drill { throw VolumeError(FailureText(loss), .damaged) }
    if backup.isUnproven, request.kind == .drill {
      throw VolumeError(
        "\(Self.doubt(about: backup)), which no drill can rule out; restore it with `--backup \(backup.label)`, and check the files yourself"
      )
    }
    let directory = try await workspace.directory(of: storage, creating: true)
    try await blocking {
      try directory.requireParent()
      if request.isInPlace, let obstacle = directory.obstacleToReplacing {
        throw VolumeError(FailureText(obstacle))
      }
    }
    try await workspace.claim(directory)
    // An earlier process may have come this far.
    for scratch in [directory.incoming, directory.staged, directory.frozen] {
      try await workspace.remove(scratch)
    }
    let warnings = try await build(backup, of: catalog, in: directory) + doubts(about: backup, in: catalog)
    let point = backup.restorePoint ?? RestorePoint(milliseconds: backup.startedMilliseconds)
    var message: FailureText = "backup \(backup.label) restored"
    if request.kind == .drill {
      try await check(backup, in: directory)
      message += " and checked" + (await record(drillOf: backup, in: catalog))
      try await workspace.remove(directory.incoming)
    } else {
      try await workspace.synchronize(directory.incoming)
      try await blocking {
        if request.isInPlace {
          try directory.stage()
          // Elsewhere, the directory may hold other data than the volume's.
          if loss == nil, warnings.isEmpty, request.node == nil, self.job.isAtHome {
            directory.markSuperseded()
          }
        } else if !DataDirectory.exists(directory.restored) {
          try directory.move(directory.incoming, to: directory.restored)
        }
      }
      if !request.isInPlace { message += " into \(directory.restored)" }
      // Scripts read the directory from the message's end.
      message = [FailureText("state of " + utcText(milliseconds: point.milliseconds)), message]
        .joined(separator: "; ")
    }
    var outcome = BackupOutcome(.succeeded, message)
    if request.kind == .drill { outcome.label = backup.label }
    outcome.warnings =
      (loss.map { ["\($0); backup \(backup.label) was restored"] } ?? []) + warnings.map { FailureText($0) }
    if request.kind == .restore {
      outcome.origin = origin
      outcome.restorePoint = point
    }
    return outcome
  }

  private func choose(from catalog: VolumeCatalog) throws -> (VolumeCatalog.Backup, RestoreOrigin) {
    // An unproven backup is used only by its label.
    let usable = job.run.request.label == nil ? catalog.proven : catalog.backups
    let histories = VolumeCatalog.histories(of: usable)
    var choice = job.run.choose(among: histories)
    // The present data is given up with its node, so it can get no backup of its own.
    if case .onlyEarlier(let name) = choice, job.run.request.node != nil { choice = .history(name) }
    guard case .history(let name) = choice, let history = histories.first(where: { $0.stanza == name }),
      let backup = usable.last(where: {
        $0.history == name && job.run.request.fits(label: $0.label, ended: $0.endedMilliseconds / 1_000)
      })
    else {
      var reason = job.run.explain(choice, for: job.name, kind: "volume") { utcText(milliseconds: $0) }
      if let label = newestUnproven(in: catalog)?.label {
        reason += ". Backup \(label) is unproven, so only a restore with `--backup \(label)` uses it"
      }
      guard let id = catalog.unreadableSnapshots(after: catalog.backups.last).first else {
        throw VolumeError(FailureText(reason))
      }
      throw VolumeError("snapshot \(id) is damaged, and \(reason)", .damaged)
    }
    return (backup, RestoreOrigin(cluster: job.run.writer(of: history), stanza: name, label: backup.label))
  }

  private func newestUnproven(in catalog: VolumeCatalog) -> VolumeCatalog.Backup? {
    let request = job.run.request
    return catalog.backups.last {
      $0.isUnproven && request.history ?? $0.history == $0.history
        && request.fits(label: $0.label, ended: $0.endedMilliseconds / 1_000)
    }
  }

  /// The warnings for a restore that uses an unproven backup, or passes over one.
  private func doubts(about backup: VolumeCatalog.Backup, in catalog: VolumeCatalog) -> [String] {
    if backup.isUnproven { return [Self.doubt(about: backup)] }
    guard let later = newestUnproven(in: catalog), later.startedMilliseconds > backup.startedMilliseconds
    else { return [] }
    return ["the later backup \(later.label) is unproven, so backup \(backup.label) was restored"]
  }

  private static func doubt(about backup: VolumeCatalog.Backup) -> String {
    "backup \(backup.label) is unproven: files were rewritten while they were copied, so they may be corrupt"
  }

  /// Why a later backup than the chosen one may have fitted the request; nil if none would have.
  private func loss(after backup: VolumeCatalog.Backup, in catalog: VolumeCatalog) -> String? {
    let request = job.run.request
    let location = restic.settings.location
    guard request.label == nil else { return nil }
    let unreadable = catalog.unreadableSnapshots(after: backup).first
    if let last = job.lastLabel, request.targetMilliseconds == nil,
      !catalog.proven.contains(where: { $0.label >= last })
    {
      return "the newest backup, \(last), is \(unreadable == nil ? "missing" : "damaged") in \(location)"
    }
    return unreadable.map {
      "snapshot \($0) in \(location) is damaged"
        + (job.lastLabel == backup.label ? "" : ", and may be a later backup")
    }
  }

  /// Builds the restored directory, and returns warnings.
  private func build(_ backup: VolumeCatalog.Backup, of catalog: VolumeCatalog, in directory: DataDirectory)
    async throws -> [String]
  {
    let restic = restic.repository(backup.repository)
    guard let main = catalog.mainSnapshot(of: backup), let root = RootAttributes(of: main)
    else { throw VolumeError("backup \(backup.label) lacks the tags that Tercet gave it", .damaged) }
    let isFrozen = main["part"] == "frozen"
    let parts =
      isFrozen
      ? ["base", "frozen"]
      : (main["parts"] == "2" ? ["filestorage"] : []) + (main["part"] == "files" ? ["files"] : [])
    let isSparse = try await restic.restoresSparseFiles()
    try await blocking {
      // An older restic allocates each file in full at once.
      guard isSparse || directory.freeBytes >= backup.bytes &+ DataDirectory.reserveBytes else {
        throw VolumeError.diskFull(directory)
      }
      try root.create(directory.incoming)
      if isFrozen { try root.create(directory.frozen) }
    }
    let activity = "restoring backup \(backup.label) of \(SizeText(bytes: backup.bytes))"
    workspace.progress(activity)
    var restored: [String] = []
    let salvages = job.run.request.salvages
    let options = isSparse ? ["--sparse"] : []
    let lost = Mutex(Set<String>())
    for part in parts {
      guard let snapshot = catalog.snapshot(part, of: backup) else {
        guard salvages, part != "frozen" else {
          throw damage(of: backup, "It lacks its snapshot of the \(part)")
        }
        if !isFrozen { lost.withLock { _ = $0.insert("*.fs") } }
        continue
      }
      let target = part == "frozen" ? directory.frozen : directory.incoming
      @Sendable func written(_ bytes: UInt64) {
        workspace.progress("\(activity): \(SizeText(bytes: bytes)) of the \(part) written")
      }
      do {
        try await workspace.watchingRoom(of: directory) {
          guard salvages else {
            return try await restic.restore(
              snapshot.id, to: target, options: options, written: written)
          }
          let names = try await Salvage(
            restic: restic, target: target, isReadOnly: job.run.isReadOnly
          )
          .restore(snapshot.id, options: options, written: written)
          let prefix = part == "frozen" ? "/" + FrozenPart.treeName : ""
          lost.withLock { $0.formUnion(names.map { String($0.trimmingPrefix(prefix)) }) }
        }
      } catch let error as VolumeError where error.verdict == .damaged && !salvages {
        throw damage(of: backup, error.text)
      }
      if part == "filestorage" { try await requirePlainFiles(in: directory.incoming, of: backup) }
      restored.append(snapshot.id)
    }
    if isFrozen {
      let missing = try await mergeFrozenPart(in: directory)
      if let path = missing.first, !salvages { throw damage(of: backup, "It lacks \(quoted(path))") }
      lost.withLock { $0.formUnion(missing) }
    } else {
      try await GrownFiles(of: main).trim(in: directory.incoming, workspace) { name in
        for snapshot in restored.reversed() {
          if let length = try await restic.contentLength(of: name, in: snapshot) { return length }
        }
        return nil
      }
    }
    let refusal = try await blocking {
      if !isSparse { try directory.punchHolesInIncoming() }
      try DataDirectory.mark(directory.incoming, as: "restored from \(backup.history)")
      return try root.apply(to: directory.incoming)
    }
    return [try await report(lost: lost.withLock { $0.sorted() }, of: backup), refusal].compactMap(\.self)
  }

  /// Replaces the restored base by the state of the freeze, and returns the paths that the base lacks.
  private func mergeFrozenPart(in directory: DataDirectory) async throws -> [String] {
    let missing = try await Interruption.run {
      try FrozenPart.merge(base: directory.incoming, into: directory.frozen, $0)
    }
    try await workspace.remove(directory.incoming)
    try await blocking {
      try directory.move("\(directory.frozen)/\(FrozenPart.treeName)", to: directory.incoming)
    }
    try await workspace.remove(directory.frozen)
    return missing
  }

  private func damage(of backup: VolumeCatalog.Backup, _ cause: FailureText) -> VolumeError {
    VolumeError(
      "backup \(backup.label) is damaged; a restore takes its intact files with `--salvage`, or another backup with "
        + "`--backup LABEL`. \(cause)", .damaged)
  }

  /// Writes the list of a salvage's lost entries, and returns the warning.
  private func report(lost: [String], of backup: VolumeCatalog.Backup) async throws -> String? {
    guard !lost.isEmpty else { return nil }
    let file = "\(workspace.root)/lost-\(workspace.token).txt"
    let lines = lost.map { $0.debugDescription + "\n" }.joined()
    try await blocking { try AtomicFile(file).write(Array(lines.utf8), mode: 0o600) }
    return
      "backup \(backup.label) is damaged, and has lost \(lost.count) of its files and directories, which \(file) on "
      + "the node lists: " + lost.prefix(3).map(quoted).joined(separator: ", ")
      + (lost.count > 3 ? ", …" : "")
  }

  /// The next part is restored over these files, and a container may have swapped one while it was copied.
  private func requirePlainFiles(in path: String, of backup: VolumeCatalog.Backup) async throws {
    let odd = workspace.program("find", path, "!", "-type", "d", "!", "-type", "f", "-print", "-quit")
    guard try await odd.output(toDo: "read \(path)").isEmpty else {
      throw VolumeError("a FileStorage in backup \(backup.label) is not a regular file", .damaged)
    }
  }

  /// restic has checked each piece against its hash. The command judges the content.
  private func check(_ backup: VolumeCatalog.Backup, in directory: DataDirectory) async throws {
    let procedure = job.run.specification.procedure
    guard let program = procedure.check.first, backup.hasFiles else { return }
    guard var launch = job.check else {
      throw VolumeError("the stack has no service for the command `check`")
    }
    launch.template.entrypoint = [program]
    launch.template.command = Array(procedure.check.dropFirst())
    launch.template.mounts = launch.template.mounts.map {
      $0.kind == .temporary ? $0 : Mount(kind: .bind, source: directory.incoming, target: $0.target)
    }
    workspace.progress("running `check`")
    let timeout = VolumeError("the command `check` exceeded the `time_limit`")
    let result = try await withDeadline(procedure.limit, throwing: timeout) { [launch] in
      try await workspace.host.run(launch)
    }
    guard result.code != 0 else { return }
    var error = try await workspace.failure(of: "check", result, "on backup \(backup.label)")
    error.verdict = .damaged
    throw error
  }

  /// Returns a note if the repository lacks the record. The state has it too.
  private func record(drillOf backup: VolumeCatalog.Backup, in catalog: VolumeCatalog) async -> FailureText {
    let labelled = catalog.snapshots.filter { $0["copy"] == backup.copy && $0["label"] != nil }
    guard !backup.hasPassedDrill, job.run.writtenStanzas.contains(backup.history) else { return "" }
    do {
      try await restic.repository(backup.repository).change(
        ["tag", "--add", "drill=passed"] + labelled.map(\.id))
      guard
        try await restic.readBack().backups.contains(where: { $0.copy == backup.copy && $0.hasPassedDrill })
      else { throw VolumeError("restic has not saved the tag") }
      return ""
    } catch {
      return "; the repository has no record of that: \(error)"
    }
  }
}
