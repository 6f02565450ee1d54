internal import CFiles
internal import Cluster
internal import Foundation

/// A directory of a tree that containers may be changing. No link is followed on the way to it. Its methods block.
final class OpenDirectory {
  /// A file's name with its zero byte. It need not be UTF-8.
  typealias Name = [CChar]

  struct Entry {
    let name: Name
    let status: stat

    var type: mode_t { status.st_mode & S_IFMT }
    var isDirectory: Bool { type == S_IFDIR }
    var isFile: Bool { type == S_IFREG }
    var size: Int { status.st_size }
  }

  /// Each level takes one of the daemon's descriptors.
  private static let mostLevels = 256

  let descriptor: Int32
  /// The directory's path, such as `/filestorage`, with replacements for bytes that are not UTF-8; empty for
  /// the root.
  let path: String
  private let stream: OpaquePointer
  private let root: String
  private let level: Int

  convenience init(root: String) throws {
    guard let stream = Self.stream(root, in: AT_FDCWD) else { throw systemError("read \(root)") }
    self.init(stream, root: root, path: "", level: 0)
  }

  private init(_ stream: OpaquePointer, root: String, path: String, level: Int) {
    self.stream = stream
    self.root = root
    self.path = path
    self.level = level
    descriptor = dirfd(stream)
  }

  deinit { closedir(stream) }

  private static func stream(_ name: UnsafePointer<CChar>, in parent: Int32) -> OpaquePointer? {
    let descriptor = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    if let stream = fdopendir(descriptor) { return stream }
    close(descriptor)
    return nil
  }

  func path(of name: UnsafePointer<CChar>) -> String { "\(path)/\(String(cString: name))" }

  /// A path to the entry for the system calls that take no descriptor. Its length does not grow with the depth.
  func address(of name: Name) -> [CChar] { "/proc/self/fd/\(descriptor)/".utf8CString.dropLast() + name }

  /// Throws unless `errno` says that an entry was deleted or replaced.
  func requireVanished() throws {
    guard ![ENOENT, ENOTDIR, ELOOP, ESTALE].contains(errno) else { return }
    throw systemError("read \(root)\(path.prefix(200))")
  }

  /// The subdirectory, or nil if it has vanished, or is not a directory.
  func child(_ name: UnsafePointer<CChar>) throws -> OpenDirectory? {
    guard level + 1 < Self.mostLevels else {
      throw VolumeError("\(root) has more than \(Self.mostLevels) levels of directories")
    }
    guard let stream = Self.stream(name, in: descriptor) else {
      try requireVanished()
      return nil
    }
    return OpenDirectory(stream, root: root, path: path(of: name), level: level + 1)
  }

  /// The entry, or nil if it has vanished. The name `.` gives the directory itself.
  func entry(_ name: UnsafePointer<CChar>) throws -> Entry? {
    var status = stat()
    guard fstatat(descriptor, name, &status, AT_SYMLINK_NOFOLLOW) == 0 else {
      try requireVanished()
      return nil
    }
    return Entry(name: Name(UnsafeBufferPointer(start: name, count: strlen(name) + 1)), status: status)
  }

  /// Visits the names until one visit returns false, and returns whether none has.
  @discardableResult
  func allNames(satisfy visit: (UnsafePointer<CChar>) throws -> Bool) throws -> Bool {
    rewinddir(stream)
    var error: Int32 = 0
    while let name = tercet_next_name(UnsafeMutableRawPointer(stream), &error) {
      guard try visit(name) else { return false }
    }
    errno = error
    if error != 0 { try requireVanished() }
    return true
  }

  /// Works like `allNames`, for the entries that a snapshot can hold: restic leaves out sockets.
  @discardableResult
  func allEntries(until interruption: Interruption, satisfy visit: (Entry) throws -> Bool) throws -> Bool {
    try allNames { name in
      try interruption.check()
      guard let entry = try entry(name), entry.type != S_IFSOCK else { return true }
      return try visit(entry)
    }
  }
}

extension timespec {
  /// The time, in seconds since 1970.
  var seconds: Double { Double(tv_sec) + Double(tv_nsec) / 1e9 }

  /// How far the kernel's clock may have advanced while files still get this time. Some file systems store whole seconds.
  var granularitySeconds: Double { tv_nsec == 0 ? 2.1 : 0.02 }
}
