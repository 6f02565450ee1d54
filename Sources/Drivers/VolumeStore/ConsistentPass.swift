internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support

internal import struct Timing.DurationText

/// Decides whether a live pass's snapshot is a state that the volume has had, and otherwise copies such a state locally.
struct ConsistentPass {
  enum Verdict: Sendable {
    /// Files were at most added or appended to.
    case consistent
    /// So much was added that another pass is cheaper than a local copy.
    case outdated
    /// The scratch directory has a consistent state.
    case copied(FrozenPart)
    /// The pass is unproven, with the reason.
    case unproven(String)
  }

  /// Visitors wait this long at most. HAProxy's checks of tasks only connect, which the kernel answers for a frozen task.
  private static let longestFreeze = Swift.Duration.seconds(3)
  private static let mostFreezes = 3
  /// One scan copies and the next confirms. A system call that was under way at the freeze can make more necessary.
  private static let mostScansInFreeze = 6
  /// A volume with no more unchanged data is copied whole, so that its backup is a single snapshot.
  private static let smallVolume = (bytes: 1 << 30, entries: 5_000)
  private static let mostAddedBytes = 256 << 20

  /// The lengths of the freezes so far.
  private(set) var freezes: [Swift.Duration] = []
  let scratch: Scratch
  private let volume: DataDirectory
  private let storage: Mount
  private let workspace: Workspace
  private let baseline: Result<Baseline, VolumeError>

  /// Call this before the `LivePass` begins, which synchronizes the volume.
  init(beginningIn volume: DataDirectory, _ storage: Mount, _ workspace: Workspace) async throws {
    self.volume = volume
    self.storage = storage
    self.workspace = workspace
    scratch = try await blocking { Scratch(for: volume, workspace) }
    workspace.progress("listing the files")
    do {
      baseline = .success(try await Baseline.take(of: volume))
    } catch let error as VolumeError {
      baseline = .failure(error)
    }
  }

  /// - Parameters:
  ///   - vanished: the paths that restic listed and then did not find.
  ///   - mayRepeat: whether the verdict may be `outdated`.
  mutating func end(snapshot: String, of restic: Restic, vanished: Set<String>, mayRepeat: Bool) async throws
    -> Verdict
  {
    var rewrite = ""
    do {
      var baseline = try baseline.get()
      let seen = try await baseline.changes(vanished: vanished)
      let absent = try await restic.absentDirectories(among: seen.busyDirectories, in: snapshot)
      let changes = absent.isEmpty ? seen : try await baseline.changes(vanished: vanished.union(absent))
      if changes.rewrite == nil, try await holdsBeginnings(of: changes, snapshot, restic) {
        return .consistent
      }
      rewrite = "\(changes.rewrite ?? "a file was rewritten") during the backup, and "
      if mayRepeat, changes.addedBytes > Self.mostAddedBytes { return .outdated }
      try await scratch.reset(workspace)
      let copy = try await blocking { [volume, scratch, baseline] in
        let isSmall =
          changes.unchangedBytes <= Self.smallVolume.bytes
          && changes.unchangedEntries <= Self.smallVolume.entries
          && scratch.neighbour.freeBytes / 2 > UInt64(changes.totalBytes) + DataDirectory.reserveBytes
        return try LocalCopy(
          of: volume, in: scratch, beyond: isSmall ? nil : baseline, appended: changes.appended)
      }
      try await settle(copy)
      let part = try await blocking { try copy.complete() }
      // restic would record these names as hard links.
      try await workspace.remove(scratch.inodes)
      return .copied(part)
    } catch let error as VolumeError {
      return .unproven(rewrite + error.description)
    }
  }

  /// Whether the snapshot has each extended file as it is now, or its beginning, or not at all. Otherwise a part that was
  /// written during the pass has been rewritten since.
  private func holdsBeginnings(of changes: Baseline.Changes, _ snapshot: String, _ restic: Restic)
    async throws -> Bool
  {
    let paths = changes.extended
    guard !paths.isEmpty else { return true }
    let options = paths.map { "--include=" + Restic.pattern(matching: $0) }
    // restic tries each pattern on each name, and cannot be given a name that is not UTF-8.
    guard paths.count <= 5_000, options.reduce(0, { $0 + $1.utf8.count }) < 1_000_000,
      !paths.contains(where: { $0.unicodeScalars.contains("\u{fffd}") })
    else { return false }
    workspace.progress("checking the files that have grown")
    try await scratch.reset(workspace)
    let restore: @Sendable () async throws -> Void = { [scratch] in
      try await restic.restore(snapshot, to: scratch.path, options: options, written: { _ in })
    }
    if changes.extendedBytes <= Scratch.unwatchedBytes {
      try await restore()
    } else {
      try await workspace.watchingRoom(of: scratch.neighbour, restore)
    }
    return try await Interruption.run { [volume, scratch] interruption in
      func holdsBeginnings(_ saved: OpenDirectory, of live: OpenDirectory) throws -> Bool {
        try saved.allEntries(until: interruption) { entry in
          guard let present = try live.entry(entry.name), present.type == entry.type else { return false }
          if let inner = try saved.child(entry.name) {
            return try live.child(entry.name).map { try holdsBeginnings(inner, of: $0) } == true
          }
          guard present.size >= entry.size, let old = try OpenFile(entry, in: saved),
            let new = try OpenFile(present, in: live)
          else { return false }
          return try old.matches(new, inFirst: entry.size, interruption)
        }
      }
      return try holdsBeginnings(OpenDirectory(root: scratch.path), of: OpenDirectory(root: volume.path))
    }
  }

