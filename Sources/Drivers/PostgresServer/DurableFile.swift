package import Glibc
internal import Support

/// The owner of a server's files; nil stands for this process's user.
package struct Owner: Hashable, Sendable {
  package var user: uid_t
  package var group: gid_t
}

func message(ofCode code: Int32) -> String { String(cString: strerror(code)) }

/// Atomic file operations that survive a power failure.
package enum DurableFile {
  /// Replaces the file's content: a new file, fsync, rename, fsync of its directory. A file in the way under the
  /// temporary name is removed, never followed: the directory may belong to a less trusted user.
  package static func write(_ text: String, to path: String, mode: mode_t = 0o644, owner: Owner? = nil) throws
  {
    try write(Array(text.utf8), to: path, mode: mode, owner: owner)
  }

  static func write(_ bytes: [UInt8], to path: String, mode: mode_t, owner: Owner?) throws {
    do throws(AtomicFile.Failure) {
      try AtomicFile(path).write(bytes, mode: mode, owner: owner.map { (user: $0.user, group: $0.group) })
    } catch {
      throw postgresError(error)
    }
  }

  /// Writes only when the content differs; true when it did.
  static func update(_ text: String, at path: String, mode: mode_t, owner: Owner?) throws -> Bool {
    let bytes = Array(text.utf8)
    if (try? read(path)) == bytes { return false }
    try write(bytes, to: path, mode: mode, owner: owner)
    return true
  }

  /// The file's content, up to 16 MiB.
  static func read(_ path: String) throws -> [UInt8] {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { throw PostgresError.file(operation: "read", path: path, code: errno) }
    defer { close(file) }
    return try read(file, at: path)
  }

  /// Copies a file of the server's user. That user may have put a link to another's file, or a pipe, in its place.
  package static func copy(_ path: String, to target: String, owner: Owner?) throws {
    let file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    guard file >= 0 else { throw PostgresError.file(operation: "read", path: path, code: errno) }
    defer { close(file) }
    var status = stat()
    guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      status.st_uid == owner?.user ?? geteuid()
    else { throw PostgresError.file(operation: "read", path: path, code: EPERM) }
    try write(try read(file, at: path), to: target, mode: 0o600, owner: owner)
  }

  private static func read(_ file: Int32, at path: String) throws -> [UInt8] {
    var content: [UInt8] = []
    // Most files have a few lines, and some are read many times a second.
    var chunk = [UInt8](repeating: 0, count: 4_096)
    while content.count < 16 << 20 {
      let count = Glibc.read(file, &chunk, chunk.count)
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw PostgresError.file(operation: "read", path: path, code: errno) }
      if count == 0 { break }
      content += chunk[..<count]
    }
    return content
  }

  /// The file as text; nil when there is none or it cannot be read.
  package static func text(_ path: String) -> String? {
    (try? read(path)).map { String(decoding: $0, as: UTF8.self) }
  }

  static func remove(_ path: String) throws {
    guard unlink(path) == 0 || errno == ENOENT else {
      throw PostgresError.file(operation: "remove", path: path, code: errno)
    }
    try synchronizeDirectory(of: path)
  }

  static func synchronizeDirectory(of path: String) throws {
    do throws(AtomicFile.Failure) {
      try AtomicFile.synchronizeDirectory(of: path)
    } catch {
      throw postgresError(error)
    }
  }

  private static func postgresError(_ failure: AtomicFile.Failure) -> PostgresError {
    .file(operation: failure.operation.rawValue, path: failure.path, code: failure.code)
  }
}

/// Directories, their content and their removal.
package enum Directory {
  package static func exists(_ path: String) -> Bool {
    var status = stat()
    return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
  }

  package static func make(_ path: String, mode: mode_t, owner: Owner?) throws {
    if mkdir(path, mode) != 0, errno != EEXIST {
      throw PostgresError.file(operation: "make", path: path, code: errno)
    }
    guard chmod(path, mode) == 0 else {
      throw PostgresError.file(operation: "change the mode of", path: path, code: errno)
    }
    if let owner, lchown(path, owner.user, owner.group) != 0 {
      throw PostgresError.file(operation: "change the owner of", path: path, code: errno)
    }
  }

  /// Names in the directory, sorted; empty when there is no such directory.
  package static func names(in path: String) -> [String] {
    guard let stream = opendir(path) else { return [] }
    defer { closedir(stream) }
    return names(in: stream).sorted()
  }

  private static func names(in stream: OpaquePointer) -> [String] {
    var names: [String] = []
    while let entry = readdir(stream) {
      let name = withUnsafeBytes(of: &entry.pointee.d_name) {
        String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
      }
      if name != "." && name != ".." { names.append(name) }
    }
    return names
  }

  /// The free space on the directory's file system; nil if it is unknown.
  package static func freeBytes(of path: String) -> UInt64? {
    var status = statvfs()
    guard statvfs(path, &status) == 0 else { return nil }
    return UInt64(status.f_bavail) * UInt64(status.f_frsize)
  }

  /// Removes the directory with all it holds. Links are removed and never followed, even when the directory's owner
  /// puts one there meanwhile.
  package static func remove(_ path: String) throws {
    try remove(path, in: AT_FDCWD, shownAs: path)
    try DurableFile.synchronizeDirectory(of: path)
  }

  private static func remove(_ name: String, in parent: Int32, shownAs path: String) throws {
    if unlinkat(parent, name, 0) == 0 || errno == ENOENT { return }
    let descriptor = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    guard descriptor >= 0, let stream = fdopendir(descriptor) else {
      throw PostgresError.file(operation: "remove", path: path, code: errno)
    }
    defer { closedir(stream) }
    for child in names(in: stream) { try remove(child, in: descriptor, shownAs: path + "/" + child) }
    guard unlinkat(parent, name, AT_REMOVEDIR) == 0 else {
      throw PostgresError.file(operation: "remove", path: path, code: errno)
    }
  }

  static func move(_ path: String, to target: String) throws {
    guard rename(path, target) == 0 else {
      throw PostgresError.file(operation: "rename to \(target)", path: path, code: errno)
    }
    try DurableFile.synchronizeDirectory(of: target)
  }
}
