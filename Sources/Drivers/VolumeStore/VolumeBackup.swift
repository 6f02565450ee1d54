internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Quantities
internal import Support

/// One step of a volume's backup.
struct VolumeBackup: Sendable {
  private let job: VolumeJob
  private let storage: Mount
  private let workspace: Workspace
  private let restic: Restic
  private let history: String

  private var procedure: BackupProcedure { job.run.specification.procedure }

  /// One pass over the volume.
  private struct Copy: Sendable {
    var id = String(UInt64.random(in: 0 ... .max), radix: 36)
    var startedMilliseconds = Int64(Date().timeIntervalSince1970 * 1_000)
    var hasFiles = true
    var bytes: UInt64 = 0
    var addedBytes: UInt64 = 0
    /// The snapshots' IDs; empty for none.
    var files = ""
    var fileStorages = ""
    /// The snapshot that `files` completes, if that is a `FrozenPart`.
    var base = ""
    /// The verdict on consistency, or nil if the volume's keys are responsible for consistency.
    var verdict: ConsistentPass.Verdict?
    var freezes: [Swift.Duration] = []
    /// The repository's `Restic.number`.
    var repository = 1
    var findings = LivePass.Findings()
    var warnings: [String] = []

    var needsAnotherPass: Bool {
      if case .outdated = verdict { true } else { findings.gap != nil }
    }

    /// Why the copy is unproven.
    var doubt: String? {
      if case .unproven(let reason) = verdict { reason } else { nil }
    }

    var note: [String] {
      [
        id, "\(startedMilliseconds)", "\(hasFiles)", "\(bytes)", "\(addedBytes)", files, fileStorages,
        "\(repository)",
        "\(findings.canBeParent)",
      ] + warnings
    }

    init() {}

    /// A note of an earlier release may have only seven fields.
    init?(note: [String]?) {
      guard let note, note.count >= 7, let started = Int64(note[1]) else { return nil }
      id = note[0]
      startedMilliseconds = started
      hasFiles = note[2] == "true"
      bytes = UInt64(note[3]) ?? 0
      addedBytes = UInt64(note[4]) ?? 0
      files = note[5]
      fileStorages = note[6]
      repository = note.dropFirst(7).first.flatMap { Int($0) } ?? 1
      findings.canBeParent = note.dropFirst(8).first == "true"
      warnings = Array(note.dropFirst(9))
    }
  }

  private enum PassKind {
    /// The volume's writers are stopped.
    case stopped
    /// The volume's keys are responsible for consistency.
    case live
    case consistent(mayRepeat: Bool)
  }

  /// A pass is repeated if a rename may have hidden files from it, or if it is outdated.
  private static let mostPasses = 3

  init(_ job: VolumeJob, _ storage: Mount, _ workspace: Workspace) throws {
    guard let history = job.run.specification.backup?.stanza else {
      throw VolumeError("the run has no history")
    }
    self.job = job
    self.storage = storage
    self.workspace = workspace
    self.history = history
    restic = try Restic(
      job.run.specification, stack: job.stack, root: workspace.root, stallLimit: workspace.stallLimit)
  }

  func perform(_ pass: VolumeStep.BackupPass) async throws -> BackupOutcome {
    if pass == .finish {
      guard let copy = Copy(note: try await workspace.read("last")), let catalog = try await restic.catalog()
      else {
        throw VolumeError("the last pass is lost")
      }
      return try await finish(copy, catalog)
    }
    let directory = try await workspace.directory(of: storage, creating: false)
    try await blocking {
      try directory.requireData()
      guard let inner = directory.mountPoints.first(where: { $0 != directory.path }) else { return }
      throw VolumeError("a backup would lack the file system at \(inner); make that a volume of its own")
    }
    if pass == .last {
      try await workspace.waitUntilUnused(storage, directory, writing: true)
      guard let first = Copy(note: try await workspace.read("first")) else {
        throw VolumeError("the first pass is lost")
      }
      var last = try await copy(
        directory, into: restic.repository(first.repository), after: first, as: .stopped)
      last.addedBytes += first.addedBytes
      last.warnings += first.warnings.filter { !last.warnings.contains($0) }
      guard last.hasFiles || !first.hasFiles else { throw emptiness }
      try await workspace.write(last.note, to: "last")
      return BackupOutcome(.succeeded, "")
    }
    let found = try await prepare(directory)
    let catalog = found ?? VolumeCatalog()
    let made = try await copyLive(directory, into: found, for: pass)
    if !made.hasFiles, written(in: catalog).last?.hasFiles == true { throw emptiness }
    guard pass == .first else { return try await finish(made, catalog) }
    try await workspace.write(made.note, to: "first")
    // Without a message the run goes on to its stop.
    return BackupOutcome(.succeeded, "")
  }

