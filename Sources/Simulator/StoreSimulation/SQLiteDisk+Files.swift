import CSQLite
import Glibc

extension SQLiteDisk {
  /// SQLite's methods for an open file. Version 1 has no shared memory, which a store does not use.
  nonisolated(unsafe) static let fileCalls: UnsafeMutablePointer<sqlite3_io_methods> = {
    let calls = UnsafeMutablePointer<sqlite3_io_methods>.allocate(capacity: 1)
    calls.initialize(to: sqlite3_io_methods())
    calls.pointee.iVersion = 1
    setTransfers(calls)
    // The store has the directory for itself; `AcknowledgedFile` holds the lock.
    calls.pointee.xLock = { _, _ in SQLITE_OK }
    calls.pointee.xUnlock = { _, _ in SQLITE_OK }
    calls.pointee.xCheckReservedLock = { _, result in
      result!.pointee = 0
      return SQLITE_OK
    }
    calls.pointee.xFileControl = { _, _, _ in SQLITE_NOTFOUND }
    // The values that SQLite reports for a Unix file system.
    calls.pointee.xSectorSize = { _ in 4096 }
    calls.pointee.xDeviceCharacteristics = { _ in SQLITE_IOCAP_POWERSAFE_OVERWRITE }
    return calls
  }()

  private static func setTransfers(_ calls: UnsafeMutablePointer<sqlite3_io_methods>) {
    calls.pointee.xClose = { file in
      let open = SQLiteDisk.openFile(file)
      open.pointee.disk.takeUnretainedValue().close(open.pointee.descriptor)
      return SQLITE_OK
    }
    calls.pointee.xRead = { file, buffer, count, offset in
      SQLiteDisk.attempt(file, Code.read) { (disk, descriptor) throws(DiskFailure) in
        let bytes = try disk.read(descriptor, count: Int(count), at: Int(offset))
        let room = UnsafeMutableRawBufferPointer(start: buffer, count: Int(count))
        room.copyBytes(from: bytes)
        guard bytes.count < Int(count) else { return SQLITE_OK }
        memset(buffer! + bytes.count, 0, Int(count) - bytes.count)
        return Code.shortRead
      }
    }
    calls.pointee.xWrite = { file, bytes, count, offset in
      SQLiteDisk.attempt(file, Code.write) { (disk, descriptor) throws(DiskFailure) in
        let piece = Array(UnsafeRawBufferPointer(start: bytes, count: Int(count)))
        try disk.write(descriptor, piece, at: Int(offset))
        return SQLITE_OK
      }
    }
    calls.pointee.xTruncate = { file, size in
      SQLiteDisk.attempt(file, Code.truncate) { (disk, descriptor) throws(DiskFailure) in
        try disk.truncate(descriptor, to: Int(size))
        return SQLITE_OK
      }
    }
    calls.pointee.xFileSize = { file, size in
      let open = SQLiteDisk.openFile(file)
      size!.pointee = Int64(open.pointee.disk.takeUnretainedValue().size(of: open.pointee.descriptor))
      return SQLITE_OK
    }
    calls.pointee.xSync = { file, _ in
      let code = SQLiteDisk.attempt(file, Code.sync) { (disk, descriptor) throws(DiskFailure) in
        try disk.sync(descriptor)
        return SQLITE_OK
      }
      let open = SQLiteDisk.openFile(file)
      guard code == SQLITE_OK, open.pointee.syncsDirectory else { return code }
      open.pointee.syncsDirectory = false
      // SQLite's Unix VFS ignores this result too.
      try? open.pointee.disk.takeUnretainedValue().syncDirectory()
      return SQLITE_OK
    }
  }

  private static func openFile(_ file: UnsafeMutablePointer<sqlite3_file>?) -> UnsafeMutablePointer<OpenFile>
  {
    UnsafeMutableRawPointer(file!).assumingMemoryBound(to: OpenFile.self)
  }

  /// A failed call's code: its own kind of I/O error, or a full disk.
  private static func attempt(
    _ file: UnsafeMutablePointer<sqlite3_file>?, _ code: CInt,
    _ call: (SimulatedDisk, CInt) throws(DiskFailure) -> CInt
  ) -> CInt {
    let open = openFile(file)
    do throws(DiskFailure) {
      return try call(open.pointee.disk.takeUnretainedValue(), open.pointee.descriptor)
    } catch {
      return error.code == ENOSPC ? SQLITE_FULL : code
    }
  }
}
