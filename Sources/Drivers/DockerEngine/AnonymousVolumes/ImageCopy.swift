internal import Glibc

/// Tells whether a volume still holds only the files that Docker has copied into it from the image.
///
/// Docker copies them between the container's creation and its start, and keeps their modification times. No program can
/// set a change time, so every later write leaves one outside that window. This needs no record from before the start,
/// and so also works for the containers of earlier releases.
struct ImageCopy: Codable, Hashable, Sendable {
  /// The time of the container's creation, in nanoseconds since 1970.
  var containerCreated: Int64
  /// The container's first start; nil until that is known.
  var containerStarted: Int64?
  /// The container's other mounts below the volume, relative to it. The runtime creates them in the volume as empty files.
  var mountPoints: [String]

  /// The kernel stamps files with a clock that lags by up to one tick.
  private static let clockLag: Int64 = 20_000_000

  /// Reads the files' attributes up to the first sign of a write. The calls block. A directory that cannot be read
  /// counts as written.
  func isIntact(in directory: String) -> Bool {
    var pending = [""]
    while let path = pending.popLast() {
      var status = stat()
      guard lstat(directory + path, &status) == 0, isCopied(status, at: path) else { return false }
      guard status.st_mode & S_IFMT == S_IFDIR else { continue }
      guard let names = Self.names(in: directory + path) else { return false }
      pending += names.map { "\(path)/\($0)" }
    }
    return true
  }

  private func isCopied(_ status: stat, at path: String) -> Bool {
    let changed = Int64(status.st_ctim.tv_sec) &* 1_000_000_000 &+ Int64(status.st_ctim.tv_nsec)
    let earliest = containerCreated - Self.clockLag
    guard changed >= earliest, changed <= containerStarted ?? .max else { return false }
    if status.st_mode & S_IFMT == S_IFDIR || status.st_size == 0 && mountPoints.contains(path) { return true }
    // Docker before 25 notes the start after the program has begun, so its first writes fall into the window. A file system
    // that has only whole seconds cannot tell them from the image's files.
    return status.st_ctim.tv_nsec != 0
      && (Int64(status.st_mtim.tv_sec), Int64(status.st_mtim.tv_nsec))
        < (earliest / 1_000_000_000, earliest % 1_000_000_000)
  }

  private static func names(in path: String) -> [String]? {
    guard let stream = opendir(path) else { return nil }
    defer { closedir(stream) }
    var names: [String] = []
    while true {
      errno = 0
      guard let entry = readdir(stream) else { return errno == 0 ? names : nil }
      // An entry ends with its name, so only that much of `d_name` may be read. A stored property has an offset.
      let start = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
      let name = String(cString: start.assumingMemoryBound(to: CChar.self))
      if name != ".", name != ".." { names.append(name) }
    }
  }
}