  private var emptiness: VolumeError {
    VolumeError(
      "the volume is empty, and its last backup is not; nothing expires. \(Backups.choices(for: job.name))")
  }

  private func written(in catalog: VolumeCatalog) -> [VolumeCatalog.Backup] {
    catalog.backups.filter { job.run.writtenStanzas.contains($0.history) }
  }

  // MARK: Before the copy

  /// Checks that the data may be written into the repository. Returns nil if there is none yet.
  private func prepare(_ directory: DataDirectory) async throws -> VolumeCatalog? {
    workspace.progress("reading the repository")
    let found = try await restic.withCache(of: nil).catalog()
    let catalog = found ?? VolumeCatalog()
    if let last = job.lastLabel, !job.run.request.startsOver,
      !catalog.proven.contains(where: { $0.label >= last }),
      catalog.unreadableSnapshots(after: catalog.backups.last).isEmpty
    {
      throw VolumeError(
        "\(restic.settings.location) lacks backup \(last), as if it were not mounted, or were another directory on this "
          + "node. If the backups are gone for good, run `tercet backup create \(job.name) --start-over`")
    }
    let own = written(in: catalog)
    let hasBegun = own.contains { $0.history == history }
    let mark = try await blocking { directory.mark }
    if !job.run.ownsRepository, !hasBegun, let newest = catalog.backups.last {
      if case .history(newest.history, let copied) = mark, copied >= newest.startedMilliseconds {
        throw VolumeError(
          "\(restic.settings.location) holds backups of this same data from an earlier deploy, so nothing needs to be "
            + "restored. Go on with `tercet backup create \(job.name) --start-over`, which keeps them",
          .foreignRepository)
      }
      throw VolumeError(
        "\(restic.settings.location) holds backups of an earlier volume of this name. "
          + FailureText(Backups.choices(for: job.name)),
        .foreignRepository)
    }
    let newest = own.last { $0.history == history }
    let isOtherData =
      switch mark {
      case .missing: own.contains(where: \.hasFiles)
      case .history(let name, let copied):
        newest.map { name != history || copied < $0.startedMilliseconds } ?? false
      case .unknown: false
      }
    if isOtherData {
      throw VolumeError(
        "the volume on this node is not the one that was backed up: it was created anew, replaced, or reverted to a "
          + "snapshot. \(Backups.choices(for: job.name))", .foreignRepository)
    }
    return found
  }

  /// The newest backup, whose unchanged files need not be read again.
  private func parent(in catalog: VolumeCatalog) -> Copy? {
    guard let backup = written(in: catalog).last, backup.repository == catalog.current else { return nil }
    var copy = Copy()
    copy.findings.canBeParent = catalog.mainSnapshot(of: backup)?["parent"] == "yes"
    copy.files = (catalog.snapshot("files", of: backup) ?? catalog.snapshot("base", of: backup))?.id ?? ""
    copy.fileStorages = catalog.snapshot("filestorage", of: backup)?.id ?? ""
    return copy
  }

  /// `after` runs whatever happens. If this step is cancelled or its process dies, it runs when the workspace is deleted.
  private func withCommands(_ body: () async throws -> Copy) async throws -> Copy {
    guard !procedure.before.isEmpty || !procedure.after.isEmpty else { return try await body() }
    guard let service = job.service else {
      throw VolumeError("the stack has no service for the backup's commands")
    }
    // This runs the command of an earlier attempt.
    try await workspace.runOwedCommand()
    if !procedure.after.isEmpty {
      try await workspace.owe(after: procedure.after, in: service, within: procedure.limit)
    }
    let copy: Copy
    do {
      if !procedure.before.isEmpty {
        workspace.progress("running `before`")
        try await workspace.exec(procedure.before, named: "before", in: service, within: procedure.limit)
      }
      copy = try await body()
    } catch {
      // The first failure is the cause.
      if !Task.isCancelled { try? await workspace.runOwedCommand() }
      throw error
    }
    workspace.progress("running `after`")
    try await workspace.runOwedCommand()
    return copy
  }

