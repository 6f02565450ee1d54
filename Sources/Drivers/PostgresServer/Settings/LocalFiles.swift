internal import Glibc

/// An operator's additions to one server's data directory. They are not replicated, so a copy or a rewind loses them.
struct LocalFiles {
  enum Entry: Equatable {
    /// Nil if it is too large to be saved.
    case file([UInt8]?)
    case directory
    case link
  }

  private static let savedBytes = 16 << 20
  /// The beginnings of the names that Postgres, its tools and the manager put there.
  private static let knownPrefixes = [
    "PG_VERSION", "postgresql.auto.conf", "postmaster.", "backup_", "tablespace_map", "current_logfiles",
    "standby.signal", "recovery.", "autoprewarm.", "tercet.",
  ]
  private static let knownNames = ["base", "global", "core", "lost+found"]

  /// The content of `WrittenSettings.overridesFile`.
  let overrides: [UInt8]
  /// The other additions at the top of the directory, and Postgres' own directories that were replaced by links.
  private(set) var entries: [String: Entry] = [:]

  init(in data: String) {
    overrides = (try? DurableFile.read(data + "/" + WrittenSettings.overridesFile)) ?? []
    var room = Self.savedBytes
    for name in Directory.names(in: data) {
      var status = stat()
      guard lstat(data + "/" + name, &status) == 0 else { continue }
      let isKnown =
        Self.knownNames.contains(name)
        || Self.knownPrefixes.contains { name.hasPrefix($0) }
        || name.hasPrefix("pg_") && !name.contains(".") || WrittenSettings.fileNames.contains(name)
      switch status.st_mode & S_IFMT {
      case S_IFLNK: entries[name] = .link
      case S_IFDIR where !isKnown: entries[name] = .directory
      case S_IFREG where !isKnown:
        let fits = status.st_size <= room
        if fits { room -= status.st_size }
        entries[name] = .file(fits ? try? DurableFile.read(data + "/" + name) : nil)
      default: break
      }
    }
  }
}
