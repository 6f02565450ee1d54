import Cluster
import Raft

/// One Postgres server with its data, as far as replication goes: positions, timelines, commits that wait for their
/// flush and for a synchronous standby, promotion. Driven wrongly it loses rows and lets two servers write, as a real
/// one does.
public struct DatabaseModel: Sendable {
  public enum Server: Hashable, Sendable {
    case stopped
    case primary
    case standby
  }

  public private(set) var server = Server.stopped
  /// It neither answers nor acknowledges.
  var isFrozen = false
  /// Its steps and its flushes take longer.
  var isSlow = false
  /// Its steps fail, or are taken and reported as failed.
  var isFailing = false
  var isHalfDone = false
  /// Since when no new connection is answered. Unless it is frozen too, open sessions and replication go on.
  var unresponsiveSince: Instant?
  /// It serves its clients, but is too busy to answer its manager.
  var isOverloaded = false
  var isDiskFull = false
  /// See `ServerFault` for these.
  var hasOverride = false
  var isDamaged = false
  var hasCorruptPage = false
  var isUnpromotable = false
  var isUnobserved = false
  var isReplayStalled = false
  /// When the stalled replay first left a record waiting.
  var backlogSince: Instant?
  /// One number for `max_connections` and its like: the server's own setting, the one in force, and the one that the
  /// control file has from the primary.
  var limits = (configured: 0, running: 0, required: 0)
  /// It was promoted, and has not followed another server since.
  var wasPromoted = false
  /// The guard's state, and whether it rejects clients.
  var fence = PrimaryFence(at: .origin)
  var isFenced = false
  /// The fences that the present manager has been told of.
  var fenceCount: UInt64 = 0
  var isGuardAwake = false
  /// When the log last let it serve as the primary.
  var entitledAt = Instant.origin
  /// Since when neither a standby nor another manager has been in touch with this primary's machine.
  var cutAt: Instant?
  private(set) var leaseRenewedAt = Instant.origin
  var completedRequest: Index = 0
  /// The epoch of the last copy.
  var copiedIn: UInt64 = 0
  @Indirect var upgrade = UpgradeModel()
  /// No server has run on the data since it was copied.
  private(set) var isFreshCopy = false
  var identifier: UInt64?
  /// Names the restore that the data descends from; 0 if none.
  var history: UInt64 = 0
  var timeline: UInt64 = 1
  /// Records written here or received from a primary. The tail is only in memory until it is flushed.
  private(set) var wal = WriteAheadLog()
  /// The number of records that survive a crash.
  private(set) var flushed = 0
  /// On a standby, the number of records visible to queries; never more than `flushed`.
  private(set) var replayed = 0
  /// The number of received records that this run of a standby has flushed; 0 until the first flush. It
  /// resets on restart, after which earlier records show only in `replayed`.
  private(set) var received = 0
  /// The end of the flush in progress; nil if there is none.
  private(set) var flushing: Int?
  /// Flushes begun so far.
  private(set) var flushes: UInt64 = 0
  /// Rises whenever the server starts or stops, which cancels its pending flushes and replays.
  private(set) var life: UInt64 = 0
  /// The end of the WAL at a clean shutdown as a primary.
  var shutdown: LSN?
  /// The directory is marked to start as a standby.
  var isMarkedStandby = false
  public internal(set) var synchronousStandby: String?
  /// Whether the step that set it saw all commits wait for it.
  var isSynchronousProven = true
  /// Its last step named no other member, so its `pg_hba.conf` lets no standby connect anew.
  var isAlone = false
  /// It has been so since its start, so no standby has an older connection either.
  var hasBegunAlone = false
  /// It keeps WAL for a standby or a former primary.
  var hasSlot = false
  var standbyName = ""
  var upstream = ""
  var epoch: UInt64 = 0
  /// The specification that it was last configured with, if any.
  @Indirect var configuration: DatabaseSpecification? = nil
  /// The process generation of the manager that configured it.
  var configuredInLife = 0
  /// Rows committed here whose clients wait for the flush or the standby, oldest first.
  var waiting: [Commit] = []

  /// A row, and the WAL's length including it.
  struct Commit: Hashable, Sendable {
    var row: UInt64
    var count: Int
    var since: Instant
  }

  var isServing: Bool { server == .primary && !isFrozen }
  var takesClients: Bool { isServing && !isFenced && !isDamaged }
  var isReplayPaused: Bool { server == .standby && limits.running < limits.required }
  /// As `StoredData` reports it: a standby that has received nothing yet shows the WAL that it started on.
  var knownEnd: LSN? {
    if server == .stopped { return wal.position }
    return server == .standby && received == 0 ? wal.position(at: flushed) : nil
  }
  /// Records that a crash may take.
  var unflushed: Int { wal.count - flushed }

  mutating func renewLease(at now: Instant, tolerance: Tolerance) {
    leaseRenewedAt = now
    fence.renew(at: now, tolerance: tolerance)
  }

  // MARK: Start and end

  /// WAL that survived a crash is durable: recovery flushes it before reading it (`SyncDataDirectory`).
  mutating func startPrimary() {
    guard server != .primary else { return }
    limits.running = limits.configured
    limits.required = limits.configured
    enter(.primary)
  }