  // MARK: The copy

  /// Copies the volume while its services run, and leaves a repository behind that turns out to be damaged.
  private func copyLive(
    _ directory: DataDirectory, into catalog: VolumeCatalog?, for pass: VolumeStep.BackupPass
  ) async throws
    -> Copy
  {
    let passes = pass == .first ? 1 : Self.mostPasses
    func kind(ofPass number: Int) -> PassKind {
      let hasMethod = pass == .first || procedure.profile != nil || !procedure.before.isEmpty
      return hasMethod ? .live : .consistent(mayRepeat: number < passes)
    }
    var destination = BackupDestination(restic.repository(catalog?.current ?? 1), workspace)
    func attempt(after parent: Copy?) async throws -> Copy {
      try await withCommands {
        var made = try await copy(directory, into: destination.restic, after: parent, as: kind(ofPass: 1))
        for earlier in 1..<passes where made.needsAnotherPass {
          let added = made.addedBytes
          made = try await copy(
            directory, into: destination.restic, after: made, as: kind(ofPass: earlier + 1))
          made.addedBytes += added
        }
        made.warnings += [destination.warning].compactMap(\.self)
        return made
      }
    }
    guard let catalog else {
      try await restic.change(["init"])
      return try await attempt(after: nil)
    }
    if !job.run.request.isFull, !catalog.unreadable.contains(where: { $0.repository == catalog.current }) {
      do {
        return try await attempt(after: parent(in: catalog))
      } catch let error as VolumeError where error.suggestsDamage {
        if try await destination.restic.withCache(of: workspace).damage() == nil {
          // The cache is bad, or the index lacked pieces that restic has just stored again.
          try await restic.forgetCachedTrees()
          guard let parent = parent(in: catalog) else { throw error }
          return try await attempt(after: parent)
        }
      }
    }
    try await destination.verify()
    return try await attempt(after: nil)
  }

