package import Foundation

/// An error of restic about one entry. It often lacks the cause, so the file system has to tell.
package enum ReadError {
  /// Whether the entry is missing, or was created after that time. In doubt, as after an I/O error, it is not.
  package static func concernsVanishedEntry(_ path: String, since time: Date) -> Bool {
    guard let status = EntryStatus(of: path, in: AT_FDCWD) else {
      return [ENOENT, ENOTDIR, ELOOP].contains(errno)
    }
    return status.birthTime > time.timeIntervalSince1970
  }
}