  /// Replay begins again some records back, at the last restart point.
  mutating func startStandby(redoing records: Int) {
    if server == .stopped { limits.running = max(limits.configured, limits.required) }
    flushAll()
    enter(.standby)
    hasSlot = false
    received = 0
    replayed = max(0, flushed - records)
    waiting = []
  }

  /// The receiver flushes what it has got before it ends (`WalRcvDie`), and all of that is replayed before the first
  /// record of the new timeline, which is flushed at once (`CreateEndOfRecoveryRecord`).
  mutating func promote(endOfRecovery record: UInt64) {
    if server == .stopped { limits.running = max(limits.configured, limits.required) }
    limits.required = limits.running
    wasPromoted = true
    hasSlot = true
    wal.fork(with: record)
    flushAll()
    replayed = wal.count
    enter(.primary)
  }

  /// A clean shutdown: flushes all WAL, including a primary's shutdown checkpoint.
  mutating func stop(shutdownCheckpoint record: UInt64) {
    if server == .primary { wal.append(record) }
    flushAll()
    if server == .primary { shutdown = wal.position }
    enter(.stopped)
    isFrozen = false
    waiting = []
  }

  /// The processes end, or the power: of the records that were not flushed only the first `kept` had reached the disk.
  mutating func crash(keeping kept: Int) {
    wal.truncate(to: flushed + kept)
    flushAll()
    enter(.stopped)
    isFrozen = false
    waiting = []
  }

  /// A copy of what another server has flushed, in place of whatever was here.
  mutating func copy(_ source: DatabaseModel) {
    identifier = source.identifier
    upgrade.version = source.upgrade.version
    isDamaged = source.isDamaged
    hasCorruptPage = false
    wasPromoted = false
    limits = source.limits
    history = source.history
    timeline = source.timeline
    wal = source.wal
    wal.truncate(to: source.flushed)
    flushAll()
    replayed = 0
    enter(.stopped)
    isFreshCopy = true
    waiting = []
  }

  /// Another data directory takes the place of this one. The server must be stopped.
  mutating func replaceData(by other: DatabaseModel) {
    identifier = other.identifier
    timeline = other.timeline
    wal = other.wal
    shutdown = other.shutdown
    isMarkedStandby = other.isMarkedStandby
    upgrade.version = other.upgrade.version
    configuration = nil
    received = 0
    replayed = 0
    isFreshCopy = false
    history = other.history
    isDamaged = other.isDamaged
    flushAll()
  }

  /// The directory returns from a snapshot, which `earlier` is. The server must be stopped. Faults of the machine stay.
  mutating func revert(to earlier: DatabaseModel) {
    let present = self
    self = earlier
    life = present.life + 1
    flushes = present.flushes
    configuredInLife = present.configuredInLife
    isSlow = present.isSlow
    isFailing = present.isFailing
    isHalfDone = present.isHalfDone
    isOverloaded = present.isOverloaded
    isDiskFull = present.isDiskFull
    isUnpromotable = present.isUnpromotable
    isUnobserved = present.isUnobserved
    hasCorruptPage = present.hasCorruptPage
    isReplayStalled = present.isReplayStalled
    backlogSince = nil
    fence = present.fence
    isGuardAwake = present.isGuardAwake
    entitledAt = present.entitledAt
    leaseRenewedAt = present.leaseRenewedAt
  }

  private mutating func enter(_ server: Server) {
    self.server = server
    life += 1
    cutAt = nil
    isFenced = false
    if server == .stopped { unresponsiveSince = nil } else { isFreshCopy = false }
    backlogSince = nil
    flushing = nil
  }

  // MARK: WAL

  /// Writes a row, whose client then waits.
  mutating func commit(_ row: UInt64, at now: Instant) {
    wal.append(row)
    waiting.append(Commit(row: row, count: wal.count, since: now))
  }

  /// Receives another server's WAL up to `count` records, without flushing it.
  mutating func receive(_ other: WriteAheadLog, upTo count: Int) { wal.follow(other, upTo: count) }

  /// A primary that stops waits until its connected standbys have flushed all that it wrote (`WalSndDone`).
  mutating func receiveAll(of other: WriteAheadLog) {
    wal.follow(other, upTo: other.count)
    flushAll()
    received = flushed
  }

  /// Begins to flush everything written so far; later records wait for the next flush. Returns false if there
  /// is nothing to flush or the server cannot flush now.
  mutating func beginFlush() -> Bool {
    guard server != .stopped, !isFrozen, flushing == nil, unflushed > 0 else { return false }
    flushing = wal.count
    flushes += 1
    return true
  }

  /// Returns whether the flush completed; false if the server has restarted or is frozen.
  mutating func endFlush(life: UInt64) -> Bool {
    guard life == self.life, let count = flushing else { return false }
    flushing = nil
    guard !isFrozen else { return false }
    flushed = max(flushed, count)
    if server == .standby { received = flushed }
    return true
  }

  mutating func replay(upTo count: Int, life: UInt64) {
    guard life == self.life, server == .standby, !isFrozen, !isReplayPaused else { return }
    replayed = max(replayed, count)
  }

  private mutating func flushAll() { flushed = wal.count }
}