  private func copy(_ directory: DataDirectory, into restic: Restic, after earlier: Copy?, as kind: PassKind)
    async throws -> Copy
  {
    var copy = Copy()
    let path = directory.path
    let (root, hidesWrites) = try await blocking {
      (try RootAttributes(of: path), directory.hidesMappedWrites)
    }
    let parent = earlier?.findings.canBeParent == true && !hidesWrites ? earlier : nil
    copy.repository = restic.number
    copy.warnings = [root.warning].compactMap(\.self)
    let isLive = if case .stopped = kind { false } else { true }
    var consistent = ConsistentPass?.none
    if case .consistent = kind {
      consistent = try await ConsistentPass(beginningIn: directory, storage, workspace)
    }
    let live = isLive ? try await LivePass(beginningIn: path, workspace) : nil
    var vanished = Set<String>()
    try await blocking { [copied = copy.startedMilliseconds] in
      try directory.mark(as: history, copied: copied)
    }
    var tags = [
      "history=\(history)", "cluster=\(job.run.owners.first?.cluster ?? "")",
      "started=\(copy.startedMilliseconds)",
    ]
    tags += root.tags
    if let origin = job.run.restoredFrom { tags.append("restored-from=\(origin.stanza)/\(origin.label)") }
    func save(_ part: String, of source: String, after parent: String?, _ arguments: [String]) async throws
      -> String
    {
      let base = parent.flatMap { $0.isEmpty ? nil : ["--parent", $0] } ?? ["--force"]
      let options = (tags + ["copy=\(copy.id)", "part=\(part)"]).flatMap { ["--tag", $0] } + base
      // Stopped services wait for a pass that is not live.
      let (summary, missed) = try await restic.backUp(
        source, arguments: options + arguments, isBackground: isLive, progress: workspace.progress)
      vanished.formUnion(missed)
      copy.bytes += summary.bytes ?? 0
      copy.addedBytes += summary.addedBytes ?? 0
      return summary.snapshot ?? ""
    }
    let hasFiles = try await !find(["!", "-type", "d", "-print0", "-quit"], in: path).isEmpty
    copy.hasFiles = hasFiles
    if !hasFiles, try await find(["-print0", "-quit"], in: path).isEmpty {
      // restic refuses a snapshot without content.
      try await workspace.write([], to: "empty")
      let snapshot = try await save("empty", of: workspace.path, after: nil, ["empty"])
      copy.files = snapshot
      copy.bytes = 0
      return copy
    }
    let storages = try await fileStorages(in: path)
    if storages.isEmpty, hasFiles, procedure.profile == .zodb {
      throw VolumeError(
        "`profile: zodb` finds no file named *.fs in the volume's first four levels; remove the profile if there is none"
      )
    }
    if !storages.isEmpty {
      let snapshot = try await save(
        "filestorage", of: path, after: parent?.fileStorages, ["--"] + storages.map(\.name))
      copy.fileStorages = snapshot
      tags.append("parts=2")
    }
    // An index may be ahead of the copied file, and ZODB builds it again.
    let excluded = storages.flatMap { storage in
      ["", ".index", ".index.index_tmp", ".index_tmp", ".lock", ".tmp", ".old", ".pack"].flatMap {
        ["--exclude", Restic.pattern(matching: path + storage.name.dropFirst() + $0)]
      }
    }
    // Without anything else, the snapshot would be empty.
    let others = ["(", "-type", "d", "-o", "!", "-name", "*.fs*", ")", "-print0", "-quit"]
    let isBare = storages.isEmpty ? false : try await find(others, in: path).isEmpty
    let snapshot = try await save("files", of: path, after: parent?.files, (isBare ? [] : excluded) + ["."])
    copy.files = snapshot
    // Packing replaces the file, and then deletes blobs that the copied one refers to.
    guard try await fileStorages(in: path).elementsEqual(storages, by: ==) else {
      throw VolumeError("the FileStorage was packed or replaced meanwhile; name the pack job in `not_during`")
    }
    if case .consistent(let mayRepeat) = kind {
      copy.verdict = try await consistent?.end(
        snapshot: snapshot, of: restic, vanished: vanished, mayRepeat: mayRepeat)
      copy.freezes = consistent?.freezes ?? []
    }
    // This touches the changed files, so it comes after the verdict.
    if let live { copy.findings = try await live.end(vanished: vanished) }
    guard let verdict = copy.verdict, let scratch = consistent?.scratch else { return copy }
    // The verdict covers renames too.
    copy.findings.gap = nil
    if case .copied(let part) = verdict {
      copy.hasFiles = part.mayHaveFiles && (hasFiles || part.isWhole)
      copy.findings.largeChangedFiles = []
      let saved: String
      if part.isWhole {
        // The pass's own snapshot expires like that of any pass which did not become a backup.
        copy.id = Copy().id
        copy.bytes = 0
        copy.findings.canBeParent = false
        saved = try await save("files", of: scratch.tree, after: nil, ["."])
      } else {
        let bytes = copy.bytes
        saved = try await save("frozen", of: scratch.path, after: nil, ["."])
        copy.bytes = bytes
        copy.base = snapshot
      }
      copy.files = saved
    }
    try await workspace.remove(scratch.path)
    return copy
  }

  /// The FileStorage files, such as `./filestorage/Data.fs`; none without the profile. A blob is written
  /// before its transaction, so blobs that are copied after the FileStorage are complete. ZODB cuts off the
  /// unfinished transaction at its end.
  private func fileStorages(in path: String) async throws -> [(name: String, inode: UInt64)] {
    guard procedure.profile == .zodb else { return [] }
    let test = [
      "-maxdepth", "4", "-name", "0x*", "-prune", "-o", "-type", "f", "-name", "*.fs", "-printf", "%i %p\\0",
    ]
    let found = try await find(test, in: path).sorted().map { line in
      (name: String(line.drop { $0 != " " }.dropFirst()), inode: UInt64(line.prefix { $0 != " " }) ?? 0)
    }
    guard found.count <= 100 else { throw VolumeError("`profile: zodb` handles up to 100 files named *.fs") }
    return found
  }

  private func find(_ test: [String], in path: String) async throws -> [String] {
    let output = try await workspace.find(["-mindepth", "1"] + test, in: path, isLive: true)
    return output.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
  }

  // MARK: After the copy

