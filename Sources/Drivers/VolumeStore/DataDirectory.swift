internal import CFiles
internal import Cluster
internal import Foundation

/// The directory with a volume's files, and those that a run or a move has beside it. All are on one file system, so
/// data changes its role by a rename. The methods block.
///
/// | `PATH.…-TOKEN` | Content |
/// |---|---|
/// | `incoming` | Data that is being restored or received |
/// | `staged` | The same, once it is complete and on the disk |
/// | `kept` | The data that was replaced or set aside. Only `tercet volume prune` deletes it |
/// | `restored` | A restore beside the volume. Never deleted |
/// | `frozen` | The `LocalCopy` of a backup, or the parts of such a backup while they are restored |
/// | `leaving` | An empty file, by which a move's receiver sees that it shares the directory with the sender |
struct DataDirectory: Sendable {
  let path: String
  let token: String

  var incoming: String { beside("incoming") }
  var staged: String { beside("staged") }
  var kept: String { beside("kept") }
  var restored: String { beside("restored") }
  var frozen: String { beside("frozen") }
  var leaving: String { beside("leaving") }
  var parent: String { (path as NSString).deletingLastPathComponent }

  /// Work that fills a disk stops here, so that the node's services can go on writing.
  static let reserveBytes: UInt64 = 256 << 20

  /// Containers cannot see the namespace `trusted`.
  private static let markName = "trusted.tercet.history"

  init(_ path: String, token: String) {
    self.token = token
    // Between the two renames of `install`, a link to the directory leads nowhere.
    var path = "/" + path.split(separator: "/").joined(separator: "/")
    for _ in 0..<8 {
      guard let target = try? FileManager.default.destinationOfSymbolicLink(atPath: path) else { break }
      path = target.hasPrefix("/") ? target : "\((path as NSString).deletingLastPathComponent)/\(target)"
    }
    let resolved = realpath(path, nil)
    defer { free(resolved) }
    self.path =
      resolved.map { String(cString: $0) } ?? "/" + path.split(separator: "/").joined(separator: "/")
  }

  private func beside(_ role: String) -> String { "\(path).\(role)-\(token)" }

  static func status(of path: String) -> (user: uid_t, group: gid_t, mode: mode_t, size: Int64)? {
    var status = tercet_file_status()
    return tercet_get_status(path, &status) == 0 ? (status.user, status.group, status.mode, status.size) : nil
  }

  static func exists(_ path: String) -> Bool { status(of: path) != nil }

  static func isDirectory(_ path: String) -> Bool {
    var status = tercet_file_status()
    return tercet_get_status(path, &status) == 0 && status.is_directory
  }

  func requireData() throws {
    guard !Self.isDirectory(path) else { return }
    throw VolumeError("\(path) is not a directory on this node; is its disk mounted?")
  }

  func requireParent() throws {
    guard !Self.isDirectory(parent) else { return }
    throw VolumeError("the directory \(parent) does not exist on this node; create it, or mount its disk")
  }

  /// Whether the directory is one of the system's, which holds more than one service's data.
  private var isOfSystem: Bool {
    let parts = path.split(separator: "/")
    let withAllBelow = [
      "/bin", "/boot", "/dev", "/etc", "/lib", "/proc", "/run", "/sbin", "/sys", "/usr", "/var/log",
      "/var/lib/tercet",
      "/var/lib/tercet-postgres", "/var/lib/containerd", "/var/backups",
    ]
    let alone = [
      "/var/lib", "/var/cache", "/var/tmp", "/var/spool", "/var/lib/docker", "/var/lib/docker/volumes",
    ]
    return parts.count < 2 || parts.count == 2 && parts[0] == "home" || alone.contains(path)
      || withAllBelow.contains { (path + "/").hasPrefix($0 + "/") }
  }

  /// Why the directory cannot be renamed; nil if it can.
  var obstacleToReplacing: String? {
    if isOfSystem { return "\(path) is a directory of the system, which Tercet does not replace" }
    if Self.exists(path), !Self.isDirectory(path) { return "\(path) is a file; only directories are moved" }
    return mountPoints.isEmpty
      ? nil : "a file system is mounted at or in \(path); use a directory inside a file system"
  }

  /// The mount points at the directory or in it.
  var mountPoints: [String] {
    let mounts =
      FileHandle(forReadingAtPath: "/proc/self/mountinfo").flatMap { try? $0.readToEnd() } ?? Data()
    return String(decoding: mounts, as: UTF8.self).split(separator: "\n")
      .compactMap {
        $0.split(separator: " ").dropFirst(4).first?.replacingOccurrences(of: "\\040", with: " ")
      }
      .filter { ($0 + "/").hasPrefix(path + "/") }
  }

