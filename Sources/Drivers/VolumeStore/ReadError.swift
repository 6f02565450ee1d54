internal import CFiles
package import Foundation

/// An error of restic about one entry. It often lacks the cause, so the file system has to tell.
package enum ReadError {
  /// Whether the entry is missing, or was created after that time. In doubt, as after an I/O error, it is not.
  package static func concernsVanishedEntry(_ path: String, since time: Date) -> Bool {
    var birth = 0.0
    guard tercet_get_birth_time(path, &birth) == 0 else { return [ENOENT, ENOTDIR, ELOOP].contains(errno) }
    return birth > time.timeIntervalSince1970
  }
}
