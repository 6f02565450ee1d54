package import APIClient
import Cluster
import Foundation
import MonitoringLabels

/// Where a manager sends alerts and telemetry: the section `monitoring` of its configuration.
package struct Receivers: Sendable {
  package struct Collector: Sendable {
    /// Without `/v1/logs` and the like.
    package var endpoint: String
    package var headers: [(name: String, value: String)] = []
    /// The endpoint that containers are given; nil for the same one.
    package var containerEndpoint: String?
    package var forwardsContainerLogs = true
    package var metricsIntervalSeconds = 30

    package init(endpoint: String) { self.endpoint = endpoint }
  }

  package var sentry: SentryDSN?
  package var webhook: String?
  package var collector: Collector?
  /// A certificate authority in PEM that is trusted besides the system's.
  package var authorityFile: String?

  package init() {}

  /// The names of the receivers of alerts.
  var names: [String] {
    AlertReceiver.Kind.allCases.filter { AlertReceiver($0, file: self, cluster: ClusterSettings()) != nil }
      .map(\.rawValue)
  }

  /// A header such as `Bearer TOKEN` gives both its value and the token.
  var secrets: [String] {
    let values = collector?.headers.map(\.value) ?? []
    let tokens = webhook.flatMap(SettingURL.init)?.tokens ?? []
    return [sentry?.key, webhook].compactMap(\.self) + tokens + values
      + values.compactMap { $0.split(separator: " ").last.map(String.init) }
  }
}

/// Sentry's `https://KEY@HOST/PROJECT`.
package struct SentryDSN: Equatable, Sendable {
  package let text: String
  let key: String
  let envelopeURL: String

  package init?(_ text: String) {
    guard var url = URLComponents(string: text, encodingInvalidCharacters: false),
      let key = url.percentEncodedUser,
      !key.isEmpty, let slash = url.path.lastIndex(of: "/"), url.path[slash...].count > 1, url.query == nil
    else { return nil }
    url.user = nil
    url.password = nil
    url.path = "\(url.path[..<slash])/api\(url.path[slash...])/envelope/"
    guard let envelopeURL = url.string, isHTTPURL(envelopeURL) else { return nil }
    self.text = text
    self.key = key
    self.envelopeURL = envelopeURL
  }
}

/// The manager that monitors.
package struct MonitoredNode: Sendable {
  package var name: String
  package var zone: String
  /// The cluster's managers from the configuration, and this manager's credentials.
  package var client: OperatorClient.Configuration
  /// The directories whose free space is watched, besides Docker's.
  package var directories: [(use: String, path: String)]
  /// The node's current certificate, which replaces the client's after a renewal.
  package var certificatePEM: @Sendable () -> String

  package init(
    name: String, zone: String, client: OperatorClient.Configuration,
    directories: [(use: String, path: String)]
  ) {
    self.name = name
    self.zone = zone
    self.client = client
    self.directories = directories
    certificatePEM = { client.certificatePEM }
  }

  var cluster: String { client.cluster }
}

/// Milliseconds since 1970.
func wallClock() -> Int64 { Int64(Date.now.timeIntervalSince1970 * 1_000) }