  /// Without a disk no page ever becomes clean, so a write through a memory mapping may leave the file's times alone.
  var hidesMappedWrites: Bool { tercet_is_memory_filesystem(path) != 0 }

  var freeBytes: UInt64 {
    var bytes: UInt64 = 0
    return tercet_get_free_bytes(parent, &bytes) == 0 ? bytes : .max
  }

  // MARK: The history that the data belongs to

  enum Mark: Equatable {
    /// The directory was created after the last backup or restore.
    case missing
    /// A history's mark, with the start of the newest pass that has read this data, in milliseconds; 0 before
    /// the first.
    case history(String, copied: Int64)
    /// The file system keeps no attributes.
    case unknown
  }

  var mark: Mark {
    var value = [CChar](repeating: 0, count: 256)
    let length = tercet_get_attribute(path, Self.markName, &value, 255)
    guard length >= 0 else { return errno == ENODATA ? .missing : .unknown }
    let text = String(
      decoding: value.prefix(Int(length)).map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    let history = text.prefix { $0 != "/" }
    return .history(String(history), copied: Int64(text.dropFirst(history.count + 1)) ?? 0)
  }

  /// The mark is durable when it returns.
  static func mark(_ directory: String, as history: String, copied: Int64 = 0) throws {
    let result = tercet_set_attribute(directory, markName, "\(history)/\(copied)")
    guard result == 0 || errno != ENOTSUP else { return }
    try require(result, "mark \(directory)")
    try synchronize(directory)
  }

  /// Records a pass. The time never goes back, although the clocks of the volume's nodes may differ.
  func mark(as history: String, copied: Int64) throws {
    var latest = copied
    if case .history(history, let earlier) = mark { latest = max(latest, earlier) }
    try Self.mark(path, as: history, copied: latest)
  }

  // MARK: Changing roles

  /// Call this after the incoming data was synchronized.
  func stage() throws { try move(incoming, to: staged) }

  /// Makes the staged data the volume's. It can be repeated, and changes nothing if it throws.
  func install() throws {
    defer { markKept() }
    guard Self.exists(staged) else {
      guard Self.exists(kept), Self.exists(path) else {
        throw VolumeError("the new data in \(staged) is gone")
      }
      return
    }
    if !Self.exists(kept) {
      if let obstacle = obstacleToReplacing { throw VolumeError("\(obstacle)") }
      // The kept directory also records that this step has begun.
      try Self.exists(path) ? move(path, to: kept) : require(mkdir(kept, 0o700), "create \(kept)")
    }
    do {
      try move(staged, to: path)
    } catch {
      if Self.exists(staged) { rename(kept, path) }
      throw error
    }
  }

  /// Whether the volume is certain to have the data that it had before `install`.
  var isUntouched: Bool { Self.exists(path) && !Self.exists(kept) }

  /// Leaves an empty directory, as a volume needs one. It can be repeated. A directory that other nodes may see is left
  /// alone, because it may hold the present data, and so are single files and the system's directories.
  func setAside() throws {
    defer { markKept() }
    if !Self.exists(kept) {
      // The data would return with its disk.
      try requireParent()
      guard Self.isDirectory(path), !isOfSystem, tercet_is_network_filesystem(path) == 0 else { return }
      guard mountPoints.isEmpty else {
        guard
          try FileManager.default.contentsOfDirectory(atPath: path).contains(where: { $0 != "lost+found" })
        else { return }
        throw VolumeError("a file system is mounted at or in \(path); move its files away yourself")
      }
      try move(path, to: kept)
    }
    guard !Self.exists(path), let old = Self.status(of: kept) else { return }
    try require(mkdir(path, 0o700), "create \(path)")
    try Self.own(path, user: old.user, group: old.group, mode: old.mode)
  }

  static func own(_ path: String, user: uid_t, group: gid_t, mode: mode_t) throws {
    try require(chown(path, user, group), "set the owner of \(path)")
    try require(chmod(path, mode & 0o7777), "set the mode of \(path)")
  }

  /// The move is durable when it returns.
  func move(_ old: String, to new: String) throws {
    try require(rename(old, new), "rename \(old) to \(new)")
    try Self.synchronize(parent)
  }

  static func synchronize(_ path: String) throws {
    let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    defer { close(directory) }
    try require(fsync(directory), "synchronize \(path)")
  }

  func punchHolesInIncoming() throws {
    try require(tercet_punch_holes(incoming), "make the files in \(incoming) sparse")
  }
}
