internal import Cluster
internal import Glibc

/// The repository's copy of the WAL segment that the primary still writes to.
///
/// Postgres archives only closed segments. It closes one early by filling it with zeros, which the standby receives too.
/// The copy brings the same commits to the repository, and costs the standby nothing.
enum OpenSegment {
  /// The file's name in the stanza's WAL directory, where each copy overwrites the last. It is a compressed
  /// tar archive of the segment, with zeros after the flushed WAL.
  static let fileName = "tercet.open"
  /// Each copy repeats the one before, so a segment with more WAL is closed instead.
  static let largestBytes: UInt64 = 4 << 20

  /// The result of reading the copy from the repository.
  enum Copy: Equatable {
    /// The segment is unpacked in this directory.
    case intact(directory: String)
    case missing
    /// The text names the file and the cause.
    case damaged(FailureText)

    fileprivate init(cause: FailureText) {
      self = .damaged("the archive's \(fileName) is damaged or unreadable (\(cause))")
    }
  }

  /// Packs a segment as the servers' user, and returns the path of the archive.
  ///
  /// - Parameters:
  ///   - end: the flushed position, which lies in the segment.
  ///   - directory: belongs to the servers' user.
  static func pack(
    upTo end: LSN, of history: RecoveryPath, from data: String, in directory: String, with tool: PgBackRest
  ) async throws -> String {
    let name = history.name(ofSegment: end.rawValue / history.segmentBytes)
    let copy = directory + "/" + name
    let archive = directory + "/" + fileName
    defer { unlink(copy) }
    try await tool.runUtility(
      "dd",
      [
        "if=\(data)/pg_wal/\(name)", "of=" + copy, "bs=64K", "iflag=count_bytes",
        "count=\(end.rawValue % history.segmentBytes)",
      ])
    try await tool.runUtility("truncate", ["--size=\(history.segmentBytes)", copy])
    try await tool.runUtility(
      "tar", ["--create", "--gzip", "--sparse", "--file", archive, "--directory", directory, name])
    return archive
  }

  /// Unpacks the copy beside restored data. Only the replay shows whether a damaged copy is needed.
  ///
  /// Call it before the replay. A later copy may be of a segment that the replay does not reach.
  static func fetch(of stanza: String, for scratch: ScratchServer, with tool: PgBackRest) async throws -> Copy
  {
    let copy: Copy
    do {
      copy = try await unpack(of: stanza, for: scratch.data, into: scratch.openSegment, with: tool)
    } catch let error as BackupError {
      copy = Copy(cause: error.text)
    }
    // A full disk looks like damage.
    if case .damaged = copy { try scratch.watchRoom() }
    return copy
  }

  /// Whether the copy has other WAL before a position than the server has. False if that cannot be told.
  ///
  /// - Parameter directory: is created and removed again.
  static func differs(
    upTo end: LSN, of history: RecoveryPath, from data: String, in directory: String, with tool: PgBackRest
  ) async throws -> Bool {
    // The next comparison overwrites what is left.
    defer { try? Directory.remove(directory) }
    let name = history.name(ofSegment: end.rawValue / history.segmentBytes)
    let copy = try await unpack(of: tool.settings.stanza ?? "", for: data, into: directory, with: tool)
    guard case .intact = copy, FileState(directory + "/" + name) != nil else { return false }
    do {
      let limit = "--bytes=\(end.rawValue % history.segmentBytes)"
      try await tool.runUtility("cmp", [limit, directory + "/" + name, "\(data)/pg_wal/\(name)"])
      return false
    } catch PostgresError.toolFailed(_, .exited(1), _) {
      return true
    }
  }

  private static func unpack(
    of stanza: String, for data: String, into directory: String, with tool: PgBackRest
  )
    async throws -> Copy
  {
    let archive = directory + "/" + fileName
    try Directory.make(directory, mode: 0o700, owner: tool.owner)
    do {
      guard try await tool.fetch(fileName, of: stanza, for: data, to: archive) else { return .missing }
      try await tool.runUtility("tar", ["--extract", "--gzip", "--file", archive, "--directory", directory])
      return .intact(directory: directory)
    } catch let error as BackupError where error.cause.isDamage {
      return Copy(cause: error.text)
    } catch PostgresError.toolFailed(_, .exited, let message) {
      return Copy(cause: "\(quoting: message)")
    }
  }
}
