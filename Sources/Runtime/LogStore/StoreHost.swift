import Glibc

/// The store's access to files, randomness and time. Production uses `SystemHost`; the simulator supplies a
/// host whose disk loses unsynced writes.
///
/// The calls are POSIX's: a result below zero is a failure, and its reason is in `errno`.
package protocol StoreHost: Sendable {
  /// The name of the SQLite VFS for the same files (<https://sqlite.org/vfs.html>); nil for the default.
  var sqliteName: String? { get }
  func exists(_ path: String) -> Bool
  /// A descriptor of the file or directory.
  func open(_ path: String, flags: CInt) -> CInt
  func close(_ descriptor: CInt)
  func size(of descriptor: CInt) -> Int
  func read(_ descriptor: CInt, into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Int
  func write(_ descriptor: CInt, _ bytes: UnsafeRawBufferPointer, at offset: Int) -> Int
  func synchronize(_ descriptor: CInt) -> CInt
  func lock(_ descriptor: CInt) -> CInt
  /// Restricts the file's permissions to its owner.
  func makePrivate(_ descriptor: CInt) -> CInt
  /// 64 cryptographically random bits.
  func randomBits() -> UInt64
  func secondsSince1970() -> UInt64
}

/// The real operating system.
package struct SystemHost: StoreHost {
  package init() {}

  package var sqliteName: String? { nil }

  package func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

  package func open(_ path: String, flags: CInt) -> CInt { Glibc.open(path, flags, 0o600) }

  package func close(_ descriptor: CInt) { Glibc.close(descriptor) }

  package func size(of descriptor: CInt) -> Int {
    var status = stat()
    return fstat(descriptor, &status) == 0 ? Int(status.st_size) : -1
  }

  package func read(
    _ descriptor: CInt, into buffer: UnsafeMutableRawBufferPointer, at offset: Int
  ) -> Int {
    pread(descriptor, buffer.baseAddress, buffer.count, off_t(offset))
  }

  package func write(_ descriptor: CInt, _ bytes: UnsafeRawBufferPointer, at offset: Int) -> Int {
    pwrite(descriptor, bytes.baseAddress, bytes.count, off_t(offset))
  }

  package func synchronize(_ descriptor: CInt) -> CInt { fsync(descriptor) }

  package func lock(_ descriptor: CInt) -> CInt { flock(descriptor, LOCK_EX | LOCK_NB) }

  package func makePrivate(_ descriptor: CInt) -> CInt { fchmod(descriptor, 0o600) }

  package func randomBits() -> UInt64 { .random(in: 0 ... .max) }

  package func secondsSince1970() -> UInt64 { UInt64(max(0, time(nil))) }
}
