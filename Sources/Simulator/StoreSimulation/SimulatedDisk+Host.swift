import Glibc
import LogStore
import Simulation

/// The calls that a store makes itself.
package struct SimulatedHost: StoreHost {
  let disk: SimulatedDisk
  package let sqliteName: String?

  /// - Parameter sqliteName: SQLite's name for the same disk.
  package init(disk: SimulatedDisk, sqliteName: String) {
    self.disk = disk
    self.sqliteName = sqliteName
  }

  package func exists(_ path: String) -> Bool { disk.exists(path) }

  package func open(_ path: String, flags: CInt) -> CInt {
    result { () throws(DiskFailure) in try disk.open(path, creating: flags & O_CREAT != 0) }
  }

  package func close(_ descriptor: CInt) { disk.close(descriptor) }

  package func size(of descriptor: CInt) -> Int { disk.size(of: descriptor) }

  package func read(_ descriptor: CInt, into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Int {
    result { () throws(DiskFailure) in
      let bytes = try disk.read(descriptor, count: buffer.count, at: offset)
      buffer.copyBytes(from: bytes)
      return bytes.count
    }
  }

  package func write(_ descriptor: CInt, _ bytes: UnsafeRawBufferPointer, at offset: Int) -> Int {
    result { () throws(DiskFailure) in
      try disk.write(descriptor, Array(bytes), at: offset)
      return bytes.count
    }
  }

  package func synchronize(_ descriptor: CInt) -> CInt {
    result { () throws(DiskFailure) in
      try disk.sync(descriptor)
      return 0
    }
  }

  package func lock(_ descriptor: CInt) -> CInt { 0 }

  package func makePrivate(_ descriptor: CInt) -> CInt { 0 }

  package func randomBits() -> UInt64 { disk.bits.next() }

  /// The fixed time of all store simulations.
  package func secondsSince1970() -> UInt64 { 1_700_000_000 }

  private func result<Number: SignedInteger>(_ call: () throws(DiskFailure) -> Number) -> Number {
    do {
      return try call()
    } catch {
      errno = error.code
      return -1
    }
  }
}
