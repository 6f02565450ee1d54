import APIClient
import APIDocuments
import Cluster

extension ClusterImport {
  /// Without `replaces`, the cluster keeps the settings that an operator has given it. A group, such as mail, counts as one.
  func importSettings(progress: (String) -> Void) async throws {
    guard let exported = export.settings else { return }
    let own = try await client.settings()
    var changes = [Setting]()
    var kept = [String]()
    for name in SettingName.allCases {
      let key = [SettingName.mailServer, .webhook].first { $0.group.contains(name) } ?? name
      guard exported.values[key.rawValue] != nil else { continue }
      if replaces || own[key] == nil {
        changes.append(Setting(name.rawValue, exported.values[name.rawValue] ?? ""))
      } else if name == key {
        kept.append(name.rawValue)
      }
    }
    if !changes.isEmpty {
      progress("setting \(changes.filter { !$0.value.isEmpty }.map(\.name).joined(separator: ", "))")
      _ = try await client.submit(.setSettings(changes))
    }
    if changes[SettingName.heartbeat.rawValue] != nil,
      try await client.status(isCurrent: true).rehearsal != true
    {
      StandardError.line(
        "tercet: warning: this cluster now sends the exported cluster's heartbeat, which would hide that cluster's "
          + "loss; if both run, use `tercet cluster settings heartbeat=` here")
    }
    if own.tolerance != "\(exported.tolerance)" {
      if replaces || own.tolerance == "\(Tolerance.standard)" {
        progress("setting the tolerance to \(exported.tolerance)")
        _ = try await client.submit(.setTolerance(milliseconds: exported.toleranceMilliseconds))
      } else {
        kept.append("tolerance")
      }
    }
    if !kept.isEmpty { progress("keeping the cluster's own \(kept.joined(separator: ", "))") }
  }
}
