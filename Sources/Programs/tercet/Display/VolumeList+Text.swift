import APIDocuments
import Cluster
import Quantities

extension VolumeList {
  /// A row for each volume and node, and below them the other copies and the kept anonymous volumes.
  func text(now: Int64) -> String {
    var tables = volumes.isEmpty ? [] : [namedVolumesText(now: now)]
    if let anonymousVolumes, !anonymousVolumes.isEmpty { tables.append(anonymousVolumes.table(now: now)) }
    return tables.isEmpty ? "no volumes" : tables.joined(separator: "\n\n")
  }

  private func namedVolumesText(now: Int64) -> String {
    var table = TextTable(["volume", "node", "size", "last backup", "users"])
    var others = TextTable(["copy of", "node", "size", "state", "path"])
    for volume in volumes {
      let users = volume.writers + volume.readers.map { "\($0) (reads)" }
      let unused = volume.stack.map { "unused (stack \($0))" } ?? "unused"
      // The log has no home for a volume that services only read, or that each replica had for itself.
      let nodes = volume.nodes.isEmpty ? volume.ownVolumes.map(\.node) : volume.nodes
      for node in nodes.isEmpty ? ["-"] : nodes {
        table.add([
          volume.name, node, volume.copy(on: node)?.size ?? (unreachable?[node] == nil ? "-" : "?"),
          volume.lastBackup(now: now), users.isEmpty ? unused : users.joined(separator: ", "),
        ])
      }
      for copy in volume.copies ?? [] where copy.kind != .volume || !nodes.contains(copy.node) {
        others.add([volume.name, copy.node, copy.size, volume.state(of: copy), copy.path ?? "-"])
      }
    }
    return table.text + (others.lines.count > 1 ? "\n\n" + others.text : "")
  }

  var warnings: [String] {
    let problems = volumes.flatMap { $0.copies ?? [] }.compactMap { copy in
      copy.problem.map { "node \(copy.node): \($0)" }
    }
    return problems + volumes.compactMap { volume in volume.activity.map { "volume \(volume.name): \($0)" } }
      + (unreachable ?? [:]).map { "the copies on node \($0) are not listed: \($1)" }.sorted()
  }
}

extension VolumeList.Volume {
  fileprivate func lastBackup(now: Int64) -> String {
    guard backedUp else { return disposable ? "disposable" : "-" }
    return lastBackupMilliseconds.map { BackupStatus.age(seconds: (now - $0) / 1_000) } ?? "never"
  }

  fileprivate func state(of copy: VolumeCopy) -> String {
    switch copy.kind {
    case .volume: isNewer(copy).map { $0 ? "newer" : "older" } ?? "separate"
    case .kept: "set aside"
    case .restored, .unrecognized: copy.kind.rawValue
    }
  }
}

extension VolumeCopy {
  var size: String {
    guard path != nil else { return "-" }
    guard !isEmpty else { return "empty" }
    return bytes.map { SizeText(bytes: $0).description } ?? "?"
  }
}
