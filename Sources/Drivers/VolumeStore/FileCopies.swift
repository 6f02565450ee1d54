internal import Cluster
internal import Foundation

/// The regular files of a `LocalCopy`, each named after the inode of its original. The tree has hard links to them, so
/// an original's hard links stay, and a rename copies nothing. Its methods block.
final class FileCopies {
  private struct Copy {
    /// The stamp of the original before it was read; nil while the copy is incomplete.
    var stamp: Int?
    /// Every later write changes the stamp.
    var isSettled = false
    /// The length at the last comparison of the whole file.
    var comparedBytes = 0
    /// Whether only the bytes after `comparedBytes` were compared since.
    var isStartAssumed = false
  }

  /// Smaller files are compared quickly enough.
  private static let largeBytes = 1 << 20

  /// The inodes of the files that were only appended to so far.
  var appended: Set<ino_t>
  /// When the last synchronization of the volume began, in seconds since 1970. A file that has not changed since then has
  /// no dirty page, so a write through a memory mapping changes its stamp too.
  var synchronized = 0.0
  /// Whether a stamp alone could not prove a file unchanged, since this was last reset.
  var hasUnsettled = false
  private let store: OpenDirectory
  private let scratch: Scratch
  private let hidesMappedWrites: Bool
  private var writtenBytes = 0
  private var canClone = true
  private var copies: [ino_t: Copy] = [:]

  init(in scratch: Scratch, of volume: DataDirectory, appended: Set<ino_t>) throws {
    try require(mkdir(scratch.inodes, 0o700), "create \(scratch.inodes)")
    store = try OpenDirectory(root: scratch.inodes)
    self.scratch = scratch
    self.appended = appended
    hidesMappedWrites = volume.hidesMappedWrites
  }

  private static func name(_ entry: OpenDirectory.Entry) -> OpenDirectory.Name {
    Array("\(entry.status.st_ino)".utf8CString)
  }

  /// Brings a file's copy up to date, and returns whether it differed. Nil if the file has vanished.
  ///
  /// - Parameter isFrozen: of a large file that was only appended to, only the new end is read.
  func update(
    _ entry: OpenDirectory.Entry, in directory: OpenDirectory, isFrozen: Bool, _ interruption: Interruption
  ) throws -> Bool? {
    let inode = entry.status.st_ino
    let stamp = Baseline.stamp(of: entry, at: 0)
    var copy = copies[inode] ?? Copy()
    if copy.stamp == stamp, copy.isSettled { return false }
    guard let source = try OpenFile(entry, in: directory) else { return nil }
    let target = try OpenFile(creating: Self.name(entry), in: store)
    copies[inode] = nil
    let changed = entry.status.st_ctim.seconds + entry.status.st_ctim.granularitySeconds
    let now = Date().timeIntervalSince1970
    var differs = copy.stamp != stamp
    if entry.size >= Self.largeBytes, canClone, clone(source, to: target) {
      // A clone writes the dirty pages back.
      copy = Copy(isSettled: changed < now)
      differs = true
    } else {
      copy.isStartAssumed =
        isFrozen && appended.contains(inode) && copy.comparedBytes >= Self.largeBytes
        && copy.comparedBytes <= entry.size
      let range = (copy.isStartAssumed ? copy.comparedBytes : 0)..<entry.size
      if try target.update(range, from: source, interruption, beforeWrite: requireRoom) { differs = true }
      if !copy.isStartAssumed { copy.comparedBytes = entry.size }
      copy.isSettled = !hidesMappedWrites && !copy.isStartAssumed && changed < synchronized
    }
    try store.copyMetadata(of: entry, in: directory, to: Self.name(entry))
    copy.stamp = stamp
    copies[inode] = copy
    if !copy.isSettled { hasUnsettled = true }
    return differs
  }

  private func clone(_ source: OpenFile, to target: OpenFile) -> Bool {
    canClone = target.clone(source)
    return canClone
  }

  private func requireRoom(for bytes: Int) throws {
    writtenBytes += bytes
    if writtenBytes > Scratch.unwatchedBytes { try scratch.requireRoom() }
  }

  func link(_ entry: OpenDirectory.Entry, into target: OpenDirectory) throws {
    try require(
      linkat(store.descriptor, Self.name(entry), target.descriptor, entry.name, 0),
      "copy \(quoted(target.path(of: entry.name)))")
  }

  /// Checks after the freeze that the part of a file which `update` did not read is unchanged.
  func confirmStart(
    ofInode inode: ino_t, named name: OpenDirectory.Name, in directory: OpenDirectory?,
    _ interruption: Interruption
  ) throws -> Bool {
    guard let copy = copies[inode], copy.isStartAssumed else { return true }
    if let directory, let entry = try directory.entry(name), entry.status.st_ino == inode,
      let source = try OpenFile(entry, in: directory),
      try source.matches(
        OpenFile(creating: Self.name(entry), in: store), inFirst: copy.comparedBytes, interruption)
    {
      return true
    }
    appended.remove(inode)
    return false
  }
}