  /// Brings the copy into a state that the volume has had. Most of the copying is done before the writers are frozen.
  private mutating func settle(_ copy: LocalCopy) async throws {
    var obstacle = VolumeError("")
    var hasTimedOut = false
    for attempt in 1...Self.mostFreezes {
      workspace.progress("copying the changed files")
      let synchronized = Date().timeIntervalSince1970
      try await workspace.synchronize(volume.path)
      let (isQuiet, deepScan) = try await Interruption.run { interruption in
        copy.files.synchronized = synchronized
        try copy.perform(.init(isDeep: true), interruption)
        let began = ContinuousClock.now
        let differs = try copy.perform(.init(isDeep: true), interruption)
        return (!differs && !copy.files.hasUnsettled, ContinuousClock.now - began)
      }
      if isQuiet { return }
      let writers = try await writers()
      let limit = writers.compactMap(\.tolerance).reduce(Self.longestFreeze, min)
      // Searching a large tree would lengthen the freeze, so that is done afterwards, while it succeeds.
      let isDeep = deepScan < min(limit / 4, .milliseconds(100)) || attempt == Self.mostFreezes
      let scan = LocalCopy.Scan(isDeep: isDeep, isFrozen: true)
      do {
        if try await freeze(writers, atMost: limit, for: scan, of: copy),
          try await Interruption.run({ try copy.confirm(scan, $0) })
        {
          return
        }
        obstacle = VolumeError(
          "\(quoted(copy.lastDifference)) kept changing, as if a program outside this node's containers wrote to it"
        )
      } catch is Interruption.Timeout {
        let hurried = writers.first { $0.tolerance == limit }
        obstacle = VolumeError(
          "the changed files could not be copied within the freeze of \(DurationText(limit))"
            + FailureText(hurried.map { " that the health check's `timeout` of \($0.name) allows" } ?? ""))
        // A busy moment explains one timeout, and further freezes would only keep visitors waiting.
        if hasTimedOut { break }
        hasTimedOut = true
      }
      // The writers catch up, and no health check spans two freezes.
      if attempt < Self.mostFreezes, !writers.isEmpty { try await Task.sleep(for: Self.longestFreeze) }
    }
    throw obstacle
  }

  private func writers() async throws -> [VolumeWriter] {
    do {
      return try await workspace.host.writers(of: storage, at: volume.path)
    } catch {
      try Task.checkCancellation()
      throw VolumeError("its writers are unknown: \(error)")
    }
  }

  /// Returns whether a scan has found no difference.
  private mutating func freeze(
    _ writers: [VolumeWriter], atMost limit: Swift.Duration, for scan: LocalCopy.Scan, of copy: LocalCopy
  ) async throws -> Bool {
    func scans(until deadline: ContinuousClock.Instant?) async throws -> Bool {
      try await Interruption.run(until: deadline) { interruption in
        try copy.perform(.init(isDeep: false, isFrozen: true), interruption)
        for _ in 1..<Self.mostScansInFreeze {
          if try !copy.perform(scan, interruption) { return true }
          // A clone is trusted only after its original's change time has passed.
          usleep(10_000)
        }
        return false
      }
    }
    guard !writers.isEmpty else { return try await scans(until: nil) }
    if let writer = writers.first(where: { $0.controlGroup == nil }) {
      throw VolumeError(
        "the container \(writer.name) cannot be frozen, because tercetd does not see its cgroup")
    }
    let freezer = try await blocking { [token = workspace.token] in
      Freezer(containers: writers.compactMap(\.controlGroup), token: token)
    }
    let (result, length) = try await freezer.whileFrozen(atMost: limit, notedIn: workspace, scans)
    freezes.append(length)
    return try result.get()
  }
}
