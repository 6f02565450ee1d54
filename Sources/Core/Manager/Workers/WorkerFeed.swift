import Cluster
import Raft
import WireFormat

/// The leader's stream of updates to one worker. One chunk is under way at a time, so a slow worker gets fewer, larger
/// updates and never fills a queue.
struct WorkerFeed: Sendable {
  let process: UInt64
  private(set) var position: FeedPosition
  /// The worker's state once the update in flight has arrived.
  private var base: State
  private var version: UInt64?
  private var reports = SortedMap<String, Report>()
  private var purgedThrough: Index = 0
  /// The update under way; empty if there is none.
  private var bytes: [UInt8] = []
  private var sentAt = Instant.origin
  /// The worker waits for the current index.
  var isUrgent = false

  private static let chunkBytes = 256 << 10
  private static let heartbeat = Duration.milliseconds(250)
  private static let resendAfter = Duration.milliseconds(400)

  init(session: UInt64, process: UInt64, cluster: String) {
    self.process = process
    position = FeedPosition(session: session)
    base = State(cluster: cluster)
  }

  func hasChanges(_ source: WorkerSource, _ state: State, for node: String) -> Bool {
    isUrgent || version != source.version || reports != source.reports
      || purgedThrough < state.purges.last && base.oldestCachePosition(on: node) != nil
  }

  /// The next frame, if one is due.
  mutating func advance(
    _ source: inout WorkerSource, _ state: State, to node: String, term: Term, at now: Instant
  ) -> WorkerMessage? {
    guard bytes.isEmpty else { return now - sentAt >= Self.resendAfter ? chunk(term: term, at: now) : nil }
    guard now - sentAt >= Self.heartbeat || hasChanges(source, state, for: node) else { return nil }
    var update = WorkerUpdate(delta: StateDelta(cluster: state.cluster, appliedIndex: state.appliedIndex))
    if version != source.version {
      let latest = source.projection(of: state).state(for: node)
      if latest != base { update.delta.addChanges(from: base, to: latest) }
      base = latest
      version = source.version
    }
    purgedThrough = update.delta.addPurges(of: state, for: node, after: purgedThrough)
    let (changed, silent) = source.reports.difference(from: reports)
    update.reports = changed.values
    update.silentNodes = silent.keys
    reports = source.reports
    bytes = update.encoded()
    isUrgent = false
    return chunk(term: term, at: now)
  }

  /// Returns the next chunk of the same update, if there is one.
  mutating func acknowledge(_ received: FeedPosition, term: Term, at now: Instant) -> WorkerMessage? {
    guard received.session == position.session, !bytes.isEmpty else { return nil }
    if received.update == position.update + 1 {
      position.update = received.update
      position.offset = 0
      bytes = []
    } else if received.update == position.update, position.offset < received.offset,
      received.offset < bytes.count
    {
      position.offset = received.offset
      return chunk(term: term, at: now)
    }
    return nil
  }

  private mutating func chunk(term: Term, at now: Instant) -> WorkerMessage {
    sentAt = now
    return .chunk(
      position, process: process, term: term, totalBytes: bytes.count,
      bytes: Array(bytes[position.offset...].prefix(Self.chunkBytes)))
  }
}

/// The data that all workers' feeds share, so that it is computed once for each change.
struct WorkerSource: Sendable {
  /// The version rises with every entry that is not a purge.
  private(set) var version: UInt64 = 0
  /// The reports of the nodes that were heard lately.
  private(set) var reports = SortedMap<String, Report>()
  private var cached: WorkerProjection?
  /// The process, sequence and version from which each summary was made.
  private var origins = SortedMap<String, [UInt64]>()

  mutating func stateChanged() {
    version = version + 1
    cached = nil
  }

  mutating func projection(of state: State) -> WorkerProjection {
    let projection = cached ?? WorkerProjection(state)
    cached = projection
    return projection
  }

  mutating func summarize(_ latest: SortedMap<String, Report>, _ state: State, isFresh: (String) -> Bool) {
    for name in reports.keys where !latest.has(name) || !isFresh(name) {
      reports[name] = nil
      origins[name] = nil
    }
    for name in latest.keys where isFresh(name) {
      let origin = latest[name].map { [$0.process, $0.sequence, version] }
      guard origin != origins[name], let summary = latest[name]?.summary(in: state) else { continue }
      origins[name] = origin
      // An unchanged map keeps its storage, which makes the feeds' comparisons cheap.
      if summary != reports[name] { reports[name] = summary }
    }
  }
}

extension Report {
  /// The part that other nodes read. It stays the same while the node's tasks and health do.
  fileprivate func summary(in state: State) -> Report {
    let hasOrphans = tasks.contains { !state.tasks.has($0.task) }
    var summary = Report(
      description: NodeDescription(
        name: description.name, zone: description.zone, address: description.address),
      process: 0, sequence: 0, appliedIndex: hasOrphans ? appliedIndex : 0)
    summary.tasks = tasks
    summary.awaitsEngine = awaitsEngine
    summary.holds = holds
    // Only managers send images.
    summary.pullingImages = description.isManager ? pullingImages : pullingImages.map { _ in [] }
    if description.isManager { summary.images = images.filter(\.isThere) }
    // A launch's error may quote its settings.
    for (place, task) in tasks.enumerated() {
      guard case .ended(let succeeded, _) = task.phase else { continue }
      summary.tasks[place].phase = .ended(succeeded: succeeded, message: "")
    }
    summary.network = network.map { _ in NetworkReport() }
    summary.network?.settings = network?.settings
    // For the worker's data path probe and its `/serving`.
    summary.network?.isEncrypted = network?.isEncrypted == true
    summary.network?.dataPath = network?.dataPath
    summary.network?.error = network?.error.map { _ in "its network has failed" }
    summary.problems = servingProblems.map { Problem($0.code, "\($0.code)") }
    summary.outside = outside
    summary.unheard = unheard
    summary.lacksEngine = lacksEngine
    summary.isShuttingDown = isShuttingDown
    summary.databases = databases.filter(\.acceptsClients).map {
      DatabaseObservation(
        database: $0.database, data: .absent,
        server: .primary(position: LSN(0), synchronousStandby: nil, standbys: []), epoch: 0)
    }
    return summary
  }
}

/// The leader's feeds and their schedule.
struct WorkerFeeds: Sendable {
  var source = WorkerSource()
  /// The map is looked up only, never iterated.
  var feeds: [NodeID: WorkerFeed] = [:]
  var sessions: UInt64 = 0
  private(set) var nextPass = Instant.origin
  var nextRoster = Instant.origin
  private var lastPass = Instant.origin

  private static let idleInterval = Duration.milliseconds(125)
  /// Changes that come sooner than this share an update.
  private static let shortestInterval = Duration.milliseconds(20)

  mutating func hurry() { nextPass = min(nextPass, lastPass + Self.shortestInterval) }
  mutating func didPass(at now: Instant) {
    lastPass = now
    nextPass = now + Self.idleInterval
  }
}
