// MonitoringLabels: the service labels that configure monitoring. The stack file reader checks them; managers use them.

package import Cluster
import Foundation

/// A URL that every manager probes.
package struct UptimeCheck: Hashable, Sendable {
  package var name: String
  package var url = ""
  /// Where heartbeats go, or the name of a secret that holds that URL.
  package var pushURL: String?
  package var pushSecret: String?
  package var intervalSeconds = 10
  package var timeoutSeconds = 5

  /// Without the query, which may hold a token.
  package var displayURL: String { String(url.prefix { $0 != "?" && $0 != "#" }) }
}

/// The monitoring settings in a service's `deploy.labels`. Invalid labels are left out and listed in
/// `errors`.
package struct MonitoringLabels: Sendable {
  /// The container label with which a service gets `OTEL_*` variables.
  package static let openTelemetry = "tercet.otel"
  package static let maximumChecks = 16

  package private(set) var checks: [UptimeCheck] = []
  /// The path that the nodes request below each of the service's routes; nil if they must not.
  package private(set) var routePath: String? = "/"
  package private(set) var metricsPort: Int?
  package private(set) var metricsPath = "/metrics"
  /// Each error names the label and never quotes its value.
  package private(set) var errors: [String] = []

  package static func isDeployLabel(_ name: String) -> Bool {
    name.hasPrefix("tercet.uptime.") || name.hasPrefix("tercet.metrics.")
  }

  package init(_ labels: [Setting]) {
    for label in labels where Self.isDeployLabel(label.name) {
      if let error = read(label) { errors.append("the label `\(label.name)` \(error)") }
    }
    for check in checks where check.url.isEmpty && errors.isEmpty {
      errors.append("the label `tercet.uptime.\(check.name).url` is missing")
    }
    if checks.count > Self.maximumChecks {
      errors.append("a service has at most \(Self.maximumChecks) uptime checks")
    }
    checks = Array(checks.filter { !$0.url.isEmpty }.prefix(Self.maximumChecks))
  }

  private mutating func read(_ label: Setting) -> String? {
    let parts = label.name.split(separator: ".", omittingEmptySubsequences: false).dropFirst().map(
      String.init)
    switch parts {
    case ["metrics", "port"]:
      guard let port = Int(label.value), (1...65_535).contains(port) else { return "must be a port number" }
      metricsPort = port
    case ["metrics", "path"]:
      guard label.value.hasPrefix("/") else { return "must begin with /" }
      metricsPath = label.value
    case ["uptime", "routes"]:
      let isPath = label.value.hasPrefix("/") && isHTTPURL("https://host" + label.value)
      guard label.value == "none" || isPath && !label.value.contains(where: "?#".contains) else {
        return "must be `none`, or a path without a query such as /health"
      }
      routePath = isPath ? label.value : nil
    case _ where parts[0] == "metrics":
      return "is not known; there are tercet.metrics.port and tercet.metrics.path"
    default:
      guard parts.count == 3, isValidName(parts[1]) else {
        return "must have the form tercet.uptime.NAME.KEY"
      }
      if !checks.contains(where: { $0.name == parts[1] }) { checks.append(UptimeCheck(name: parts[1])) }
      return checks.firstIndex { $0.name == parts[1] }.flatMap { checks[$0].set(parts[2], to: label.value) }
    }
    return nil
  }
}

extension UptimeCheck {
  fileprivate mutating func set(_ key: String, to value: String) -> String? {
    switch key {
    case "url", "push":
      guard isHTTPURL(value) else { return "must be an http:// or https:// URL without a login" }
      if key == "url" { url = value } else { pushURL = value }
    case "push-secret":
      guard SecretID(.secret, value).error == nil else { return "must be the name of a secret" }
      pushSecret = value
    case "interval", "timeout":
      guard value.hasSuffix("s"), let seconds = Int(value.dropLast()), (1...3_600).contains(seconds) else {
        return "must be from 1s to 3600s"
      }
      if key == "interval" { intervalSeconds = seconds } else { timeoutSeconds = seconds }
    default:
      return "is not known; the keys are url, interval, timeout, push and push-secret"
    }
    return nil
  }
}

/// Whether the text is an HTTP or HTTPS URL with a host and without a login, of at most 2,000 bytes.
package func isHTTPURL(_ text: String) -> Bool {
  guard text.utf8.count <= 2_000, let url = URLComponents(string: text, encodingInvalidCharacters: false)
  else {
    return false
  }
  return ["http", "https"].contains(url.scheme) && url.host?.isEmpty == false && url.user == nil
    && (1...65_535).contains(url.port ?? 1)
}
