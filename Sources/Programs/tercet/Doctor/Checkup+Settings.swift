import APIDocuments
import Cluster

extension Checkup {
  /// The values in the nodes' files that differ from the cluster's.
  var settingDifferences: [Problem] {
    let differing = Set(nodes.flatMap { $0.settings ?? [] }.filter { $0.source != .cluster })
    return differing.sorted { ($0.name, $0.value) < ($1.name, $1.value) }.map { setting in
      let holders = nodes.filter { $0.settings?.contains(setting) == true }.map(\.node).joined(
        separator: ", ")
      let isSecret = SettingName(rawValue: setting.name)?.isSecret == true
      let subject = isSecret ? setting.name : "\(setting.name) (\(setting.value))"
      guard setting.source == .file else {
        return (
          .warning, "\(subject) in tercetd.yaml on \(holders) overrides the cluster's setting",
          "unless that is intended, remove the key there and restart tercetd"
        )
      }
      return (
        .warning, "\(subject) is only in tercetd.yaml on \(holders), so other nodes and replacements lack it",
        "run `tercet cluster settings \(setting.name)=\(isSecret ? "-" : setting.value.escapingControls)`"
      )
    }
  }

  /// The settings by which any manager has a receiver of alerts.
  var receivers: [String] {
    SettingName.alertReceivers.map(\.rawValue).filter { name in
      nodes.contains { $0.settings?.contains { $0.name == name } == true }
    }
  }

  var receiverProblems: [Problem] {
    let reported = (status?.problemDetails ?? []).filter {
      [.receiverFailing, .receiverMissing].contains($0.code)
    }
    let problems: [Problem] = reported.map {
      ($0.code == .receiverFailing ? .error : .warning, $0.message, $0.nextStep)
    }
    guard receivers.isEmpty else { return problems }
    return problems + [
      (
        .warning, "there is no receiver, so alerts reach nobody",
        "run `tercet cluster settings webhook=-` or set up mail, and then `tercet alert test`"
      )
    ]
  }
}
