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
    /// The details, for people.
    var detail: String
    /// True if the backups should have a later state; otherwise missing.
    var stale: Bool?
  }

  private(set) var items: [Item]
  /// The databases and volumes for which no backup was found.
  private(set) var unavailable: [String] = []
  /// The databases and volumes that this cluster has restored before their repositories got newer data.
  private(set) var outdated: [String] = []
  private let mayAdopt: Bool
  private let now: Int64

  /// - Parameters:
  ///   - listings: by database or `stack/volume`; none for those that the cluster backs up itself.
  ///   - now: milliseconds since 1970.
  init(_ export: OpenedExport, listings: [String: Result<BackupList, NodeFailure>], now: Int64) {
    self.now = now
    mayAdopt = export.content.soleCopies != nil
    items = [
      Item(
        kind: .export, name: export.cluster ?? "", asOfMilliseconds: export.createdMilliseconds,
        detail: (export.label.map { "\($0): " } ?? "") + ExportSummary(export.content).text)
    ]
    if !export.isChosen, let created = items[0].asOfMilliseconds, let settings = export.content.backup,
      settings.isOverdue(after: created, at: now)
    {
      items[0].stale = true
    }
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
        for volume in stack.sharedVolumes ?? [] where volume.database == name {
          item.detail += "; it stores volume \(stack.name)/\(volume.name)"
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
      items[place].stale = nil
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

  /// One warning for each stale item.
  var warnings: [String] {
    items.filter { $0.stale ?? false }.map { item in
      let age = BackupStatus.age(seconds: (now - (item.asOfMilliseconds ?? now)) / 1_000)
      return "\(item.kind.rawValue) \(item.name) is stale: a recovery brings back its state of \(age), "
        + "without later changes; check whether the old cluster or another repository has newer data"
    }
  }

  var text: String {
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
    func item(_ detail: String, asOf time: Int64? = nil, isStale: Bool = false) -> Item {
      Item(kind: kind, name: name, asOfMilliseconds: time, detail: detail, stale: isStale ? true : nil)
    }
    guard let settings = subject.backup else { return item("it has no backup") }
    guard let listing else { return item("this cluster has its data already") }
    do {
      let backup = try listing.get().newestBackup(of: subject, owners: owners)
      let version = kind == .database ? " of Postgres \(backup.postgresVersion)" : ""
      let source = "backup \(backup.label)\(version) in \(settings.location)"
      guard let database = subject as? DatabaseSpecification else {
        let start = backup.startedMilliseconds
        return item(source, asOf: start, isStale: settings.isOverdue(after: start, at: now))
      }
      let end = backup.latestStateMilliseconds ?? backup.endedMilliseconds
      let wal =
        backup.latestStateMilliseconds == nil
        ? "; the end of its WAL is unknown"
        : ", and its WAL" + (backup.missingSegment.map { " up to a gap at \($0)" } ?? "")
      let isStale = backup.missingSegment != nil || now - end > database.staleWALMilliseconds
      return item(source + wal, asOf: end, isStale: isStale)
    } catch {
      unavailable.append(name)
      return item("\(error)")
    }
  }
}

extension DatabaseSpecification {
  /// WAL, or the mark of an idle database, is archived each minute; by earlier releases, at every `archive_timeout`.
  fileprivate var staleWALMilliseconds: Int64 {
    let units: [Substring: Double] = ["": 1_000, "s": 1_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000]
    let text = parameters.last { $0.name == "archive_timeout" }?.value ?? ""
    let number = text.prefix { $0.isNumber || $0 == "." }
    let unit = text.dropFirst(number.count).drop { $0 == " " }
    let interval = Double(number).map { $0 * (units[unit] ?? 0) } ?? 0
    return max(3_600_000, Int64(exactly: (2 * interval).rounded()) ?? 0)
  }
}

extension BackupSettings {
  /// Whether a running cluster would report `backup_overdue` if its last backup had begun at `start`.
  fileprivate func isOverdue(after start: Int64, at now: Int64) -> Bool {
    guard let due = schedule.next(after: start / 1_000, anchor: start / 1_000) else { return false }
    var backups = Backups()
    backups.awaitedSinceMilliseconds = due * 1_000
    return backups.overdueSeconds(by: schedule, at: now) != nil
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
      history.lastWritten = max(history.lastWritten, (backups.last?.latestStateMilliseconds ?? 0) / 1_000)
      return history
    }
    guard case .history(let stanza) = work.choose(among: histories),
      let backup = backups.last(where: { $0.stanza == stanza })
    else { throw NodeFailure("it is not certain which history is its own, so you will have to choose one") }
    return backup
  }
}
