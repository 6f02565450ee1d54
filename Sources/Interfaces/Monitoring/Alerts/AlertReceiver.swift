import APIDocuments
import Cluster
import Foundation

/// Sentry or the webhook, and the request that tells it of an alert.
enum AlertReceiver: Sendable {
  case sentry(SentryDSN)
  case webhook(url: String)

  var name: String { if case .sentry = self { "sentry" } else { "webhook" } }

  var rules: Delivery.Rules { if case .sentry = self { .sentry } else { .http } }

  var url: String {
    switch self {
    case .sentry(let dsn): dsn.envelopeURL
    case .webhook(let url): url
    }
  }

  func request(for notice: AlertLedger.Notice, from node: MonitoredNode) -> (
    body: String, headers: [(String, String)]
  ) {
    switch self {
    case .webhook:
      return (JSON.text(WebhookBody(notice, node)), [("content-type", "application/json")])
    case .sentry(let dsn):
      let event = SentryEvent(notice, node)
      let lines = [JSON.text(["event_id": event.id]), JSON.text(["type": "event"]), JSON.text(event)]
      let authorization =
        "Sentry sentry_version=7, sentry_client=tercet/\(Release.version), sentry_key=\(dsn.key)"
      return (
        lines.joined(separator: "\n") + "\n",
        [("content-type", "application/x-sentry-envelope"), ("x-sentry-auth", authorization)]
      )
    }
  }
}

extension AlertLedger.Notice {
  fileprivate var text: String { (isResolution ? "Resolved: " : "") + alert.summary }
  fileprivate var status: String { isResolution ? "resolved" : "firing" }

  /// Both sides of a partition report it if both reach the receiver. Their alerts share this.
  fileprivate var group: String { alert.key.replacing("quorum:", with: "node:") }
}

/// Property names are the JSON keys.
private struct WebhookBody: Encodable {
  var id: String
  var status: String
  var kind: String
  var group: String
  var cluster: String
  var summary: String
  /// Slack and Mattermost show this key.
  var text: String
  var startedAt: String
  var resolvedAt: String?

  init(_ notice: AlertLedger.Notice, _ node: MonitoredNode) {
    let alert = notice.alert
    (id, status, kind, group) = (alert.id, notice.status, alert.kind, notice.group)
    (cluster, summary) = (node.cluster, alert.summary)
    // Escaped, so that a container's output cannot become a mention or a link there.
    text = notice.text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
    startedAt = timestamp(alert.startedMilliseconds)
    resolvedAt = notice.isResolution ? alert.resolvedMilliseconds.map(timestamp) : nil
  }
}

private struct SentryEvent: Encodable {
  /// Sentry drops an event whose ID it has seen, so a repeated request does no harm.
  var id: String
  var timestamp: String
  var level: String
  var platform = "other"
  var logger = "tercet"
  var server: String
  var logentry: [String: String]
  var fingerprint: [String]
  var tags: [String: String]

  enum CodingKeys: String, CodingKey {
    case id = "event_id"
    case server = "server_name"
    case timestamp, level, platform, logger, logentry, fingerprint, tags
  }

  init(_ notice: AlertLedger.Notice, _ node: MonitoredNode) {
    let alert = notice.alert
    id = notice.isResolution ? String(alert.id.reversed()) : alert.id
    timestamp = Monitoring.timestamp(
      (notice.isResolution ? alert.resolvedMilliseconds : nil) ?? alert.startedMilliseconds)
    (level, server, logentry) = (
      notice.isResolution ? "info" : "error", node.name, ["formatted": notice.text]
    )
    fingerprint = [node.cluster, notice.group, notice.status]
    tags = ["cluster": node.cluster, "kind": alert.kind, "status": notice.status, "alert": alert.id]
  }
}

/// RFC 3339, in UTC.
private func timestamp(_ milliseconds: Int64) -> String {
  Date(timeIntervalSince1970: Double(milliseconds) / 1_000)
    .formatted(.iso8601.year().month().day().time(includingFractionalSeconds: true)) + "Z"
}
