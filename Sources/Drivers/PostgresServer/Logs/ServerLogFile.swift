internal import Glibc

/// One file of a server's log, as a listing has found it.
struct ServerLogFile: Sendable {
  /// Each start replaces `start.log` by a new file.
  struct Identity: Hashable {
    let path: String
    let inode: UInt64
  }

  static let chunkBytes = 64 << 10

  let identity: Identity
  let size: Int
  let modifiedNanoseconds: Int64

  /// The collector's files, and `start.log` with the errors from before the collector's start. The oldest comes first.
  static func all(in directory: String) -> [ServerLogFile] {
    Directory.names(in: directory).filter { $0.hasPrefix("postgres-") || $0 == "start.log" }
      .compactMap { ServerLogFile(directory + "/" + $0) }
      .sorted { $0.modifiedNanoseconds < $1.modifiedNanoseconds }
  }

  /// The server's user owns the directory, so a link there must not lead this process to another file.
  private init?(_ path: String) {
    var status = stat()
    guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
    identity = Identity(path: path, inode: UInt64(status.st_ino))
    size = Int(status.st_size)
    modifiedNanoseconds = Int64(status.st_mtim.tv_sec) &* 1_000_000_000 &+ Int64(status.st_mtim.tv_nsec)
  }

  /// Reads a range, and returns fewer bytes if the file has been shortened, and none if it has been deleted.
  func bytes(_ range: Range<Int>) throws -> [UInt8] {
    let file = open(identity.path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    if file < 0, errno == ENOENT { return [] }
    guard file >= 0 else { throw PostgresError.file(operation: "open", path: identity.path, code: errno) }
    defer { close(file) }
    var bytes = [UInt8](repeating: 0, count: range.count)
    let count = pread(file, &bytes, range.count, off_t(range.lowerBound))
    guard count >= 0 else { throw PostgresError.file(operation: "read", path: identity.path, code: errno) }
    bytes.removeLast(range.count - count)
    return bytes
  }

  /// The offset of the last `count` entries, and how many of them the file has. It reads from the end.
  func start(ofLast count: Int) throws -> (offset: Int, found: Int) {
    guard count > 0, size > 0 else { return (size, 0) }
    var found = 0
    var end = size
    // The byte after the current one; nil at the file's end.
    var following: UInt8?
    while end > 0 {
      let start = max(0, end - Self.chunkBytes)
      let chunk = try bytes(start..<end)
      for place in chunk.indices.reversed() {
        if chunk[place] == UInt8(ascii: "\n"), let following, following != UInt8(ascii: "\t") {
          found += 1
          if found == count { return (start + place + 1, found) }
        }
        following = chunk[place]
      }
      end = start
    }
    return (0, found + 1)
  }
}
