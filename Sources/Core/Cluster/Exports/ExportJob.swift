/// The order of a repository's exports. It reads no clock, and a slow node's late export does not become the newest.
public struct ExportPosition: Hashable, Comparable, Sendable {
  /// It rises when a cluster takes the repository over.
  public var epoch: UInt64
  /// It rises with each attempt of one cluster.
  public var number: UInt64

  /// The bits of `number` above these count the recoveries of the managers.
  static let attemptBits = 40

  public init(epoch: UInt64, number: UInt64) {
    self.epoch = epoch
    self.number = number
  }

  public static func < (left: Self, right: Self) -> Bool {
    (left.epoch, left.number) < (right.epoch, right.number)
  }
}

/// An export as its repository lists it.
public struct ExportRecord: Hashable, Sendable {
  public var label: String
  public var cluster: String
  public var history: String
  public var position: ExportPosition
  /// The `BackupRun.token` that stored it.
  public var token: String
  /// The `ClusterBackup.series` of that attempt.
  public var series = ""
  /// It has every change before this time.
  public var startedMilliseconds: Int64

  public init(
    label: String, cluster: String, history: String, position: ExportPosition, token: String,
    startedMilliseconds: Int64
  ) {
    self.label = label
    self.cluster = cluster
    self.history = history
    self.position = position
    self.token = token
    self.startedMilliseconds = startedMilliseconds
  }

  public var name: String { "\(history)/\(label)" }
}

/// A node's part of a backup or a drill of the cluster, with the decisions that depend on the repository's content.
public struct ExportJob: Hashable, Sendable {
  public struct Subject: BackupSubject {
    public var backup: BackupSettings?
  }

  public enum Admission: Hashable, Sendable {
    case store(ExportRecord)
    /// By an earlier process.
    case stored(ExportRecord)
    case refused(BackupOutcome)
  }

  public let settings: BackupSettings
  /// The repository that these settings leave. It gets a note, so that no recovery takes its outdated export.
  public let former: BackupSettings?
  public let run: BackupRun
  private let cluster: String
  private let history: String
  private let predecessor: String?
  private let number: UInt64
  private let series: String
  private let storedNumber: UInt64
  private let retention: RunWork<Subject>

  /// Of the exports before these, a retention in days keeps only each day's last. Every run lists them all.
  public static let recentExports = 50

  /// Nil without a run.
  public init?(_ state: State) {
    let backup = state.clusterBackup
    guard let run = backup.backups.run, var settings = backup.candidate ?? backup.settings else { return nil }
    settings.stanza = backup.history
    self.settings = settings
    self.run = run
    cluster = state.cluster
    history = backup.history
    predecessor = backup.predecessor
    number = backup.lastNumber
    storedNumber = settings.location == backup.backups.location ? backup.storedNumber : 0
    series = backup.series ?? ""
    former = backup.settings?.location == settings.location ? nil : backup.settings
    retention = backup.backups.work(for: run, of: Subject(backup: settings), in: state)
  }

