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
  private var watch = AlertWatch()
  private var isLeader = false
  private var hasQuorum = false

  private var node: MonitoredNode { telemetry.node }
  private var quorumKey: String { "quorum:\(node.name)" }
  var alerts: [Alert] { watch.ledger.alerts }
  var outageMilliseconds: Int64? { watch.ledger.outageMilliseconds }

  init(telemetry: Telemetry, logger: Logger) {
    self.telemetry = telemetry
    self.logger = logger
  }

  /// - Parameters:
  ///   - nodes: this node's measurements and its peers'.
  ///   - answering: the peers that answer at present.
  /// - Returns: the alerts that the ledger has forgotten.
  func evaluate(_ reader: ViewReader, nodes: [NodeMonitoring], answering: [String]) -> [Alert] {
    let now = wallClock()
    hasQuorum = reader.isCurrent
    isLeader = reader.isCurrent && reader.view.leadership.isLeader
    let telemetry = telemetry
    let opened = watch.evaluate(reader, nodes: nodes, answering: answering, at: now) {
      telemetry.redactor.apply(to: $0)
    }
    for alert in opened {
      logger.warning("alert: \(alert.summary)", metadata: ["kind": "\(alert.kind)", "id": "\(alert.id)"])
    }
    return watch.ledger.prune(at: now)
  }

  static func notices(of alerts: [Alert], for receiver: String) -> [AlertLedger.Notice] {
    AlertLedger.notices(
      of: alerts.filter { !$0.sent.contains(Alert.skippedMark(for: receiver)) }, for: receiver)
  }

  /// - Parameter isSender: whether this manager sends the cluster's alerts to the receiver.
  func due(for receiver: String, isSender: Bool) -> [AlertLedger.Notice] {
    Self.notices(of: watch.ledger.alerts, for: receiver).filter { notice in
      guard notice.alert.kind == AlertLedger.quorumKind, !notice.isResolution else { return isSender }
      return !hasQuorum && notice.alert.key == quorumKey
    }
  }

  func markSent(_ notice: AlertLedger.Notice) { watch.ledger.markSent(notice) }

  func markDropped(_ notice: AlertLedger.Notice, by receiver: String) {
    watch.ledger.markSent(notice)
    if !notice.isResolution { mark(notice.alert, Alert.droppedMark(for: receiver)) }
  }

  /// Keeps past incidents from a receiver that is set up later.
  func skipResolved(for receiver: String) {
    for notice in Self.notices(of: watch.ledger.alerts, for: receiver) where notice.isResolution {
      mark(notice.alert, Alert.skippedMark(for: receiver))
    }
  }

  private func mark(_ alert: Alert, _ mark: String) {
    watch.ledger.markSent(AlertLedger.Notice(alert: alert, isResolution: false, mark: mark))
  }
}
