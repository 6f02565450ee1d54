import Timing

// Conclusions from one observation.

extension DatabaseObservation {
  /// Responsiveness and damage in one value, as reports and the API have it.
  public enum Health: UInt64, Hashable, Sendable {
    case healthy, overloaded, hung, diskFull, damaged
  }

  public package(set) var health: Health {
    get {
      switch responsiveness {
      case .diskFull: .diskFull
      case .hung: .hung
      case .overloaded: isDamaged ? .damaged : .overloaded
      case .normal: isDamaged ? .damaged : .healthy
      }
    }
    set {
      switch newValue {
      case .diskFull: responsiveness = .diskFull
      case .hung: responsiveness = .hung
      case .overloaded: responsiveness = .overloaded
      case .healthy, .damaged: responsiveness = .normal
      }
      if newValue == .damaged, !isDamaged { findings.append(ServerFinding(.damaged, "its data is damaged")) }
    }
  }

  /// The server cannot open the site's database, or could not when it last ran.
  public var isDamaged: Bool { findings.contains { $0.kind == .damaged } }

  /// Whether the server runs as a primary and has passed the test for damage. Only such data may replace other data.
  public var isIntactPrimary: Bool { primary != nil && !awaitsProbe && !isDamaged }

  // MARK: Parts

  // Setting one of these changes the part in place. It has no effect on an observation without that part.

  public var contents: Contents? {
    get { if case .present(let contents) = data { contents } else { nil } }
    set { if case .present = data, let newValue { data = .present(newValue) } }
  }

  public var primary: Primary? {
    get { if case .primary(let primary) = server { primary } else { nil } }
    set { if case .primary = server, let newValue { server = .primary(newValue) } }
  }

  public var follower: Follower? {
    get { if case .standby(let follower) = server { follower } else { nil } }
    set { if case .standby = server, let newValue { server = .standby(newValue) } }
  }

  public var isBusy: Bool { if case .busy = server { true } else { false } }
  public var isStopping: Bool { server == .busy(.stopping) }
  public var isRecovering: Bool { server == .busy(.recovering) }
  public var isFenced: Bool { primary?.isFenced == true }
  public var reachesPrimary: Bool { follower?.link == .confirmed }
  public var isReplayPaused: Bool { follower?.isReplayPaused == true }
  public var isMarkedAsStandby: Bool { contents.map { $0.role != .primary } ?? false }

  // MARK: Positions

  /// The end of the copy's WAL, which may lie inside a record; nil if it is unknown.
  public var position: WALPosition? {
    onTimeline(primary?.position ?? latest(follower?.received, contents?.end))
  }

  /// The end of a complete record that a running server has flushed. It survives any crash.
  public var durablePosition: WALPosition? {
    if let primary { return primary.position.endsRecord ? onTimeline(primary.position) : nil }
    // A server flushes the WAL that it starts on.
    return onTimeline(
      follower.flatMap { latest($0.received.endsRecord ? $0.received : $0.replayed, contents?.end) })
  }

  /// How far a primary may have acknowledged commits; nil if this observation does not show it.
  public var acknowledgedPosition: WALPosition? {
    guard let primary, primary.synchronousStandby != nil else {
      return primary == nil ? nil : durablePosition
    }
    return onTimeline(
      primary.standbys.first { $0.isSynchronous && $0.isStreaming && $0.flushed.endsRecord }?.flushed)
  }

  /// Whether the copy certainly has a record beyond a position.
  func exceeds(_ other: WALPosition) -> Bool {
    onTimeline(latest(durablePosition?.lsn ?? primary?.position, contents?.end)).map { $0 > other } ?? false
  }

  private func onTimeline(_ lsn: LSN?) -> WALPosition? {
    guard let lsn, let contents else { return nil }
    return WALPosition(timeline: contents.timeline, lsn: lsn)
  }

  private func latest(_ one: LSN?, _ other: LSN?) -> LSN? { one.map { max($0, other ?? $0) } ?? other }

  // MARK: Dependencies

  /// The entry of `dependencies` while the server cannot open the database for that reason.
  public static let missingLocale = Setting("the database's locale", "")

  public var lacksLocale: Bool { dependencies.contains(Self.missingLocale) }

  /// The dependencies that this machine lacks, except those that another server's lacks too.
  public func missingDependencies(unlike other: DatabaseObservation? = nil) -> [String] {
    dependencies.filter { $0.value.isEmpty && other?.dependencies.contains($0) != true }.map(\.name)
  }

  // MARK: Promotion

  /// Why a secondary does not count as in sync although it may have every commit; nil if it can be promoted.
  public var promotionObstacle: String? {
    if isDamaged { return "its data is damaged" }
    if lacksLocale { return "its machine lacks the database's locale" }
    if isReplayPaused { return "its WAL replay is paused" }
    return lacks(version: maintenance.version) ? "Postgres \(maintenance.version) is not installed" : nil
  }

  /// Whether a working primary may be stopped in favour of this server.
  public var allowsSwitchover: Bool { promotionObstacle == nil && health != .hung && health != .diskFull }

  /// Whether a switchover has to wait for this server's replay. Readers do not count: a switchover ends them.
  public var delaysSwitchover: Bool { follower.map { $0.lags && !$0.isBlockedByReaders } ?? false }

  /// Whether the node is known not to have the programs of a major version. 0 stands for an unknown version.
  public func lacks(version: Int) -> Bool {
    version != 0 && !maintenance.installed.isEmpty && !maintenance.installed.contains(version)
  }
}

extension DatabaseObservation.Follower {
  /// The received WAL that is not replayed yet.
  public var backlogBytes: UInt64 { received.rawValue - min(received.rawValue, replayed.rawValue) }

  /// Whether a promotion, which first replays all WAL, would leave the database without writes for seconds.
  public var lags: Bool { replayDelay.map { $0 >= .seconds(3) || backlogBytes >= 64 << 20 } ?? false }
}
