import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Monitoring
import MonitoringLabels
import NIOSSL

extension Receivers {
  /// Reads the section `monitoring`. No error quotes a value: most hold a secret.
  init(_ section: Section, directory: String) {
    self.init()
    section.expect(["sentry", "webhook", "otlp", "authority"])
    if section.has("sentry") {
      sentry = SentryDSN(section.text("sentry"))
      if sentry == nil {
        section.report("sentry", "monitoring.sentry must be a DSN: https://KEY@HOST/PROJECT")
      }
    }
    webhook = section.url("webhook")
    collector = section.section("otlp").map(Collector.init)
    guard section.has("authority") else { return }
    let text = section.text("authority")
    let file = text.hasPrefix("/") ? text : "\(directory)/\(text)"
    authorityFile = file
    if (try? NIOSSLCertificate.fromPEMFile(file))?.isEmpty != false {
      section.report("authority", "monitoring.authority: \(file) cannot be read as certificates in PEM")
    }
  }
}

extension Receivers.Collector {
  fileprivate init(_ section: Section) {
    section.expect(["endpoint", "headers", "containerEndpoint", "containerLogs", "metricsIntervalSeconds"])
    if !section.has("endpoint") {
      section.report("endpoint", "the key monitoring.otlp.endpoint is missing")
    }
    func base(_ key: String) -> String? {
      section.url(key).map { $0.hasSuffix("/") ? String($0.dropLast()) : $0 }
    }
    self.init(endpoint: base("endpoint") ?? "")
    if endpoint.contains("?") || endpoint.contains("/v1/") {
      section.report(
        "endpoint", "monitoring.otlp.endpoint must be the base URL, such as http://10.0.0.9:4318")
    }
    containerEndpoint = base("containerEndpoint")
    forwardsContainerLogs = section.choice("containerLogs", [("yes", true), ("no", false)], default: true)
    metricsIntervalSeconds = section.integer("metricsIntervalSeconds", in: 1...3_600, default: 30)
    for (index, text) in section.texts("headers").enumerated() {
      let name = text.prefix { $0 != "=" }
      let value = text.drop { $0 != "=" }.dropFirst()
      guard !name.isEmpty,
        name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }),
        !value.isEmpty, value.utf8.allSatisfy({ (32..<127).contains($0) })
      else {
        section.report("headers", "monitoring.otlp.headers[\(index)] must be NAME=VALUE, in ASCII")
        continue
      }
      headers.append((String(name), String(value)))
    }
  }
}

extension Section {
  fileprivate func url(_ key: String) -> String? {
    guard has(key) else { return nil }
    let text = text(key)
    if !isHTTPURL(text) { report(key, "\(path).\(key) must be an http:// or https:// URL without a login") }
    return text
  }
}

extension DaemonConfiguration {
  func monitoredNode(_ store: CredentialStore) -> MonitoredNode {
    let client = OperatorClient.Configuration(
      cluster: cluster,
      managers: managers.map {
        .init(name: $0.name, zone: $0.zone, address: $0.address, port: $0.operatorsPort)
      },
      authorityPEM: credentials.authorityPEM, certificatePEM: credentials.certificatePEM,
      keyPEM: credentials.keyPEM)
    var node = MonitoredNode(
      name: name, zone: zone, client: client,
      directories: [("manager", dataDirectory)] + (postgres.map { [("postgres", $0.dataDirectory)] } ?? []))
    node.certificatePEM = { store.current.certificatePEM }
    return node
  }
}
