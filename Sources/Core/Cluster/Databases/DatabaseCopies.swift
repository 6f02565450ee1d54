/// The copies of one database, as the log and the nodes' reports show them. `verdict(on:as:)` alone decides whether a
/// copy may serve, follow or be replaced. The controller, the reconciler, the commands and the status all ask it.
public struct DatabaseCopies: Sendable {
  public let database: Database
  public var name: String { database.specification.name }
  /// The log's record, or a later position from a report.
  public private(set) var acknowledged: WALPosition?
  private var observations: [(node: String, seen: DatabaseObservation)] = []

  public init(_ database: Database) {
    self.database = database
    acknowledged = database.lineage.acknowledged
  }

  /// Takes a report's positions, which stay true when it is old, and its observation if it is fresh.
  public mutating func add(_ report: Report, isFresh: Bool) {
    for heard in report.acknowledged { add(heard) }
    guard isFresh, let seen = report.databases.first(where: { $0.database == name }) else { return }
    add(seen, on: report.description.name)
  }

  public mutating func add(_ seen: DatabaseObservation, on node: String) { observations.append((node, seen)) }

  public mutating func add(_ heard: AcknowledgedPosition) {
    if heard.isNews(for: database) { acknowledged = max(acknowledged ?? heard.position, heard.position) }
  }

  public subscript(node: String) -> DatabaseObservation? { observations.first { $0.node == node }?.seen }

  /// The nodes that report a copy of this database.
  public var holders: [String] { observations.filter { isOwn($0.seen) }.map(\.node) }

  /// The use that a copy is considered for.
  public enum Role: Hashable, Sendable {
    /// To run or start as the primary, or to finish its promotion.
    case primary
    /// To replace the primary.
    case successor
    /// To follow the primary. `needsCopy`: the driver or an operator has found that it cannot.
    case secondary(needsCopy: Bool)
  }

  public enum Verdict: Hashable, Sendable {
    case serve
    /// It has every commit that is known, but was interrupted, and the other copy cannot be compared with it. It may
    /// serve once the log has recorded that.
    case serveUncompared(with: String)
    case follow
    /// By a rewind or a copy. Data that may hold acknowledged commits is kept whole.
    case replace(keepingData: Bool)
    case wait(CopyObstacle)

    public var obstacle: CopyObstacle? { if case .wait(let obstacle) = self { obstacle } else { nil } }
  }

  public func verdict(on node: String, as role: Role) -> Verdict {
    guard let seen = self[node] else { return .wait(.notReported) }
    if case .secondary(let needsCopy) = role { return verdict(onSecondary: node, seen, needsCopy: needsCopy) }
    if case .conflict(let other) = database.condition { return .wait(.conflict(with: other)) }
    guard let contents = seen.contents else { return .wait(.noData) }
    if let expected = database.systemIdentifier, contents.systemIdentifier != expected {
      return .wait(.foreignData(found: contents.systemIdentifier, expected: expected))
    }
    if role == .successor, seen.isDamaged { return .wait(.damaged) }
    if role == .successor, seen.lacksLocale { return .wait(.missingLocale) }
    if role == .successor, seen.health == .hung { return .wait(.hung) }
    guard let acknowledged else { return .serve }
    guard let position = seen.position else { return seen.isUnproven ? .wait(.unknownPosition) : .serve }
    guard position.reaches(acknowledged) else {
      return .wait(.behind(at: position, acknowledged: acknowledged))
    }
    // A primary is compared before it starts, since it sends new WAL before its report shows that. A secondary that has
    // followed all along lacks only WAL that was never acknowledged.
    let isSecondary = role == .successor || seen.isMarkedAsStandby && seen.primary == nil
    guard role == .primary && seen.server == .stopped || isSecondary && seen.isUnproven else { return .serve }
    // The last commits before an interruption are in no report. Only another copy can show them.
    for (other, theirs) in observations
    where other != node && isOwn(theirs) && !isOverruled(other, theirs) {
      let isComparable =
        other == partner(of: node) || database.mode == .solo(primary: node) && theirs.isMarkedAsStandby
      // The old primary's commits wait for a secondary until its promotion begins.
      let isSucceeded = seen.isUnproven && database.mode == .promoting(primary: node, from: other)
      if isSucceeded || isComparable && (theirs.isSettled || role == .successor), theirs.exceeds(position) {
        return .wait(.behindCopy(on: other))
      }
    }
    guard seen.isUnproven, let partner = partner(of: node), self[partner]?.isSettled != true else {
      return .serve
    }
    return .serveUncompared(with: partner)
  }

