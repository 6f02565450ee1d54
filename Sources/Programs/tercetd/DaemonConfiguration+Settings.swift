import APIDocuments
import Cluster
import Control
import Monitoring

extension DaemonConfiguration {
  /// The settings that this node uses, from its file or from the cluster.
  func settings(beside cluster: ClusterSettings) -> [NodeSetting] {
    var file: [SettingName: String] = [:]
    if !isWorker {
      file[.webhook] = monitoring.webhook
      file[.sentry] = monitoring.sentry?.text
    }
    file[.accessLog] = haproxy?.accessLog
    file[.trustedProxies] = haproxy?.trustedProxies.map { $0.isEmpty ? "none" : $0.joined(separator: ",") }
    var settings = SettingName.allCases.compactMap { NodeSetting($0, file: file[$0], cluster: cluster[$0]) }
    let timings = [
      ("nodeLostMilliseconds", control.overridesNodeLost),
      ("databaseFailoverMilliseconds", control.overridesFailover),
    ]
    for (key, isSet) in timings where isSet {
      settings.append(NodeSetting(name: "tolerance", value: "timings.\(key)", source: .override))
    }
    return settings
  }
}
