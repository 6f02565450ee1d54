/// The error lines of GNU `find`, in the C locale.
package enum FindError {
  /// An entry was deleted, or a directory was replaced by a file or a link.
  private static let vanished = [
    "No such file or directory", "Not a directory", "Too many levels of symbolic links", "Stale file handle",
  ]

  /// Whether the search only passes over an entry that is gone, which findutils before 4.11 reports despite
  /// `-ignore_readdir_race`. A search that gives up, as when its directory is moved, has the same reasons but does
  /// not begin with a quoted name.
  package static func concernsVanishedEntry(_ line: String) -> Bool {
    line.hasPrefix("find: '") && vanished.contains { line.hasSuffix("': \($0)") }
  }
}
