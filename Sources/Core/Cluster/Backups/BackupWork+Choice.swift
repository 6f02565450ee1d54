// Which history a restore or a drill reads. A repository may also hold those of staging systems and of earlier clusters.

/// The history for a restore or a drill, or why there is none.
public enum HistoryChoice: Hashable, Sendable {
  case history(String)
  /// No backup fits the request.
  case noBackup
  /// An earlier history must not pass for the latest state.
  case onlyEarlier(String)
  /// Only an operator can choose among these, which are newest first.
  case ambiguous([BackupHistory])
}

extension BackupRequest {
  /// Whether the run can begin with a backup. Its end is known to the second only.
  public func fits(label: String, ended: Int64) -> Bool {
    (self.label ?? label) == label && (ended + 1) * 1_000 <= targetMilliseconds ?? .max
  }
}

extension RunWork {
  /// The stanzas that this database has written since it was created here. It changes no other.
  public var writtenStanzas: [String] { formerStanzas + [specification.backup?.stanza].compactMap(\.self) }

  /// The cluster that wrote a history; empty if it is unknown.
  public func writer(of history: BackupHistory) -> String {
    history.cluster ?? owners.first { $0.owns(history) }?.cluster ?? ""
  }

  public func choose(among histories: [BackupHistory]) -> HistoryChoice {
    func newestFit(_ history: BackupHistory) -> Int64? {
      history.backups.last { request.fits(label: $0.label, ended: $0.ended) }?.ended
    }
    let fitting = histories.filter { newestFit($0) != nil && (request.history ?? $0.stanza) == $0.stanza }
      .sorted { newestFit($0) ?? 0 > newestFit($1) ?? 0 }
    guard let newest = fitting.first else { return .noBackup }
    if request.history != nil || request.label != nil && fitting.count == 1 { return .history(newest.stanza) }
    let current = specification.backup?.stanza
    let isLatest = request.label == nil && request.targetMilliseconds == nil
    if isLatest, let current, fitting.contains(where: { $0.stanza == current }) { return .history(current) }
    if let written = fitting.first(where: { writtenStanzas.contains($0.stanza) }) {
      return isLatest ? .onlyEarlier(written.stanza) : .history(written.stanza)
    }
    let unreadable = histories.filter(\.isUnreadable)
    let owners = owners + [soleOwner(of: histories)].compactMap(\.self)
    guard unreadable.isEmpty, let owner = owners.first(where: { fitting.contains(where: $0.owns) }),
      let own = fitting.first(where: owner.owns)
    else { return .ambiguous(fitting + unreadable) }
    let isContested = fitting.contains { other in
      guard other != own else { return false }
      // A copy of a cluster's machines has its name. One database never writes two histories at a time.
      if owner.owns(other) { return other.began < own.lastWritten && own.began < other.lastWritten }
      // It may be a staging system's, or that of a cluster which took this one's place after the export.
      return !owners.contains { $0.owns(other) } && (other.cluster == nil || other.restoredFrom != nil)
        && other.began >= own.lastWritten
    }
    if isContested { return .ambiguous(fitting) }
    return isLatest && ownsRepository ? .onlyEarlier(own.stanza) : .history(own.stanza)
  }

  /// Whether the end of the WAL may stand in for a volume's time that it does not reach. That takes a backup after which
  /// the database left no other trace: otherwise WAL is missing, or another history was live at that time.
  public func mayEndEarly(in stanza: String, afterBackupEnded ended: Int64, among histories: [BackupHistory])
    -> Bool
  {
    guard let point = request.point, point.record == nil, !formerStanzas.contains(stanza),
      specification.backup?.stanza ?? stanza == stanza,
      let own = histories.first(where: { $0.stanza == stanza })
    else { return false }
    return !histories.contains { other in
      (other.cluster == own.cluster || owners.contains { $0.owns(other) })
        && (other.isUnreadable || other.backups.contains { $0.ended > ended })
    }
  }

  /// Why nothing is restored after a choice that names no history, and what to do.
  ///
  /// - Parameters:
  ///   - kind: `database` or `volume`.
  ///   - utcText: writes milliseconds since 1970 as a date and time.
  public func explain(_ choice: HistoryChoice, for name: String, kind: String, utcText: (Int64) -> String)
    -> String
  {
    func describe(_ history: BackupHistory) -> String {
      let writer = writer(of: history)
      let facts = [
        writer.isEmpty ? "cluster unknown" : "cluster \(writer)",
        history.restoredFrom.map { "restored from \($0.prefix { $0 != "/" })" },
        history.isUnreadable
          ? "unreadable" : "last written \(utcText(history.lastWritten * 1_000).prefix(19))Z",
      ]
      return "`--history \(history.stanza)` (\(facts.compactMap(\.self).joined(separator: ", ")))"
    }
    switch choice {
    case .history, .noBackup:
      let parts = [
        request.label.map { "backup \($0)" } ?? "backup", request.history.map { "in history \($0)" },
        request.targetMilliseconds.map { "that ended before \(utcText($0))" },
      ]
      return
        "\(specification.backup?.location ?? "") has no \(parts.compactMap(\.self).joined(separator: " ")); "
        + "see `tercet backup ls \(name)`"
    case .onlyEarlier(let stanza):
      return
        "the present data has no backup yet; run `tercet backup create \(name)`, or choose the earlier history with "
        + "`--history \(stanza)`"
    case .ambiguous(let candidates):
      let more = candidates.count > 4 ? "; and \(candidates.count - 4) more" : ""
      return
        "nothing was restored: it is not certain which history is this \(kind)'s. See `tercet backup ls \(name)`, "
        + "and choose one: " + candidates.prefix(4).map(describe).joined(separator: "; ") + more
    }
  }

  /// A new database may take the repository's content for its own if there is no alternative, and nothing that it
  /// knows speaks against it.
  private func soleOwner(of histories: [BackupHistory]) -> BackupOwner? {
    let present = histories.filter { !$0.backups.isEmpty }
    guard !ownsRepository, let first = present.first else { return nil }
    let ancestors = owners.dropFirst()
    guard let writer = first.cluster else {
      // An export of a release before 0.3 names a cluster and no stanza.
      let isPlausible = present.count == 1 && ancestors.allSatisfy(\.stanzas.isEmpty)
      return isPlausible ? BackupOwner(cluster: "", stanzas: [first.stanza]) : nil
    }
    let isPlausible = ancestors.isEmpty && present.allSatisfy { $0.cluster == writer }
    return isPlausible ? BackupOwner(cluster: writer, stanzas: []) : nil
  }
}
