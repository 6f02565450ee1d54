internal import CFiles

/// The `statx` result for a directory entry.
struct EntryStatus: Sendable {
  let inode: UInt64
  let size: UInt64
  /// In seconds since 1970; 0 if the file system does not record it.
  let birthTime: Double
  let changeTime: Double
  let isDirectory: Bool
  let isFile: Bool
  /// Immutable or append-only.
  let isProtected: Bool

  /// It follows no link. After nil, `errno` has the reason.
  init?(of name: UnsafePointer<CChar>, in directory: Int32) {
    var status = tercet_entry_status()
    guard tercet_get_entry_status(directory, name, &status) == 0 else { return nil }
    inode = status.inode
    size = status.size
    birthTime = status.birth_time
    changeTime = status.change_time
    isDirectory = status.is_directory
    isFile = status.is_file
    isProtected = status.is_protected
  }
}
