internal import Glibc

/// Counts the commits whose wait for the standby was cancelled by their client. Postgres reports those as successful,
/// with a warning, although only the primary has them.
struct CancelledCommits {
  private static let message = Array("canceling wait for synchronous replication due to user request".utf8)
  private static let shownFor = Duration.seconds(3_600)

  private var place: (path: String, offset: off_t)?
  private var count = 0
  private var lastSeen: ContinuousClock.Instant?

  /// The file that was last read.
  var logFile: String? { place?.path }

  var warning: String? {
    guard let lastSeen, .now - lastSeen < Self.shownFor else { return nil }
    return
      "\(count == 1 ? "1 commit was" : "\(count) commits were") cancelled while waiting for the secondary; "
      + "Postgres reported success, but a failover at that moment would have lost the data"
  }

  /// Reads what the server has logged since the last call, at most the last mebibyte of it.
  mutating func scan(logDirectory: String) {
    guard let name = Directory.names(in: logDirectory).last(where: { $0.hasPrefix("postgres-") }) else {
      return
    }
    let path = logDirectory + "/" + name
    let file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    guard file >= 0 else { return }
    defer { close(file) }
    let end = lseek(file, 0, SEEK_END)
    let start = max(place.map { $0.path == path ? $0.offset : 0 } ?? end, end - (1 << 20))
    place = (path, end)
    guard end > start else { return }
    var bytes = [UInt8](repeating: 0, count: Int(end - start))
    guard pread(file, &bytes, bytes.count, start) > 0 else { return }
    let found = bytes.ranges(of: Self.message).count
    guard found > 0 else { return }
    count = (warning == nil ? 0 : count) + found
    lastSeen = .now
  }
}
