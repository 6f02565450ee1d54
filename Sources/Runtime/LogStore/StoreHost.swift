import Glibc

/// What a store asks of the machine it runs on: files, chance and the time. In the shipped program this is
/// `SystemHost`; store worlds bring their own, whose disk loses what was not synced.
///
/// The calls are POSIX's: a result below zero is a failure, and its reason stands in `errno`.
package protocol StoreHost: Sendable {
  /// SQLite's name for its way to the same files (<https://sqlite.org/vfs.html>); nil for its usual one.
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
  /// Takes from everybody but the file's owner what they may do with it.
  func makePrivate(_ descriptor: CInt) -> CInt
  /// 64 bits that nobody can guess.
  func randomBits() -> UInt64
  func secondsSince1970() -> UInt64
}

/// The machine itself.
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
