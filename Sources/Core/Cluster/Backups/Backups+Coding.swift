import Timing
public import WireFormat

extension Backups: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &generation)
    coder.field(2, &formerStanzas)
    coder.field(3, &location)
    coder.field(4, &ownsRepository)
    coder.field(5, &needsBackup)
    coder.field(6, &needsFull)
    coder.field(7, &failures)
    coder.field(8, &firstBackupMilliseconds)
    coder.field(9, &run)
    coder.field(10, &lastBackup)
    coder.field(11, &lastGoodBackup)
    coder.field(12, &lastDrill)
    coder.field(13, &lastGoodDrill)
    coder.field(14, &lastRestore)
    coder.field(15, &seed)
    coder.field(16, &stoppedAt)
    coder.field(17, &ancestors)
    coder.field(18, &restoredFrom)
    coder.field(19, &isGuest)
    coder.field(40, &adoptedAt)
    coder.field(30, &awaitedSinceMilliseconds)
    coder.field(31, &gap)
  }
}

extension BackupGeneration: WireRecord {
  public static let blank = Self(stanza: "", systemIdentifier: 0, cipher: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stanza)
    coder.field(2, &systemIdentifier)
    coder.field(3, &cipher)
  }
}

extension BackupOwner: WireRecord {
  public static let blank = Self(cluster: "", stanzas: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cluster)
    coder.field(2, &stanzas)
  }
}

extension RestoreOrigin: WireRecord {
  public static let blank = Self(cluster: "", stanza: "", label: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cluster)
    coder.field(2, &stanza)
    coder.field(3, &label)
  }
}

extension ArchiveConflict: WireRecord {
  public static let blank = Self(stanza: "", file: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stanza)
    coder.field(2, &file)
  }
}

extension BackupRequest: WireRecord {
  public static let blank = Self(.backup)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &kind)
    coder.field(2, &isFull)
    coder.field(3, &startsOver)
    coder.field(4, &label)
    coder.field(5, &targetMilliseconds)
    coder.field(6, &stopsAtBackup)
    coder.field(7, &copy)
    coder.field(8, &port)
    coder.field(9, &node)
    coder.field(10, &history)
    coder.field(20, &source)
    coder.field(30, &abandonsData)
    coder.field(31, &salvages)
    coder.field(32, &isJoint)
    coder.field(33, &point)
  }
}

extension BackupRun: WireRecord {
  public static let blank = Self(
    id: 0, token: "", request: BackupRequest(.backup), node: "", startedMilliseconds: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &token)
    coder.field(3, &request)
    coder.field(4, &node)
    coder.field(5, &startedMilliseconds)
    coder.field(6, &phase)
    coder.field(7, &message)
    coder.field(8, &origin)
    coder.field(30, &restorePoint)
    coder.field(31, &warnings)
  }
}

extension BackupOutcome: WireRecord {
  public static let blank = Self(.failed, "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &verdict)
    coder.field(2, &message)
    coder.field(3, &hasExpiredFormer)
    coder.field(4, &origin)
    coder.field(30, &restorePoint)
    coder.field(31, &warnings)
    coder.field(40, &label)
  }
}

extension BackupResult: WireRecord {
  public static let blank = Self(
    id: 0, node: "", startedMilliseconds: 0, endedMilliseconds: 0, outcome: BackupOutcome(.failed, ""))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &node)
    coder.field(3, &startedMilliseconds)
    coder.field(4, &endedMilliseconds)
    coder.field(5, &outcome)
  }
}

extension RestoreSeed: WireRecord {
  public static let blank = Self(node: "", token: "", isInPlace: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node)
    coder.field(2, &token)
    coder.field(3, &isInPlace)
  }
}

extension BackupObservation: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &token)
    coder.field(2, &progress)
    coder.field(3, &outcome)
    coder.field(4, &archiveFailure)
    coder.field(5, &hasGap)
    coder.field(15, &gapReason)
    coder.field(16, &confirmedSegment)
    coder.field(17, &backupWithBadPages)
    coder.field(18, &conflict)
    coder.field(19, &spooledSegments)
    coder.field(20, &spoolFailure)
    coder.field(21, &mark)
    coder.field(22, &sharingFailure)
    coder.field(30, &restorePoints)
    coder.skipUnknownFields()
  }
}

extension BackupChange: WireRecord {
  public static let blank = cancel

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a backup change") {
      $0.add(1, Self.begin) { if case .begin(let request) = $0 { request } else { nil } }
      $0.add(2, .cancel)
      $0.add(3, at: 1, 5, Self.finish) {
        if case .finish(let run, let outcome) = $0 { (run, outcome) } else { nil }
      }
      $0.add(4, Self.replace) { if case .replace(let run) = $0 { run } else { nil } }
      $0.add(5, at: 1, Self.inherit) { if case .inherit(let owners) = $0 { owners } else { nil } }
      $0.add(6, Self.diverge) { if case .diverge(let conflict) = $0 { conflict } else { nil } }
    }
  }
}

extension BackupRequest.Kind: WireRepresentable {}
extension BackupRun.Phase: WireRepresentable {}
extension BackupOutcome.Verdict: WireRepresentable {}
