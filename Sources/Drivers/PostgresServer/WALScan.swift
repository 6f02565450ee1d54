internal import Cluster
internal import Support
internal import Synchronization

extension Tools {
  /// The end of the last complete record that a recovery of this data would reach; nil if the WAL cannot be read.
  /// It reads the WAL since the last checkpoint, as a recovery does.
  func endOfWAL(in data: String, _ control: ControlData) async throws -> WALPosition? {
    let files = WALFiles(in: data)
    let bytes = control.walSegmentBytes
    // The control file learns of a new timeline only at a checkpoint.
    for timeline in files.timelines.reversed() {
      let start = max(control.checkpoint, files.fork(of: timeline) ?? LSN(0))
      let segments = ((start.rawValue / bytes)...).lazy.map {
        segmentName($0, timeline: timeline, bytes: bytes)
      }
      // pg_waldump would wait for a missing segment.
      let present = Array(segments.prefix { files.names.contains($0) })
      guard let first = present.first, let last = present.last else { continue }
      let end = Mutex<LSN?>(nil)
      do {
        try await run(
          "pg_waldump", ["--stats", "--path", data + "/pg_wal", "--start", start.description, first, last],
          in: "/"
        ) { line in
          // WAL statistics between 0/1500718 and 0/33B1E98:
          guard line.hasPrefix("WAL statistics between"), let word = line.split(separator: " ").last else {
            return
          }
          end.withLock { $0 = LSN(String(word.dropLast())) }
        }
      } catch PostgresError.toolFailed(_, .exited(1), _) {
        // It reports the end of the WAL as an error.
      }
      if let end = end.withLock({ $0 }) { return WALPosition(timeline: timeline, lsn: end) }
    }
    return nil
  }
}

/// The files in a data directory's `pg_wal`.
struct WALFiles {
  private let path: String
  let names: Set<String>

  init(in data: String) {
    path = data + "/pg_wal"
    names = Set(Directory.names(in: path))
  }

  /// The timelines that have segments, in ascending order. A promotion that was interrupted leaves a segment without a
  /// history file, which does not count.
  var timelines: [UInt64] {
    let all = Set(names.lazy.filter { $0.count == 24 }.compactMap { UInt64($0.prefix(8), radix: 16) })
      .sorted()
    return all.filter { $0 == all.first || names.contains(eightDigits($0) + ".history") }
  }

  /// The content of a timeline's history file; empty for the first timeline.
  func history(of timeline: UInt64) -> String {
    DurableFile.text(path + "/" + eightDigits(timeline) + ".history") ?? ""
  }

  /// Where a timeline begins.
  func fork(of timeline: UInt64) -> LSN? {
    history(of: timeline).split(separator: "\n").compactMap { line in
      line.split(separator: "\t").dropFirst().first.flatMap { LSN(String($0)) }
    }.last
  }
}

/// One run of `Tools.endOfWAL` in the background. Gigabytes of WAL must not delay the news that a server is down.
final class WALScan: Sendable {
  /// The control file when the scan began.
  let control: FileState
  private let outcome = Mutex<(position: WALPosition?, at: ContinuousClock.Instant)?>(nil)
  private let task = Mutex<Task<Void, Never>?>(nil)

  init(of data: String, _ controlData: ControlData, _ control: FileState, _ tools: Tools) {
    self.control = control
    let scan = Task { [weak self] in
      // A failure leaves the position unknown, which the status reports where it matters.
      let position = try? await tools.endOfWAL(in: data, controlData)
      self?.outcome.withLock { $0 = (position, .now) }
    }
    task.withLock { $0 = scan }
  }

  deinit { task.withLock { $0?.cancel() } }

  var endedAt: ContinuousClock.Instant? { outcome.withLock { $0?.at } }
  var position: WALPosition? { outcome.withLock { $0?.position } }

  /// Returns whether the scan has ended.
  func wait(atMost limit: Duration) async throws -> Bool {
    try await waitUntil(every: .milliseconds(2), within: limit) { endedAt != nil }
  }
}
