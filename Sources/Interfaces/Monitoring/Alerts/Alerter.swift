import APIDocuments
import Cluster
import CoreMetrics
import Logging
import Manager
import Raft
import ServerSupport
import Support

/// Opens, resolves and sends alerts. The leader does all of that; without a quorum, one manager reports only that.
actor Alerter {
  private let telemetry: Telemetry
  private let peers: PeerPoller
  private let logger: Logger
  nonisolated let receivers: [(receiver: AlertReceiver, counters: Instruments.Destination)]
  private var ledger = AlertLedger()
  private var isLeader = false
  private var hasQuorum = false

  private var node: MonitoredNode { telemetry.node }
  private var quorumKey: String { "quorum:\(node.name)" }
  var alerts: [Alert] { ledger.alerts }

  init(telemetry: Telemetry, peers: PeerPoller, logger: Logger) {
    (self.telemetry, self.peers, self.logger) = (telemetry, peers, logger)
    let all = [
      telemetry.receivers.sentry.map(AlertReceiver.sentry),
      telemetry.receivers.webhook.map(AlertReceiver.webhook),
    ]
    receivers = all.compactMap(\.self).map { ($0, telemetry.instruments.destination($0.name)) }
  }

  /// - Parameters:
  ///   - nodes: this node's measurements and its peers'.
  ///   - answering: the peers that answer at present.
  func evaluate(_ reader: ViewReader, nodes: [NodeMonitoring], answering: [String]) {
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
    let forgotten = ledger.prune(at: now)
    for (receiver, counters) in receivers where isLeader {
      counters.dropped.increment(by: AlertLedger.notices(of: forgotten, for: receiver.name).count)
    }
  }

  private func next(for receiver: AlertReceiver) -> AlertLedger.Notice? {
    AlertLedger.notices(of: ledger.alerts, for: receiver.name).first { notice in
      guard notice.alert.kind == AlertLedger.quorumKind, !notice.isResolution else { return isLeader }
      return !hasQuorum && notice.alert.key == quorumKey
    }
  }

  /// Sends one receiver its notices in order, until the task is cancelled.
  func deliver(to receiver: AlertReceiver, _ counters: Instruments.Destination, by sender: HTTPSender) async {
    let warning = RareNotice(logger)
    var failures = 0
    while !_Concurrency.Task.isCancelled {
      guard let notice = next(for: receiver) else {
        failures = 0
        await nextTick(of: .milliseconds(250))
        continue
      }
      if !isLeader, await !isStillWithoutQuorum(reaching: receiver) {
        await pause(for: .seconds(1))
        continue
      }
      let (body, headers) = receiver.request(for: notice, from: node)
      let delivery = await counters.measure {
        await sender.send(Array(body.utf8), to: receiver.url, headers: headers, rules: receiver.rules)
      }
      switch delivery.outcome {
      case .accepted:
        counters.sent.increment()
      case .rejected(let reason):
        counters.dropped.increment()
        logger.error("an alert was dropped: \(reason); check monitoring.\(receiver.name)")
      case .postponed(let reason):
        warning.tell("cannot send an alert to monitoring.\(receiver.name), retrying: \(reason)")
        failures += 1
        await pause(for: delivery.delay ?? retryDelay(afterFailures: failures))
        continue
      }
      failures = 0
      ledger.markSent(notice)
      if let delay = delivery.delay { await pause(for: delay) }
    }
  }

  /// A reconnecting zone reaches the receiver just before it hears from the leader. It must not report the
  /// quorum loss that has just ended.
  private func isStillWithoutQuorum(reaching receiver: AlertReceiver) async -> Bool {
    guard await HTTPSender.connects(to: receiver.url) else { return false }
    await peers.refresh()
    return await !peers.documents.contains(where: \.hasQuorum) && !hasQuorum
  }
}
