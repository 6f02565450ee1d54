/// The backups and stanzas that a successful backup deletes from the repository.
public struct BackupExpiry: Hashable, Sendable {
  /// Full backups of the current stanza, each with those that build on it. The WAL from the oldest remaining one on stays.
  public var labels: [String] = []
  /// Former stanzas.
  public var stanzas: [String] = []
  /// Why something is kept beyond the retention.
  public var note: String?

  public init() {}
}

extension RunWork {
  /// For `BackupOutcome.hasExpiredFormer`, after an expiry in a repository that had these stanzas.
  public func removesFormerStanzas(by expiry: BackupExpiry, among present: [String]) -> Bool {
    !expiry.labels.isEmpty
      && formerStanzas.allSatisfy { expiry.stanzas.contains($0) || !present.contains($0) }
  }

  /// Applies the retention, but keeps what the `neededPoints` are restored from.
  ///
  /// - Parameter now: Unix seconds.
  public func expiry(among histories: [BackupHistory], now: Int64) -> BackupExpiry {
    var expiry = outdated(among: histories, now: now)
    let all = expiry
    let current = specification.backup?.stanza
    let fulls = histories.first { $0.stanza == current }?.backups.filter(\.isFull) ?? []
    for point in neededPoints {
      if let stanza = point.record?.stanza, stanza != current {
        expiry.stanzas.removeAll { $0 == stanza }
      } else {
        let base = fulls.last { $0.ended < point.milliseconds / 1_000 } ?? fulls.first
        expiry.labels.removeAll { $0 == base?.label }
      }
    }
    if expiry != all, expiry.note == nil {
      expiry.note = "an older backup and its WAL are kept for the newest backup of its volume"
    }
    return expiry
  }

  /// Follows pgBackRest's rules, but keeps the newest backup that passed a drill: every later one may be a faithful copy
  /// of damaged data.
  private func outdated(among histories: [BackupHistory], now: Int64) -> BackupExpiry {
    var expiry = BackupExpiry()
    guard let settings = specification.backup,
      let current = histories.first(where: { $0.stanza == settings.stanza })
    else { return expiry }
    let fulls = current.backups.filter(\.isFull)
    // A time at the start of the retention needs the last full backup before it.
    let outdated =
      settings.isRetentionInDays
      ? fulls.prefix(fulls.lastIndex { $0.ended < now - Int64(settings.retention) * 86_400 } ?? 0)
      : fulls.dropLast(settings.retention)
    guard !outdated.isEmpty else { return expiry }
    let written = writtenStanzas.compactMap { stanza in histories.first { $0.stanza == stanza } }
    let proven = written.flatMap { history in history.backups.map { (stanza: history.stanza, backup: $0) } }
      .last { $0.backup.hasPassedDrill || $0.backup.label == provenLabel }
    guard proven != nil || !hasFailedDrill else {
      expiry.note = "no backup expires until one has passed a drill"
      return expiry
    }
    // Earlier generations are older than a backup that expires. An unreadable one may hold the proven backup.
    expiry.stanzas = written.filter { $0 != current && $0.stanza != proven?.stanza && !$0.isUnreadable }
      .map(\.stanza)
    expiry.labels = outdated.map(\.label)
    guard let proven else { return expiry }
    let base = current.backups.firstIndex(of: proven.backup).flatMap {
      current.backups[...$0].last(where: \.isFull)
    }
    expiry.labels.removeAll { $0 == base?.label }
    if proven.stanza != current.stanza || expiry.labels.count < outdated.count {
      let kept = specification is DatabaseSpecification ? "and its WAL are" : "is"
      expiry.note = "backup \(proven.backup.label) \(kept) kept until a later one has passed a drill"
    }
    return expiry
  }
}
