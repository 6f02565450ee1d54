import Glibc

/// A plain file, opened for reading or for both; closed on deinitialization.
struct File: ~Copyable {
  private let descriptor: CInt
  private let host: any StoreHost

  enum Mode {
    case read
    /// Reads and writes; creates the file, for its owner alone, if there is none.
    case readWrite
  }

  init(path: String, mode: Mode, on host: any StoreHost) throws(SystemFailure) {
    let flags =
      switch mode {
      case .read: O_RDONLY | O_CLOEXEC
      case .readWrite: O_RDWR | O_CREAT | O_CLOEXEC
      }
    descriptor = host.open(path, flags: flags)
    guard descriptor >= 0 else { throw SystemFailure("open", path) }
    self.path = path
    self.host = host
  }

  deinit { host.close(descriptor) }

  let path: String

  /// Restricts the file's permissions to its owner.
  func makePrivate() throws(SystemFailure) {
    guard host.makePrivate(descriptor) == 0 else { throw SystemFailure("change the mode of", path) }
  }

  /// Locks the file exclusively, also within this process, until it is closed. Returns false if it is already
  /// locked.
  func lock() throws(SystemFailure) -> Bool {
    if host.lock(descriptor) == 0 { return true }
    guard errno == EWOULDBLOCK else { throw SystemFailure("lock", path) }
    return false
  }

  /// The content's length.
  func size() throws(SystemFailure) -> Int {
    let size = host.size(of: descriptor)
    guard size >= 0 else { throw SystemFailure("inspect", path) }
    return size
  }

  /// The whole content.
  func contents() throws(SystemFailure) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: try size())
    var filled = 0
    while filled < bytes.count {
      let count = bytes.withUnsafeMutableBytes {
        host.read(descriptor, into: UnsafeMutableRawBufferPointer(rebasing: $0[filled...]), at: filled)
      }
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw SystemFailure("read", path) }
      guard count > 0 else { return Array(bytes[..<filled]) }
      filled += count
    }
    return bytes
  }

  /// Replaces the bytes at the file's beginning.
  func write(_ bytes: [UInt8]) throws(SystemFailure) {
    var written = 0
    while written < bytes.count {
      let count = bytes.withUnsafeBytes {
        host.write(descriptor, UnsafeRawBufferPointer(rebasing: $0[written...]), at: written)
      }
      if count < 0, errno == EINTR { continue }
      guard count > 0 else { throw SystemFailure("write", path) }
      written += count
    }
  }

  /// Waits until everything written is on the disk. For a directory: until its list of files is.
  func synchronize() throws(SystemFailure) {
    guard host.synchronize(descriptor) == 0 else { throw SystemFailure("sync", path) }
  }
}

/// A call to the operating system failed.
struct SystemFailure: Error {
  let operation: String
  let path: String
  let code: CInt

  /// Takes the reason from the calling thread's `errno`.
  init(_ operation: String, _ path: String) {
    self.operation = operation
    self.path = path
    self.code = errno
  }

  /// For example "cannot write /var/lib/tercet/raft.acknowledged: No space left on device".
  var reason: String { "cannot \(operation) \(path): \(String(cString: strerror(code)))" }
}
