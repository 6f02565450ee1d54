internal import Cluster
internal import Glibc

/// Reads a data directory without its server: the control file, and where the WAL ends. Both are read again only after
/// a change.
actor StoredData {
  /// How soon the WAL is read again after a failure, and for a standby that takes no connections: it may receive WAL all
  /// the same.
  private static let rescanAfter = Duration.seconds(5)
  private static let patience = Duration.seconds(1)

  private let directory: DatabaseDirectory
  private let configuration: PostgresServer.Configuration
  private var control: ControlFile?
  /// `isFinal`: no server has written since it began.
  private var scan: (run: WALScan, isFinal: Bool)?
  /// The result of the last scan, and the control file that it belongs to.
  private var end: (position: WALPosition, inode: UInt64)?
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// - Parameter executor: the observer's, so that an observation stays on one thread.
  init(directory: DatabaseDirectory, configuration: PostgresServer.Configuration, executor: QueueExecutor) {
    self.executor = executor
    self.directory = directory
    self.configuration = configuration
  }

  /// The server, if any, that may be writing to the data.
  enum Writer {
    case none
    /// A server that has written its last record once its control file says "shut down".
    case stopping
    case starting
    /// A server that is up, and does not answer.
    case running
  }

  /// `isComplete` is false while the WAL of a stopped server is still being read.
  func contents(writtenBy writer: Writer) async throws -> (DatabaseObservation.Contents, isComplete: Bool) {
    let control = try await controlFile(isFinal: writer == .none)
    let data = control.data
    let isFinal = writer == .none || writer == .stopping && data.isCleanlyShutDown
    var position: WALPosition?
    var isComplete = true
    if isFinal {
      // Another observation may replace `scan` during the wait, so the result is taken from this run.
      let run = finalScan(control)
      isComplete = try await run.wait(atMost: Self.patience)
      position = run.position
      recordEndOfScan()
    } else {
      scan?.isFinal = false
      recordEndOfScan()
      if writer == .starting { position = endWhileStarting(control) }
    }
    let timeline = position?.timeline ?? data.timeline
    let isUnpromoted = writer == .none && !directory.mayHoldTail(on: timeline)
    var contents = DatabaseObservation.Contents(
      systemIdentifier: data.systemIdentifier, timeline: timeline,
      role: directory.isMarkedAsStandby ? .standby(isUnpromoted: isUnpromoted) : .primary)
    contents.end = position?.lsn
    if isFinal, data.isCleanlyShutDown { contents.shutdown = position?.lsn }
    contents.copiedIn = directory.copyEpoch
    return (contents, isComplete)
  }

  /// The contents under a server that answers. A standby shows the WAL that it started on only as it replays it.
  func contents(of server: ServerState) -> DatabaseObservation.Contents {
    scan = nil
    var contents = DatabaseObservation.Contents(
      systemIdentifier: server.systemIdentifier, timeline: server.timeline,
      role: directory.isMarkedAsStandby ? .standby(isUnpromoted: false) : .primary)
    contents.copiedIn = directory.copyEpoch
    guard case .standby(let follower) = server.server else {
      end = nil
      return contents
    }
    contents.end = FileState(controlPath).flatMap(knownEnd)?.lsn
    // Without its receiver, the server knows only the timeline of its last restart point.
    if !follower.isStreaming {
      contents.timeline = max(server.timeline, WALFiles(in: directory.data).timelines.last ?? 0)
    }
    return contents
  }

  /// `ControlData.limits`; nil if the control file cannot be read.
  func limits() async -> [String: Int]? { try? await controlFile(isFinal: false).data.limits }

  // MARK: The WAL

  /// A scan of the WAL that the server has left. It starts one unless that has been done.
  private func finalScan(_ control: ControlFile) -> WALScan {
    if let scan, scan.isFinal, scan.run.control == control.state {
      let needsRetry = isScanOld && scan.run.position == nil
      if !needsRetry { return scan.run }
    }
    end = nil
    return startScan(control, isFinal: true)
  }

  private func endWhileStarting(_ control: ControlFile) -> WALPosition? {
    if directory.isMarkedAsStandby, scan == nil || isScanOld { startScan(control, isFinal: false) }
    return knownEnd(control.state)
  }

  @discardableResult
  private func startScan(_ control: ControlFile, isFinal: Bool) -> WALScan {
    let run = WALScan(of: directory.data, control.data, control.state, control.tools)
    scan = (run, isFinal)
    return run
  }

  private var isScanOld: Bool {
    guard let endedAt = scan?.run.endedAt else { return false }
    return .now - endedAt >= Self.rescanAfter
  }

  private func recordEndOfScan() {
    if let run = scan?.run, let position = run.position { end = (position, run.control.inode) }
  }

  private func knownEnd(_ state: FileState) -> WALPosition? {
    end?.inode == state.inode ? end?.position : nil
  }

  // MARK: The control file

  private struct ControlFile {
    var state: FileState
    var data: ControlData
    var tools: Tools
    /// No server ran when it was read. Otherwise `data` may be older than `state`, because a write sets the file's times
    /// before it changes the bytes.
    var isFinal: Bool
  }

  private var controlPath: String { directory.data + "/global/pg_control" }

  private func controlFile(isFinal: Bool) async throws -> ControlFile {
    guard let state = FileState(controlPath) else {
      throw PostgresError.unreadableData(
        directory: directory.data, reason: "it has no control file (global/pg_control)")
    }
    if let control, control.state == state, control.isFinal || !isFinal { return control }
    let tools = try await configuration.tools(for: directory.data)
    let data = try await tools.controlData(of: directory.data)
    let read = ControlFile(state: state, data: data, tools: tools, isFinal: isFinal)
    control = read
    return read
  }
}

/// Detects a change to a file without reading it. A copy can keep the time of modification, but not that of the inode.
struct FileState: Hashable, Sendable {
  var inode: UInt64
  var seconds: Int
  var nanoseconds: Int

  init?(_ path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    inode = UInt64(status.st_ino)
    seconds = status.st_ctim.tv_sec
    nanoseconds = status.st_ctim.tv_nsec
  }
}