  private func verdict(onSecondary node: String, _ seen: DatabaseObservation, needsCopy: Bool) -> Verdict {
    guard seen.data != .absent else { return .replace(keepingData: false) }
    let source = database.primary.flatMap { self[$0] }
    // It was promoted behind the log's back: by hand, or by entries that the log has lost.
    let hasOwnTimeline = isOwn(seen) && isOnLaterTimeline(seen, than: source)
    if !isOverruled(node, seen),
      hasOwnTimeline && seen.epoch > database.epoch || wasSentLostWAL(node, seen, source)
    {
      return .wait(.conflict(with: node))
    }
    let isWorse = seen.isDamaged && source?.health == .healthy
    if isOwn(seen), !needsCopy, !mustYield(node, seen), !isWorse { return .follow }
    // The data here may be the only intact copy.
    guard let source else { return .wait(.sourceUnproven) }
    guard source.isIntactPrimary else { return .wait(source.isDamaged ? .sourceDamaged : .sourceUnproven) }
    return .replace(keepingData: holdsLostCommits(node, seen) || hasOwnTimeline)
  }

  private func isOnLaterTimeline(_ seen: DatabaseObservation, than source: DatabaseObservation?) -> Bool {
    guard let acknowledged, let contents = seen.contents else { return false }
    return contents.timeline > max(acknowledged.timeline, source?.contents?.timeline ?? 0)
  }

  /// Whether a former secondary has WAL that the primary no longer had when it went on alone.
  private func wasSentLostWAL(_ node: String, _ seen: DatabaseObservation, _ source: DatabaseObservation?)
    -> Bool
  {
    guard let uncompared = database.lineage.uncompared, uncompared.node == node, !uncompared.wasPrimary,
      isOwn(seen)
    else { return false }
    // A primary that began alone admits no standby. If this one streams, the two were compared at the last moment.
    return seen.exceeds(uncompared.position)
      && source?.primary?.standbys.contains(where: \.isStreaming) != true
  }

  /// Whether the copy is replaced even if it seems to follow: two histories may share a timeline and its positions.
  public func mustYield(_ node: String, _ seen: DatabaseObservation) -> Bool {
    holdsLostCommits(node, seen) && !database.isInDoubt && database.lineage.since > 0
  }

  /// Whether an operator has decided against the copy: by a takeover, or by a recovery that lost its promotion.
  private func isOverruled(_ node: String, _ seen: DatabaseObservation) -> Bool {
    mustYield(node, seen) || database.isInDoubt && isOnLaterTimeline(seen, than: nil)
  }

  /// Whether the node's data was given up or is in doubt, and has not been replaced since.
  private func holdsLostCommits(_ node: String, _ seen: DatabaseObservation) -> Bool {
    let lineage = database.lineage
    guard database.isInDoubt || lineage.formerCopies.contains(node) else { return false }
    return lineage.since == 0 || seen.contents?.copiedIn ?? 0 < lineage.since
  }

  /// The other copy of a replicating pair.
  private func partner(of node: String) -> String? {
    switch database.mode {
    case .syncing, .sync, .switching, .stopped: database.members.first { $0 != node }
    case .waiting, .initializing, .solo, .promoting, .abandoning: nil
    }
  }

  private func isOwn(_ seen: DatabaseObservation) -> Bool {
    seen.contents.map { $0.systemIdentifier == database.systemIdentifier } ?? false
  }
}

extension DatabaseObservation {
  /// Whether the observation shows all WAL that the copy has.
  public var isSettled: Bool {
    switch server {
    case .stopped: true
    case .busy: position != nil
    case .primary: false
    case .standby(let follower): !follower.isStreaming
    }
  }
}

/// Why a copy may neither serve nor be replaced now.
public enum CopyObstacle: Hashable, Sendable, CustomStringConvertible {
  case notReported
  case noData
  case foreignData(found: UInt64, expected: UInt64)
  case damaged
  case hung
  case unknownPosition
  case behind(at: WALPosition, acknowledged: WALPosition)
  case behindCopy(on: String)
  case conflict(with: String)
  case sourceDamaged
  case sourceUnproven
  case missingLocale

  /// Whether the copy is known to lack WAL, as after a return to a snapshot.
  public var isBehind: Bool {
    switch self {
    case .behind, .behindCopy: true
    default: false
    }
  }

  /// A clause about the copy's node.
  public var description: String {
    switch self {
    case .notReported: "it does not report"
    case .noData: "it has no data"
    case .foreignData(let found, let expected):
      "its directory holds another database (its system identifier is \(found), expected is \(expected))"
    case .damaged: "its data is damaged"
    case .missingLocale: "its machine lacks the database's locale"
    case .hung: "its server is hung"
    case .unknownPosition: "the end of its WAL cannot be read"
    case .behind(let position, let acknowledged):
      "it lacks acknowledged commits (its WAL ends at \(position), before \(acknowledged))"
    case .behindCopy(let node): "it lacks WAL that \(node) has"
    case .conflict(let node): "\(node) has commits that the primary lacks"
    case .sourceDamaged: "the primary's data is damaged"
    case .sourceUnproven: "the primary has not shown that its data is intact"
    }
  }
}
