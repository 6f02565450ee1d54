internal import Cluster
internal import Glibc

/// A database's directory that a removal, a restore in place or a copy has set aside. The methods block.
public struct RemovedDirectory: Hashable, Sendable {
  public let path: String
  public let database: String
  /// The time at which the directory was set aside, by this node's clock, since 1970.
  public let setAsideMilliseconds: Int64
  /// A deletion has begun, so the files are of no use.
  public let isPartlyDeleted: Bool

  private static let deletingPrefix = ".deleting-"
  private static let removedPrefix = ".removed-"

  /// The beginning of a database's removed directories, which a `timestamp` follows. No database's name has a dot first.
  static func prefix(of database: String) -> String { "\(removedPrefix)\(database)-" }

  /// Returns nil unless the name is one that this driver gives.
  package init?(name: String, in parent: String) {
    guard let prefix = [Self.removedPrefix, Self.deletingPrefix].first(where: name.hasPrefix),
      let dash = name.dropFirst(prefix.count).lastIndex(of: "-"),
      let time = Self.milliseconds(of: name[dash...].dropFirst())
    else { return nil }
    database = String(name[..<dash].dropFirst(prefix.count))
    guard isValidName(database) else { return nil }
    path = parent + "/" + name
    setAsideMilliseconds = time
    isPartlyDeleted = prefix == Self.deletingPrefix
  }

  /// The removed directories, sorted by name.
  package static func all(in parent: String) throws -> [RemovedDirectory] {
    // A directory that cannot be read must not pass for an empty one.
    guard let stream = opendir(parent) else {
      throw PostgresError.file(operation: "read", path: parent, code: errno)
    }
    closedir(stream)
    return Directory.names(in: parent).compactMap { RemovedDirectory(name: $0, in: parent) }
      .filter { Directory.exists($0.path) }
  }

  private var directory: DatabaseDirectory { DatabaseDirectory(path: path) }
  private var parent: String { String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) }

  /// The database's epoch at the last step on this data; 0 if it is not known.
  package var epoch: UInt64 { (try? directory.epoch()) ?? 0 }

  package var isCopy: Bool { CopyMark.read(in: directory.data)?.database == database }

  /// Why the directory may have commits that no backup has; nil if nothing in it says so.
  package var doubt: String? {
    guard !isPartlyDeleted else { return nil }
    if !directory.keptCommits.isEmpty { return "it keeps commits that a takeover gave up" }
    let spooled = Directory.names(in: path + "/unarchived").flatMap {
      Directory.names(in: "\(path)/unarchived/\($0)")
    }
    let isPrimary = !directory.isMarkedAsStandby
    if !spooled.isEmpty || isPrimary && !ArchiveQueue(data: directory.data).waiting.isEmpty {
      return "it has WAL that has not reached the repository"
    }
    // Only a server that shuts down deletes this file, and archives its last segment.
    let hasCrashed = access(directory.data + "/postmaster.pid", F_OK) == 0
    return isPrimary && hasCrashed
      ? "its server did not shut down, so its last commits may be in no backup" : nil
  }

  /// Why the directory cannot be deleted; nil if it can.
  package var obstacle: String? {
    if let target = Self.resolved(path), target != path {
      return "it is a link to \(target); delete both yourself"
    }
    if let point = Self.mountPoints.first(where: contains) { return "a file system is mounted at \(point)" }
    for name in Directory.names(in: parent) where isValidName(name) {
      let live = DatabaseDirectory(dataDirectory: parent, database: name)
      let tablespaces = Directory.names(in: live.data + "/pg_tblspc").map { "\(live.data)/pg_tblspc/\($0)" }
      let links = [live.path, live.data, live.data + "/pg_wal"] + tablespaces
      if links.compactMap(Self.resolved).contains(where: contains) { return "database \(name) links to it" }
    }
    // An operator may have started a server to read the old data.
    let servers = Directory.names(in: path).flatMap { ServerProcess.all(in: path + "/" + $0) }
    return servers.min().map { "the Postgres process \($0) uses it" }
  }

  /// Renames the directory first, so that an interrupted deletion leaves nothing that passes for data.
  ///
  /// - Throws: `PostgresError` if there is an obstacle.
  package func delete() throws {
    if let obstacle { throw PostgresError.notDeleted(directory: path, reason: obstacle) }
    var trash = path
    if !isPartlyDeleted {
      trash = parent + "/" + Self.deletingPrefix + path.dropFirst(parent.count + 1 + Self.removedPrefix.count)
      try Directory.move(path, to: trash)
    }
    try Directory.remove(trash)
  }

  private func contains(_ other: String) -> Bool { (other + "/").hasPrefix(path + "/") }

  private static func resolved(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
  }

  private static var mountPoints: [String] {
    (DurableFile.text("/proc/self/mountinfo") ?? "").split(separator: "\n").compactMap {
      $0.split(separator: " ").dropFirst(4).first.map { String($0).replacing("\\040", with: " ") }
    }
  }

  /// Reads a `timestamp`.
  private static func milliseconds(of text: Substring) -> Int64? {
    guard String(text.map { $0.isASCII && $0.isNumber ? "0" : $0 }) == "00000000T000000.000" else {
      return nil
    }
    func number(_ start: Int, _ count: Int) -> Int32 { Int32(text.dropFirst(start).prefix(count)) ?? 0 }
    var parts = tm()
    parts.tm_year = number(0, 4) - 1900
    parts.tm_mon = number(4, 2) - 1
    parts.tm_mday = number(6, 2)
    parts.tm_hour = number(9, 2)
    parts.tm_min = number(11, 2)
    parts.tm_sec = number(13, 2)
    return Int64(timegm(&parts)) * 1_000 + Int64(number(16, 3))
  }
}
