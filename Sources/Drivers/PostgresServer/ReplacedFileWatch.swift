internal import Cluster
internal import Glibc
internal import Support

/// Notices that a server runs a program or a library that an upgrade has replaced.
struct ReplacedFileWatch {
  private static let postmasterInterval = Swift.Duration.seconds(2)
  /// Only sessions load extensions, and there may be hundreds of them.
  private static let sessionInterval = Swift.Duration.seconds(60)
  /// A new C library replaces a dozen files.
  private static let listedFiles = 3

  private var server: ServerProcess.Identity?
  private var postmaster: (files: [String], next: ContinuousClock.Instant) = ([], .now)
  private var sessions: (files: [String], next: ContinuousClock.Instant) = ([], .now)

  /// Entries for `DatabaseObservation.pendingRestart`.
  mutating func pendingRestart(of running: ServerProcess) -> [String] {
    if server != running.identity { self = Self(server: running.identity) }
    let now = ContinuousClock.now
    if now >= postmaster.next { postmaster = (ReplacedFiles.of(running.pid), now + Self.postmasterInterval) }
    if postmaster.files.isEmpty, now >= sessions.next {
      let children = DurableFile.text("/proc/\(running.pid)/task/\(running.pid)/children") ?? ""
      let files = children.split(whereSeparator: \.isWhitespace).compactMap { pid_t($0) }
        .flatMap(ReplacedFiles.of)
      sessions = (files, now + Self.sessionInterval)
    }
    return ReplacedFiles.names(of: postmaster.files.isEmpty ? sessions.files : postmaster.files)
      .prefix(Self.listedFiles).map { DatabaseObservation.replacedFilePrefix + printable($0) }
  }

  init() {}

  private init(server: ServerProcess.Identity) { self.server = server }
}
