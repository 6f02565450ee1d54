import CSQLite
import Glibc
import Simulation

/// An SQLite VFS for a simulated disk (<https://sqlite.org/vfs.html>). It makes the same calls as the Unix
/// VFS, in the same order.
///
/// The pointers that SQLite hands to these calls are never null, but for the name of a file that has none.
package final class SQLiteDisk {
  package let name: String
  private let vfs: UnsafeMutablePointer<sqlite3_vfs>
  private let disk: SimulatedDisk

  package init(_ disk: SimulatedDisk) {
    self.disk = disk
    let context = Unmanaged.passUnretained(disk).toOpaque()
    name = "tercet-" + String(UInt(bitPattern: context), radix: 16)
    vfs = .allocate(capacity: 1)
    vfs.initialize(to: sqlite3_vfs())
    vfs.pointee.iVersion = 2
    vfs.pointee.szOsFile = CInt(MemoryLayout<OpenFile>.stride)
    vfs.pointee.mxPathname = 512
    vfs.pointee.zName = UnsafePointer(strdup(name))
    vfs.pointee.pAppData = context
    setCalls()
    sqlite3_vfs_register(vfs, 0)
  }

  deinit {
    sqlite3_vfs_unregister(vfs)
    free(UnsafeMutableRawPointer(mutating: vfs.pointee.zName))
    vfs.deallocate()
  }

  /// SQLite's handle of an open file. SQLite reads only the first field.
  struct OpenFile {
    var base: sqlite3_file
    var disk: Unmanaged<SimulatedDisk>
    var descriptor: CInt
    /// The directory is synced with the file's first sync, as SQLite does it for new journals.
    var syncsDirectory: Bool
  }

  private func setCalls() {
    vfs.pointee.xOpen = { vfs, name, file, flags, outFlags in
      SQLiteDisk.open(vfs, name, file, flags, outFlags)
    }
    vfs.pointee.xDelete = { vfs, name, syncsDirectory in
      let disk = SQLiteDisk.disk(vfs)
      do throws(DiskFailure) {
        try disk.delete(String(cString: name!))
        if syncsDirectory != 0 { try disk.syncDirectory() }
        return SQLITE_OK
      } catch {
        return error.code == ENOENT ? Code.deleteNoEntry : Code.delete
      }
    }
    vfs.pointee.xAccess = { vfs, name, flags, result in
      let path = String(cString: name!)
      let disk = SQLiteDisk.disk(vfs)
      // An empty file counts as none, as in SQLite's own.
      result!.pointee = disk.length(of: path) > 0 ? 1 : 0
      return SQLITE_OK
    }
    vfs.pointee.xFullPathname = { _, name, room, out in
      guard strlen(name!) < Int(room) else { return SQLITE_CANTOPEN }
      strcpy(out!, name!)
      return SQLITE_OK
    }
    vfs.pointee.xRandomness = { vfs, count, out in
      let disk = SQLiteDisk.disk(vfs)
      for place in 0..<Int(count) { out![place] = CChar(truncatingIfNeeded: disk.bits.next()) }
      return count
    }
    vfs.pointee.xSleep = { _, microseconds in microseconds }
    vfs.pointee.xCurrentTime = { _, days in
      days!.pointee = 2_460_263
      return SQLITE_OK
    }
    vfs.pointee.xCurrentTimeInt64 = { _, milliseconds in
      milliseconds!.pointee = 2_460_263 * 86_400_000
      return SQLITE_OK
    }
    vfs.pointee.xGetLastError = { vfs, _, _ in SQLiteDisk.disk(vfs).lastError }
  }

  private static func disk(_ vfs: UnsafeMutablePointer<sqlite3_vfs>?) -> SimulatedDisk {
    Unmanaged<SimulatedDisk>.fromOpaque(vfs!.pointee.pAppData).takeUnretainedValue()
  }

  private static func open(
    _ vfs: UnsafeMutablePointer<sqlite3_vfs>?, _ name: sqlite3_filename?,
    _ file: UnsafeMutablePointer<sqlite3_file>?, _ flags: CInt, _ outFlags: UnsafeMutablePointer<CInt>?
  ) -> CInt {
    let disk = disk(vfs)
    let creates = flags & SQLITE_OPEN_CREATE != 0
    let isJournal = flags & (SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_SUPER_JOURNAL | SQLITE_OPEN_WAL) != 0
    file!.pointee.pMethods = nil
    do throws(DiskFailure) {
      let descriptor =
        if let name { try disk.open(String(cString: name), creating: creates) } else { disk.openUnnamed() }
      UnsafeMutableRawPointer(file!).initializeMemory(
        as: OpenFile.self,
        to: OpenFile(
          base: sqlite3_file(pMethods: UnsafePointer(fileCalls)), disk: .passUnretained(disk),
          descriptor: descriptor, syncsDirectory: creates && isJournal))
      outFlags?.pointee = flags
      return SQLITE_OK
    } catch {
      return SQLITE_CANTOPEN
    }
  }

  /// SQLite's refined codes, which its header defines by expressions that Swift does not import.
  enum Code {
    static let read = SQLITE_IOERR | 1 << 8
    static let shortRead = SQLITE_IOERR | 2 << 8
    static let write = SQLITE_IOERR | 3 << 8
    static let sync = SQLITE_IOERR | 4 << 8
    static let truncate = SQLITE_IOERR | 6 << 8
    static let delete = SQLITE_IOERR | 10 << 8
    static let deleteNoEntry = SQLITE_IOERR | 23 << 8
  }
}