  private func finish(_ copy: Copy, _ known: VolumeCatalog) async throws -> BackupOutcome {
    if !known.backups.contains(where: { $0.copy == copy.id }) {
      var tags = [
        "label=\(VolumeCatalog.label(at: copy.startedMilliseconds))",
        "ended=\(Int64(Date().timeIntervalSince1970 * 1_000))",
        "content=\(copy.hasFiles ? "files" : "none")", "bytes=\(copy.bytes)", "added=\(copy.addedBytes)",
        GrownFiles.tag(naming: copy.findings.largeChangedFiles),
        "parent=\(copy.findings.canBeParent ? "yes" : "no")",
      ]
      if copy.findings.gap != nil { tags.append("gap=yes") }
      if copy.doubt != nil { tags.append("unproven=yes") }
      if let point = job.restorePoint { tags.append("restore-point=\(point.text)") }
      workspace.progress("completing the backup")
      if !copy.base.isEmpty {
        // Neither a person nor an earlier release must take the base for the volume's files.
        try await restic.repository(copy.repository).change([
          "tag", "--remove", "part=files", "--add", "part=base", copy.base,
        ])
      }
      try await restic.repository(copy.repository).change([
        "tag", "--add", tags.joined(separator: ","), copy.files,
      ])
    }
    let catalog = try await restic.readBack()
    guard let backup = catalog.backups.first(where: { $0.copy == copy.id }),
      copy.fileStorages.isEmpty || catalog.snapshot("filestorage", of: backup) != nil,
      copy.base.isEmpty || catalog.snapshot("base", of: backup) != nil
    else {
      throw VolumeError(
        "the new backup cannot be read back from \(restic.settings.location); check the storage")
    }
    if let doubt = copy.doubt {
      // The failure to report is the doubt. The next backup tries the expiry again.
      try? await expire(BackupExpiry(), keeping: [], in: catalog)
      throw VolumeError(
        "backup \(backup.label) is kept as unproven: \(doubt). Make it consistent with `before`, `stop: true` or "
          + "`profile` in the volume's `x-backup`")
    }
    var notes = [
      "backup \(VolumeCatalog.label(at: copy.startedMilliseconds)) of \(SizeText(bytes: copy.bytes)), \(SizeText(bytes: copy.addedBytes)) new"
    ]
    if !copy.freezes.isEmpty {
      let lengths = copy.freezes.map { "\(Int($0 / .milliseconds(1))) ms" }
      notes.append("its writers were frozen for \(lengths.joined(separator: " and "))")
    }
    var hasExpiredFormer = false
    var warnings = copy.warnings.map { FailureText($0) }
    do {
      // A volume without files ages no backup out.
      let expiry =
        copy.hasFiles ? job.run.expiry(among: catalog.histories, now: Int64(time(nil))) : BackupExpiry()
      let lastLarge = lastBeforeShrinking(in: catalog)
      notes += lastLarge.map { "\($0.label) is kept, because the volume shrank to under a tenth after it" }
      // A backup that may lack files does not replace the last complete one.
      let lastComplete = written(in: catalog).filter { !$0.mayLackFiles && !$0.isUnproven }.suffix(1)
      try await expire(expiry, keeping: lastLarge + lastComplete, in: catalog)
      notes += [expiry.note].compactMap(\.self)
      hasExpiredFormer = job.run.removesFormerStanzas(by: expiry, among: catalog.histories.map(\.stanza))
    } catch let error as VolumeError {
      // The backup itself is good, and the next expiry tries again.
      warnings.append("old backups have not expired: \(error)")
    }
    // restic prunes nothing beside an unreadable snapshot.
    if let spent = catalog.unreadable.map(\.repository).first(where: {
      !catalog.snapshots.map(\.repository).contains($0)
    }) {
      notes.append(cleanUp(of: spent))
    }
    var outcome = BackupOutcome(.succeeded, FailureText(notes.joined(separator: "; ")))
    outcome.label = VolumeCatalog.label(at: copy.startedMilliseconds)
    outcome.hasExpiredFormer = hasExpiredFormer
    let gap: FailureText? = copy.findings.gap.map {
      "backup \(backup.label) may lack files after \(Self.mostPasses) passes: \($0). Use `stop: true` or `not_during`"
    }
    outcome.warnings = [gap].compactMap(\.self) + warnings
    return outcome
  }

