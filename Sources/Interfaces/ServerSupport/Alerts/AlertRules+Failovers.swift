import APIDocuments
import Cluster

// `database_not_replicated` has a long delay, because a first copy or a restart ends by itself. If the database's
// history shows a failure, the alert comes at once, and is named after that failure.

extension AlertRules {
  var failovers: [Finding] {
    status.nodes.filter { $0.availability != .drained }.compactMap(loss(of:))
      + degraded.compactMap(failure(of:))
  }

  static func unreachable(_ node: ClusterStatus.Node) -> String {
    "node \(node.name) in zone \(node.zone) is unreachable"
  }

  private var degraded: [DatabaseStatus] { status.databases.filter { $0.expectsSecondary && !$0.replicated } }

  /// The nodes that could hold the database's missing copy.
  private func absentees(of database: DatabaseStatus) -> [ClusterStatus.Node] {
    status.nodes.filter { database.zones.contains($0.zone) && $0.name != database.primary }
  }

  /// Whether the node explains why the database is degraded: it is silent, or was and has not caught up yet.
  private func explains(_ node: ClusterStatus.Node, _ database: DatabaseStatus) -> Bool {
    let loss = losses[database.name]
    if let move = loss?.move, move.from != node.name { return false }
    let isSilent =
      [.primaryLost, .primaryManagerLost].contains(loss?.reason)
      || loss != nil && node.reportAgeMilliseconds ?? .max > 900
    return node.health == .lost || isSilent || open.contains("node:\(node.name)")
  }

  private func loss(of node: ClusterStatus.Node) -> Finding? {
    let affected = degraded.filter { absentees(of: $0).contains(node) && explains(node, $0) }
    let effects = affected.filter { losses[$0.name] != nil }.map { "; " + effect(on: $0) }.joined()
    let key = "node:\(node.name)"
    guard !effects.isEmpty || !affected.isEmpty && open.contains(key) else { return nil }
    var finding = Finding(key, "node_lost", Self.unreachable(node) + effects)
    finding.topic = key
    finding.nextStep = Problem(.nodeLost, "", subject: node.name).nextStep
    let problems = status.problemDetails ?? []
    guard let index = problems.firstIndex(where: { $0.alertName.key == key }) else { return finding }
    finding.cause = problems[index].cause.map { problems[$0].alertName.key }
    // A database that stays down after the failover gets its own alert.
    let outages = outages(causedBy: problems[index].cause ?? index).filter {
      $0.alertName.kind != "database_down"
    }
    for outage in outages.prefix(3) { finding.summary += "; " + outage.message }
    return finding
  }

  private func failure(of database: DatabaseStatus) -> Finding? {
    let key = "database:\(database.name)"
    let others = absentees(of: database)
    guard !others.contains(where: { $0.availability == .drained || $0.health == .lost }),
      let loss = losses[database.name],
      open.contains(key) || !others.contains(where: { explains($0, database) })
    else { return nil }
    let summary = effect(on: database) + (loss.reason.map { ": \($0)" } ?? "")
    // The secondary's node may turn out to be lost.
    var finding =
      loss.move == nil
      ? Finding(key, "redundancy_lost", summary, holdMilliseconds: 1_500) : Finding(key, "failover", summary)
    finding.topic = key
    finding.nextStep = Problem(.databaseNotReplicated, "", subject: database.name).nextStep
    return finding
  }

  private func effect(on database: DatabaseStatus) -> String {
    guard let move = losses[database.name]?.move else {
      return "database \(database.name) has no second copy"
    }
    return "database \(database.name) failed over from \(move.from) to \(move.to) and has no second copy"
  }
}

extension DatabaseTransition {
  fileprivate var move: (from: String, to: String)? {
    switch mode {
    case .promoting(let to, let from), .abandoning(let to, let from), .switching(let from, let to): (from, to)
    default: nil
    }
  }
}

extension Database {
  /// The failover or the loss of the secondary since which it has had no second copy; nil if there was neither.
  var lossOfRedundancy: DatabaseTransition? {
    let failures: [DatabaseTransition.Reason] = [
      .primaryLost, .primaryManagerLost, .primaryDown, .primaryHung, .primaryDiskFull, .primaryDamaged,
      .primaryBehind, .outsideUnreachable,
    ]
    let since = transitions.reversed().prefix { if case .sync = $0.mode { false } else { true } }
    if let abandoned = since.first(where: { $0.reason == .promotionAbandoned }) { return abandoned }
    return since.first { $0.reason.map(failures.contains) == true }
      ?? since.first { $0.reason == .secondaryLost || $0.reason == .secondaryDamaged }
  }
}
