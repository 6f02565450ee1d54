import APIDocuments
import Cluster
import Quantities

extension VolumeList {
  /// A row for each volume and node, and below them the shared volumes, the other copies and the kept anonymous volumes.
  func text(now: Int64) -> String {
    var tables = volumes.isEmpty ? [] : [namedVolumesText(now: now)]
    if let anonymousVolumes, !anonymousVolumes.isEmpty { tables.append(anonymousVolumes.table(now: now)) }
    return tables.isEmpty ? "no volumes" : tables.joined(separator: "\n\n")
  }

  private func namedVolumesText(now: Int64) -> String {
    var table = TextTable(["volume", "node", "size", "last backup", "users"])
    var shared = TextTable(SharedVolumeStatus.header + ["last backup", "users"])
    var others = TextTable(["copy of", "node", "size", "state", "path"])
    for volume in volumes {
      if let status = volume.shared {
        let age = volume.lastBackupMilliseconds.map { BackupStatus.age(seconds: (now - $0) / 1_000) }
        shared.add(status.cells + [age ?? (status.backedUp ? "never" : "-"), volume.users])
      }
      let nodes = volume.localNodes
      for node in nodes.isEmpty && volume.shared == nil ? ["-"] : nodes {
        table.add([
          volume.name, node, volume.copy(on: node)?.size ?? (unreachable?[node] == nil ? "-" : "?"),
          volume.lastBackup(now: now), volume.users,
        ])
      }
      for copy in volume.copies ?? [] where copy.kind != .volume || !nodes.contains(copy.node) {
        others.add([volume.name, copy.node, copy.size, volume.state(of: copy), copy.path ?? "-"])
      }
    }
    return [table, shared, others].filter { $0.lines.count > 1 }.map(\.text).joined(separator: "\n\n")
  }

  var warnings: [String] {
    let problems = volumes.flatMap { $0.copies ?? [] }.compactMap { copy in
      copy.problem.map { "node \(copy.node): \($0)" }
    }
    return problems + volumes.compactMap { volume in volume.activity.map { "volume \(volume.name): \($0)" } }
      + volumes.compactMap { $0.shared?.activity }
      + (unreachable ?? [:]).map { "the copies on node \($0) are not listed: \($1)" }.sorted()
  }
}

extension VolumeList.Volume {
  /// Whether services get the volume's files from a database, so that its local copies are only kept.
  var isInDatabase: Bool { shared?.inDatabase ?? false }

  /// The nodes on which services use the volume as a local volume, or last did.
  fileprivate var localNodes: [String] {
    guard !isInDatabase else { return [] }
    // The log has no home for a volume that services only read, or that each replica had for itself.
    return nodes.isEmpty ? ownVolumes.map(\.node) : nodes
  }

  fileprivate var users: String {
    let all = writers + readers.map { "\($0) (reads)" }
    return all.isEmpty ? stack.map { "unused (stack \($0))" } ?? "unused" : all.joined(separator: ", ")
  }

  fileprivate func lastBackup(now: Int64) -> String {
    guard backedUp else { return disposable ? "disposable" : "-" }
    return lastBackupMilliseconds.map { BackupStatus.age(seconds: (now - $0) / 1_000) } ?? "never"
  }

  fileprivate func state(of copy: VolumeCopy) -> String {
    switch copy.kind {
    case .volume where isInDatabase: "kept local copy"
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