  /// An application that finds its volume emptied fills it again, as ZEO and Postgres do, and only the size shows the
  /// loss. So a backup stays while the next has under a tenth of its size; at most three do.
  private func lastBeforeShrinking(in catalog: VolumeCatalog) -> [VolumeCatalog.Backup] {
    let own = written(in: catalog).filter { !$0.isUnproven }
    return zip(own, own.dropFirst()).filter { $1.bytes < $0.bytes / 10 }.suffix(3).map(\.0)
  }

  /// The retention does not count unproven backups. A volume may have no others, so the first of each day and the newest
  /// stay, as many as the retention's number, until a good backup expires and leaves only later ones.
  private func unprovenToKeep(in catalog: VolumeCatalog, beside kept: [VolumeCatalog.Backup])
    -> [VolumeCatalog.Backup]
  {
    let own = written(in: catalog)
    let oldest = own.first { backup in kept.contains { $0.copy == backup.copy } }
    let hasExpired = own.contains {
      !$0.isUnproven && $0.startedMilliseconds < oldest?.startedMilliseconds ?? 0
    }
    let unproven = own.filter {
      $0.isUnproven && (!hasExpired || $0.startedMilliseconds > oldest?.startedMilliseconds ?? 0)
    }
    var days = Set<Int64>()
    let daily = unproven.filter { days.insert($0.startedMilliseconds / 86_400_000).inserted }
    return daily.suffix(job.run.specification.backup?.retention ?? 1) + unproven.suffix(1)
  }

  /// Expiry also deletes the passes that did not become backups.
  private func expire(
    _ expiry: BackupExpiry, keeping exempt: [VolumeCatalog.Backup], in catalog: VolumeCatalog
  ) async throws {
    var kept = catalog.proven.filter {
      exempt.map(\.copy).contains($0.copy)
        || !expiry.stanzas.contains($0.history)
          && !($0.history == history && expiry.labels.contains($0.label))
    }
    kept += unprovenToKeep(in: catalog, beside: kept)
    let gone = catalog.snapshots.filter { snapshot in
      job.run.writtenStanzas.contains(snapshot["history"] ?? "")
        && !kept.contains { $0.copy == snapshot["copy"] }
    }
    var pruned = Set(gone.filter { $0["label"] != nil }.map(\.repository))
    // Every backup prunes until that has succeeded.
    let debt = "\(workspace.root)/unpruned-\(job.stack)+\(job.run.specification.name)"
    let isRetry = try await blocking { DataDirectory.exists(debt) }
    if pruned.contains(catalog.current) {
      try await blocking { _ = FileManager.default.createFile(atPath: debt, contents: nil) }
    } else if isRetry {
      pruned.insert(catalog.current)
    }
    guard !gone.isEmpty || !pruned.isEmpty else { return }
    workspace.progress("removing old backups")
    var left = catalog.snapshots
    // Labelled snapshots go first, so that an interruption leaves no backup without a part.
    for batch in [gone.filter { $0["label"] != nil }, gone.filter { $0["label"] == nil }] where !batch.isEmpty
    {
      for (number, snapshots) in Dictionary(grouping: batch, by: \.repository) {
        try await restic.repository(number).change(["forget"] + snapshots.map(\.id))
      }
      left = try await restic.readBack().snapshots
      guard Set(batch.map(\.id)).isDisjoint(with: left.map(\.id)) else {
        throw VolumeError("restic has not removed their snapshots from \(restic.settings.location)")
      }
    }
    // The current repository comes first, because a damaged one may refuse. That is pruned after its last backup.
    for number in pruned.sorted(by: >)
    where number == catalog.current || !left.contains(where: { $0.repository == number }) {
      do {
        if isRetry { try await restic.forgetCachedTrees() }
        try await restic.repository(number).change(["prune"])
        if number == catalog.current { try await blocking { _ = unlink(debt) } }
      } catch is VolumeError where number < catalog.current {
        throw VolumeError(FailureText(cleanUp(of: number)))
      } catch let error as VolumeError where error.suggestsDamage {
        throw VolumeError(
          "the repository is damaged; run `tercet backup create \(job.name) --full`. \(error)")
      }
    }
  }

  private func cleanUp(of number: Int) -> String {
    "the damaged \(restic.repository(number).place) has no backup left; empty its `data`, `index` and `snapshots`"
  }
}
