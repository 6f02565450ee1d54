import APIDocuments
import Cluster

/// The result of the commands that write or read an export. Property names are the JSON keys.
struct ExportSummary: Encodable {
  let stacks: [String]
  let secrets: [String]
  let configs: [String]
  let histories: [String: [BackupHistories]]?
  let omissions: [String]?
  /// The warnings of a recovery; missing if there are none.
  var warnings: [String]?
  /// The work that is left after an import or a recovery; missing if there is none.
  var remaining: [String]?
  /// The ages that a recovery has shown first.
  var restores: [RecoveryPreview.Item]?
  /// True if the recovered cluster awaits its confirmation; otherwise missing.
  var rehearsal: Bool?

  init(_ export: ClusterExport) {
    let all = export.allSecrets.map(\.id).sorted()
    stacks = export.stacks.map(\.name)
    histories = export.histories
    omissions = export.omissions?.isEmpty == false ? export.omissions : nil
    secrets = all.filter { $0.kind == .secret }.map(\.name)
    configs = all.filter { $0.kind == .config }.map(\.name)
  }

  var omissionLines: String { omissionLines(except: []) }

  func omissionLines(except settled: [String]) -> String {
    (omissions ?? []).filter { !settled.contains($0) }.map { "\nnot recoverable: \($0)" }.joined()
  }

  /// A line for each database and volume with backups.
  var historyLines: String {
    (histories ?? [:]).sorted { $0.key < $1.key }.compactMap { database, owners in
      (owners.first { !$0.stanzas.isEmpty } ?? owners.first).map { owner in
        "\n\(database.namesVolume ? "volume" : "database") \(database): "
          + (owner.stanzas.first.map { "history \($0)" } ?? "the histories")
          + (owner.cluster.isEmpty ? "" : " of cluster \(owner.cluster)")
      }
    }.joined()
  }

  var text: String {
    [(stacks, "stack"), (secrets, "secret"), (configs, "config")].map { names, noun in
      "\(names.count) \(noun)\(names.count == 1 ? "" : "s")"
        + (noun == "stack" && !names.isEmpty ? " (\(names.joined(separator: ", ")))" : "")
    }.joined(separator: ", ")
  }
}
