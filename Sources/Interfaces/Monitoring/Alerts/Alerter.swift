import APIDocuments
import Cluster
import Logging
import Manager
import Raft
import ServerSupport

/// Opens and resolves alerts. The leader does that; without a quorum, one manager reports only that.
actor Alerter {
  private let telemetry: Telemetry
  private let logger: Logger
  private var ledger = AlertLedger()
  private var isLeader = false
  private var hasQuorum = false

  private var node: MonitoredNode { telemetry.node }
  private var quorumKey: String { "quorum:\(node.name)" }
  var alerts: [Alert] { ledger.alerts }

  init(telemetry: Telemetry, logger: Logger) { (self.telemetry, self.logger) = (telemetry, logger) }

  /// - Parameters:
  ///   - nodes: this node's measurements and its peers'.
  ///   - answering: the peers that answer at present.
  /// - Returns: the alerts that the ledger has forgotten.
  func evaluate(_ reader: ViewReader, nodes: [NodeMonitoring], answering: [String]) -> [Alert] {
    let now = wallClock()
    for peer in nodes where peer.node != node.name { ledger.merge(peer.alerts, at: now) }
    (hasQuorum, isLeader) = (reader.isCurrent, reader.isCurrent && reader.view.leadership.isLeader)
    var findings: [Finding] = []
    if isLeader {
      let causes = reader.state.databases.compactMap { name, database in
        database.lossOfRedundancy.map { (name, $0) }
      }
      findings =
        AlertRules(
          status: reader.status, causes: Dictionary(uniqueKeysWithValues: causes), nodes: nodes,
          open: ledger.openKeys,
          now: now
        ).findings
    } else if !nodes.contains(where: \.hasQuorum), answering.allSatisfy({ $0 > node.name }) {
      let silent = reader.view.managers.filter { $0.name != node.name && !answering.contains($0.name) }
      let cause =
        silent.isEmpty
        ? "no leader is elected" : "it cannot reach " + silent.map(\.name).joined(separator: " and ")
      // Longer than an election.
      findings = [
        Finding(
          quorumKey, AlertLedger.quorumKind,
          "manager \(node.name) in zone \(node.zone) has no quorum: \(cause)",
          holdMilliseconds: 2_000)
      ]
    }
    let redactor = telemetry.redactor
    for index in findings.indices {
      findings[index].summary = redactor.apply(to: FailureText(findings[index].summary).summary)
    }
    for alert in ledger.update(findings, resolves: isLeader, at: now) {
      logger.warning("alert: \(alert.summary)", metadata: ["kind": "\(alert.kind)", "id": "\(alert.id)"])
    }
    return ledger.prune(at: now)
  }

  static func notices(of alerts: [Alert], for receiver: String) -> [AlertLedger.Notice] {
    AlertLedger.notices(
      of: alerts.filter { !$0.sent.contains(Alert.skippedMark(for: receiver)) }, for: receiver)
  }

  /// - Parameter isSender: whether this manager sends the cluster's alerts to the receiver.
  func next(for receiver: String, isSender: Bool) -> AlertLedger.Notice? {
    Self.notices(of: ledger.alerts, for: receiver).first { notice in
      guard notice.alert.kind == AlertLedger.quorumKind, !notice.isResolution else { return isSender }
      return !hasQuorum && notice.alert.key == quorumKey
    }
  }

  func markSent(_ notice: AlertLedger.Notice) { ledger.markSent(notice) }

  func markDropped(_ notice: AlertLedger.Notice, by receiver: String) {
    ledger.markSent(notice)
    if !notice.isResolution { mark(notice.alert, Alert.droppedMark(for: receiver)) }
  }

  /// Keeps past incidents from a receiver that is set up later.
  func skipResolved(for receiver: String) {
    for notice in Self.notices(of: ledger.alerts, for: receiver) where notice.isResolution {
      mark(notice.alert, Alert.skippedMark(for: receiver))
    }
  }

  private func mark(_ alert: Alert, _ mark: String) {
    ledger.markSent(AlertLedger.Notice(alert: alert, isResolution: false, mark: mark))
  }
}
