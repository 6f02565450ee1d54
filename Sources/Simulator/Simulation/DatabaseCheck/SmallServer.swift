import Cluster

/// The number under which `CoreSteps` knows a value; 0 stands for none.
typealias Handle = UInt32

/// A Postgres server and its directory, reduced to what decides whether a commit survives.
struct SmallServer: Hashable, Sendable {
  /// The part that a snapshot holds.
  struct Directory: Hashable, Sendable {
    var wal = SmallWAL()
    var hasData = false
    var isMarkedStandby = false
    /// It was shut down cleanly as a primary.
    var isShutDown = false
    /// It wrote its last timeline itself.
    var wasPrimary = false
    /// The highest epoch of any step.
    var epoch: UInt16 = 0
    /// The epochs of its last promotion and its last copy.
    var promotionEpoch: UInt16 = 0
    var copyEpoch: UInt16 = 0
  }

  /// The part that ends with the server's processes.
  enum Process: Hashable, Sendable {
    case stopped
    /// `standby`: the name that commits wait for. `isProven`: the step that set it has seen them wait.
    case primary(standby: Handle, isProven: Bool)
    case standby(name: Handle)
  }

  var directory = Directory()
  var process = Process.stopped
  /// Commits whose clients wait for an answer.
  var waiting: Commits = 0
  /// It was started alone, so its `pg_hba.conf` does not have the other node yet.
  var rejectsPeer = false

  static let systemIdentifier: UInt64 = 7

  var wal: SmallWAL { directory.wal }
  var isPrimary: Bool { if case .primary = process { true } else { false } }

  mutating func crash() {
    process = .stopped
    waiting = 0
    rejectsPeer = false
  }

  /// Whether it would stream from that server, given a connection.
  func wouldStream(from source: SmallServer) -> Bool {
    guard case .standby = process else { return false }
    return source.isPrimary && wal.seemsToLead(to: source.wal)
  }

  /// The driver's check before a server follows: `WALHistory.leads(to:wasPrimary:)`.
  func passesExamination(by source: SmallServer) -> Bool {
    wal.seemsToLead(to: source.wal) && !(directory.wasPrimary && wal.timeline == source.wal.timeline)
  }
}

/// Everything that a node's driver can see.
struct ServerView: Hashable, Sendable {
  var directory: SmallServer.Directory
  var process: SmallServer.Process
  /// The name of the standby in this server's stream, which may be itself; 0 if there is no stream.
  var streamName: Handle = 0
  /// The log of that standby.
  var streamed = SmallWAL()

  func observation(of database: String, upstream: String, name: (Handle) -> String) -> DatabaseObservation {
    let wal = directory.wal
    let data: DatabaseObservation.Data =
      directory.hasData
      ? .present(
        systemIdentifier: SmallServer.systemIdentifier, timeline: wal.timeline,
        standby: directory.isMarkedStandby, shutdown: directory.isShutDown ? wal.end : nil,
        end: process == .stopped ? wal.end : nil) : .absent
    let server: DatabaseObservation.Server
    switch process {
    case .stopped: server = .stopped
    case .primary(let standby, let isProven):
      let follower = DatabaseObservation.Standby(
        name: name(streamName), isStreaming: true, isSynchronous: streamName == standby,
        flushed: streamed.end)
      server = .primary(
        position: wal.end, synchronousStandby: standby == 0 ? nil : isProven ? name(standby) : "",
        standbys: streamName == 0 ? [] : [follower])
    case .standby(let own):
      server = .standby(
        received: wal.end, replayed: wal.end, streaming: streamName != 0, name: name(own), upstream: upstream)
    }
    var seen = DatabaseObservation(
      database: database, data: data, server: server, epoch: UInt64(directory.epoch))
    if streamName != 0 { seen.follower?.link = .confirmed }
    if process == .stopped, directory.isMarkedStandby {
      seen.contents?.role = .standby(isUnpromoted: !directory.wasPrimary)
    }
    seen.contents?.copiedIn = UInt64(directory.copyEpoch)
    return seen
  }
}