  /// Whether the run may store an export, which a recovery would then take for the newest.
  ///
  /// - Parameters:
  ///   - exports: the repository's, in the order of their positions.
  ///   - hasUnreadable: it has damaged snapshots too.
  public func admission(among exports: [ExportRecord], hasUnreadable: Bool, label: String) -> Admission {
    func store(in epoch: UInt64) -> Admission {
      var record = ExportRecord(
        label: label, cluster: cluster, history: history,
        position: ExportPosition(epoch: epoch, number: number), token: run.token,
        startedMilliseconds: run.startedMilliseconds)
      record.series = series
      return .store(record)
    }
    if let own = exports.last, own.token == run.token { return .stored(own) }
    let startsOver = run.request.startsOver
    guard let newest = exports.last, !isEarlier(newest) else {
      guard startsOver || hasUnreadable || !lacksLastExport(among: exports) else {
        return .refused(
          BackupOutcome(
            .failed,
            "\(settings.location) lacks the last export, as if it were not mounted, or were another directory on this "
              + "node. If the exports are gone for good, run `tercet cluster backup create --start-over`"))
      }
      return store(in: exports.last?.position.epoch ?? 1)
    }
    // Another node has taken the run over, and this one has not heard of that.
    let isOvertaken = newest.history == history && newest.startedMilliseconds > run.startedMilliseconds
    if startsOver && !isOvertaken || newest.name == predecessor {
      return store(in: newest.position.epoch &+ 1)
    }
    let writer =
      newest.history == history
      ? "a later state of this cluster, as after its machines were reverted to a snapshot"
      : "another cluster, \(newest.cluster)"
        + (predecessor == nil ? "" : ", which stored it after this recovery")
    return .refused(
      BackupOutcome(
        .foreignRepository,
        "the newest export in \(settings.location), \(newest.label), is of \(writer). `tercet cluster recover --from` "
          + "brings that back. To back this cluster up, give `tercet cluster backup enable` another repository, or "
          + "--start-over if a recovery should find this cluster there from now on"))
  }

  /// Whether an earlier attempt in this log has stored it. A reverted cluster uses its numbers again.
  private func isEarlier(_ export: ExportRecord) -> Bool {
    let other = export.position.number
    let bits = ExportPosition.attemptBits
    guard export.history == history, other < number else { return false }
    return storedNumber == 0 || other <= storedNumber || export.series == series
      || other >> bits < number >> bits
  }

  /// Whether the export that the log knows as the newest is gone.
  public func lacksLastExport(among exports: [ExportRecord]) -> Bool {
    storedNumber > 0 && !exports.contains { $0.history == history && $0.position.number >= storedNumber }
  }

  /// The exports to delete after `stored` was read back. Those of other clusters and of earlier epochs never expire.
  public func expired(among exports: [ExportRecord], after stored: ExportRecord) -> [ExportRecord] {
    let own = exports.filter {
      $0.history == history && $0.position.epoch == stored.position.epoch && $0.position <= stored.position
    }
    let backups = own.map {
      BackupHistory.Backup(label: $0.label, isFull: true, ended: $0.startedMilliseconds / 1_000)
    }
    var labels = retention.expiry(
      among: [BackupHistory(stanza: history, cluster: cluster, backups: backups)],
      now: stored.startedMilliseconds / 1_000
    ).labels
    if settings.isRetentionInDays {
      labels += zip(backups.dropLast(Self.recentExports), backups.dropFirst())
        .filter { $0.ended / 86_400 == $1.ended / 86_400 && $0.label != retention.provenLabel }.map(\.0.label)
    }
    return own.filter { labels.contains($0.label) && $0 != stored }
  }
}

// MARK: A node's steps

extension ClusterBackup {
  /// The step by which the other managers look for the repository; nil if that is not a directory.
  public var repositoryStepID: String? {
    guard let settings, settings.bucket == nil else { return nil }
    return backups.lastGoodBackup.map { "\($0.id)/repository" }
  }
}

extension VolumePlan {
  /// Adds the node's work on the cluster's backup.
  mutating func addExportSteps(of state: State, on node: String) {
    let backup = state.clusterBackup
    guard backup.isActive else { return }
    let subject = "the cluster's backup"
    if let run = backup.backups.run, run.node == node, let job = ExportJob(state) {
      tokens.append(run.token)
      steps.append(
        VolumeStep(id: run.stepID, token: run.token, subject: subject, storage: [], work: .export(job)))
    }
    guard let id = backup.repositoryStepID, let directory = backup.settings?.repository,
      backup.backups.lastGoodBackup?.node != node
    else { return }
    steps.append(
      VolumeStep(
        id: id, token: "", subject: subject, storage: [],
        work: .findRepository(directory: directory, volume: ClusterBackup.name)))
  }
}
