internal import CFiles
internal import Cluster
internal import Foundation
internal import Synchronization

/// Visits every entry below a directory that containers may be changing. It follows no link. `find` cannot do this,
/// because it knows no birth times.
struct TreeWalk {
  /// Valid only during its visit.
  struct Entry {
    /// The descriptor of its directory.
    let directory: Int32
    let directoryInode: UInt64
    let name: UnsafePointer<CChar>
    let status: EntryStatus
    fileprivate let prefix: String

    /// Such as `/filestorage/Data.fs`, with replacements for bytes that are not UTF-8.
    var path: String { "\(prefix)/\(String(cString: name))" }
  }

  private final class Flag: Sendable { let isSet = Atomic(false) }

  /// Each level takes one of the daemon's descriptors.
  private static let mostLevels = 256
  private let root: String
  private let cancelled: Flag

  /// Passes over the entries that vanish meanwhile, and throws after any other error. Both closures run outside the
  /// cooperative pool.
  static func reduce<Value: Sendable>(
    _ root: String, into initial: Value, _ visit: @escaping @Sendable (inout Value, Entry) throws -> Void,
    finish: @escaping @Sendable (inout Value) -> Void = { _ in }
  ) async throws -> Value {
    let walk = TreeWalk(root: root, cancelled: Flag())
    return try await withTaskCancellationHandler {
      try await blocking {
        var value = initial
        try walk.descend(into: root, of: AT_FDCWD, inode: 0, path: "", level: 0) { try visit(&value, $0) }
        finish(&value)
        return value
      }
    } onCancel: {
      walk.cancelled.isSet.store(true, ordering: .relaxed)
    }
  }

  private func descend(
    into name: UnsafePointer<CChar>, of parent: Int32, inode: UInt64, path: String, level: Int,
    _ visit: (Entry) throws -> Void
  ) throws {
    func requireVanished() throws {
      if ![ENOENT, ENOTDIR, ELOOP, ESTALE].contains(errno) {
        try require(-1, "read \(root)\(path.prefix(200))")
      }
    }
    guard level < Self.mostLevels else {
      throw VolumeError("\(root) has more than \(Self.mostLevels) levels of directories")
    }
    let directory = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    guard directory >= 0 else { return try requireVanished() }
    guard let stream = fdopendir(directory) else {
      defer { close(directory) }
      return try requireVanished()
    }
    defer { closedir(stream) }
    var error: Int32 = 0
    while let child = tercet_next_name(UnsafeMutableRawPointer(stream), &error) {
      if cancelled.isSet.load(ordering: .relaxed) { throw CancellationError() }
      guard let status = EntryStatus(of: child, in: directory) else {
        try requireVanished()
        continue
      }
      let entry = Entry(
        directory: directory, directoryInode: inode, name: child, status: status, prefix: path)
      try visit(entry)
      guard status.isDirectory else { continue }
      try descend(into: child, of: directory, inode: status.inode, path: entry.path, level: level + 1, visit)
    }
    errno = error
    if error != 0 { try requireVanished() }
  }
}
