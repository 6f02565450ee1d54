internal import Cluster

/// Tells when nothing happens on a server. Its observer then watches files in place of asking it, and its probe opens few
/// sessions.
///
/// Commits change the WAL, operators' changes the configuration, and errors such as a refused connection the log.
struct IdleWatch {
  /// Long enough for the probe to audit the catalogs after the last change.
  private static let idleAfter = Swift.Duration.seconds(12)
  /// For what changes no file, such as a replaced library.
  static let queryInterval = Swift.Duration.seconds(5)

  private var last:
    (seen: DatabaseObservation, inserted: LSN?, files: FileStates, since: ContinuousClock.Instant)?

  /// Whether no file has changed since the last observation.
  var areFilesUnchanged: Bool { last?.files.areCurrent ?? false }

  /// Returns whether the server is idle.
  ///
  /// - Parameter logFile: the file that the server logs to.
  mutating func note(
    _ seen: DatabaseObservation, of state: ServerState, in directory: DatabaseDirectory, logFile: String?
  ) -> Bool {
    if let last, last.seen == seen, last.inserted == state.inserted, last.files.areCurrent {
      return !seen.awaitsOtherServer && .now - last.since >= Self.idleAfter
    }
    let position = state.inserted ?? seen.follower?.received ?? LSN(0)
    let segment = segmentName(
      position.rawValue / state.segmentBytes, timeline: state.timeline, bytes: state.segmentBytes)
    let names =
      WrittenSettings.fileNames + [WrittenSettings.overridesFile, FenceFile.name, "pg_wal/" + segment]
    let paths = names.map { directory.data + "/" + $0 } + [directory.log, logFile ?? directory.log]
    last = (seen, state.inserted, FileStates(paths), .now)
    return false
  }
}

extension DatabaseObservation {
  /// A standby that connects changes no file.
  fileprivate var awaitsOtherServer: Bool {
    let isStreaming = follower?.isStreaming ?? false
    guard let primary else { return !isStreaming }
    return primary.standbys.contains { !$0.isStreaming } || primary.hasSlot && primary.standbys.isEmpty
  }
}
