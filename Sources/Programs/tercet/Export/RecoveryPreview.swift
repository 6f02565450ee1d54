import APIClient
import APIDocuments
import Cluster

/// The age of everything that a recovery will restore. The cluster chooses the backups itself, by the same rules.
struct RecoveryPreview {
  /// Property names are the JSON keys.
  struct Item: Encodable, Equatable {
    enum Kind: String, Encodable { case export, database, volume, image }

    var kind: Kind
    var name: String
    /// The time of the state that comes back, in milliseconds since 1970. Missing if it is unknown, or nothing does.
    var asOfMilliseconds: Int64?
    /// For people.
    var detail: String
  }

  private(set) var items: [Item]
  /// The databases and volumes for which no backup was found.
  private(set) var unavailable: [String] = []
  /// Those that this cluster has restored before their repositories got newer data.
  private(set) var outdated: [String] = []
  private let mayAdopt: Bool

  /// - Parameter listings: by database or `stack/volume`; none for those that the cluster backs up itself.
  init(_ export: OpenedExport, listings: [String: Result<BackupList, NodeFailure>]) {
    mayAdopt = export.content.soleCopies != nil
    items = [
      Item(
        kind: .export, name: export.cluster ?? "", asOfMilliseconds: export.createdMilliseconds,
        detail: (export.label.map { "\($0): " } ?? "") + ExportSummary(export.content).text)
    ]
    for stack in export.content.stacks {
      let histories = export.content.histories ?? [:]
      var matched: [String: [Item]] = [:]
      for volume in stack.volumes ?? [] where volume.backup != nil {
        let name = "\(stack.name)/\(volume.name)"
        let item = item(.volume, name, volume, listings[name], histories[name] ?? [])
        items.append(item)
        if let database = volume.procedure.database { matched[database, default: []].append(item) }
      }
      for database in stack.databases {
        let name = database.name
        var item = item(.database, name, database, listings[name], histories[name] ?? [])
        for volume in matched[name] ?? [] {
          guard let time = volume.asOfMilliseconds, time < item.asOfMilliseconds ?? .min else { continue }
          item.asOfMilliseconds = time
          item.detail = "restored to match volume \(volume.name)"
        }
        items.append(item)
      }
    }
  }

  /// - Parameter restored: when this cluster began to restore a database or a volume; 0 if that is unknown.
  mutating func note(restored: [String: Int64]) {
    for (place, item) in items.enumerated() where item.kind != .export {
      guard let time = restored[item.name] else { continue }
      unavailable.removeAll { $0 == item.name }
      items[place].detail = "this cluster has restored it already"
      guard time < item.asOfMilliseconds ?? 0 else { continue }
      outdated.append(item.name)
      items[place].asOfMilliseconds = time == 0 ? nil : time
      items[place].detail += "; the repository has newer data"
    }
  }

  /// - Parameter deployedBuilds: describes the builds of an image that were deployed.
  mutating func add(missingImages: [String], deployedBuilds: (String) -> [String] = { _ in [] }) {
    items += missingImages.map { image in
      let builds = deployedBuilds(image).map { " (\($0))" }.joined()
      return Item(kind: .image, name: image, detail: "in no backup; it must be built again" + builds)
    }
  }

  /// - Parameter now: milliseconds since 1970.
  func text(now: Int64) -> String {
    var table = TextTable(["restores", "as of", "age", "detail"])
    for item in items {
      let time = item.asOfMilliseconds
      table.add([
        "\(item.kind.rawValue) \(item.name)", time.map { String(ClockTime.text($0).prefix(19)) } ?? "-",
        time.map { BackupStatus.age(seconds: (now - $0) / 1_000) } ?? "-", item.detail,
      ])
    }
    return table.text
      + (mayAdopt ? "\nOn the old machine itself, data that is still intact is adopted instead." : "")
  }

  private mutating func item(
    _ kind: Item.Kind, _ name: String, _ subject: some BackupSubject,
    _ listing: Result<BackupList, NodeFailure>?,
    _ owners: [BackupHistories]
  ) -> Item {
    func item(_ detail: String, asOf time: Int64? = nil) -> Item {
      Item(kind: kind, name: name, asOfMilliseconds: time, detail: detail)
    }
    guard let location = subject.backup?.location else { return item("it has no backup") }
    guard let listing else { return item("this cluster has its data already") }
    do {
      let backup = try listing.get().newestBackup(of: subject, owners: owners)
      let version = kind == .database ? " of Postgres \(backup.postgresVersion)" : ""
      let source = "backup \(backup.label)\(version) in \(location)"
      guard kind == .database else { return item(source, asOf: backup.startedMilliseconds) }
      guard let end = backup.restorableUntilMilliseconds else {
        return item("\(source); the end of its WAL is unknown", asOf: backup.endedMilliseconds)
      }
      return item(
        "\(source), and its WAL" + (backup.missingSegment.map { " up to a gap at \($0)" } ?? ""), asOf: end)
    } catch {
      unavailable.append(name)
      return item("\(error)")
    }
  }
}

extension BackupList {
  /// The backup with which a new cluster begins, after it has inherited the histories of `owners`.
  fileprivate func newestBackup(of subject: some BackupSubject, owners: [BackupHistories]) throws -> Backup {
    guard !backups.isEmpty else {
      throw NodeFailure(warnings.first ?? "\(subject.backup?.location ?? "") has no backup of it")
    }
    var work = RunWork(token: "", request: BackupRequest(.restore), specification: subject)
    // The first owner is the new cluster, which has written nothing.
    work.owners =
      [BackupOwner(cluster: "", stanzas: [])]
      + owners.map { BackupOwner(cluster: $0.cluster, stanzas: $0.stanzas) }
    let histories = Dictionary(grouping: backups, by: \.stanza).map { stanza, backups in
      var history = BackupHistory(
        stanza: stanza, cluster: backups[0].cluster, restoredFrom: backups[0].restoredFrom,
        backups: backups.map {
          .init(label: $0.label, isFull: $0.type == .full, ended: $0.endedMilliseconds / 1_000)
        })
      history.lastWritten = max(history.lastWritten, (backups.last?.restorableUntilMilliseconds ?? 0) / 1_000)
      return history
    }
    guard case .history(let stanza) = work.choose(among: histories),
      let backup = backups.last(where: { $0.stanza == stanza })
    else { throw NodeFailure("it is not certain which history is its own, so you will have to choose one") }
    return backup
  }
}
