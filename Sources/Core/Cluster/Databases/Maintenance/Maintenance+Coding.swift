public import WireFormat

extension DatabaseUpgrade: WireRecord {
  public static let blank = Self(id: 0, to: 0, node: "", epoch: 0, oldIdentifier: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &phase)
    coder.field(3, &from)
    coder.field(4, &to)
    coder.field(5, &onlyChecks)
    coder.field(6, &node)
    coder.field(7, &epoch)
    coder.field(8, &oldIdentifier)
    coder.field(9, &newIdentifier)
    coder.field(10, &wantsRollback)
    coder.field(11, &failure)
    coder.field(12, &secondary)
    coder.field(13, &oldPosition)
  }
}

extension VacuumRun: WireRecord {
  public static let blank = Self(startedAt: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &startedAt)
    coder.field(2, &finishedAt)
  }
}

extension MaintenanceChange: WireRecord {
  public static let blank = cancelUpgrade

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a maintenance change") {
      for (number, checks) in [(1, false), (2, true)] {
        $0.add(number, { .upgrade(to: $0, onlyChecks: checks) }) {
          if case .upgrade(let version, checks) = $0 { version } else { nil }
        }
      }
      $0.add(3, .cancelUpgrade)
      $0.add(4, .rollBackUpgrade)
      $0.add(5, .finishUpgrade)
      $0.add(6, at: 1, 2, Self.checked) {
        if case .checked(let id, let version) = $0 { (id, version) } else { nil }
      }
      $0.add(7, at: 1, 3, Self.converted) {
        if case .converted(let id, let identifier) = $0 { (id, identifier) } else { nil }
      }
      $0.add(8, at: 1, 4, Self.rolledBack) {
        if case .rolledBack(let id, let node) = $0 { (id, node) } else { nil }
      }
      $0.add(9, at: 1, 4, Self.failed) {
        if case .failed(let id, let reason) = $0 { (id, reason) } else { nil }
      }
      $0.add(10, Self.vacuum) { if case .vacuum(let run) = $0 { run } else { nil } }
      $0.add(11, Self.adopted) { if case .adopted(let upgrade) = $0 { upgrade } else { nil } }
    }
  }
}

extension DatabaseUpgrade.Phase: WireRepresentable {}

extension MaintenanceObservation: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &installed)
    coder.field(2, &version)
    coder.field(3, &kept)
    coder.field(4, &hasConversion)
    coder.field(5, &converted)
    coder.field(6, &convertedFor)
    coder.field(7, &verdict)
    coder.field(8, &vacuumed)
    coder.skipUnknownFields()
  }
}

extension MaintenanceObservation.Copy: WireRecord {
  public static let blank = Self(version: 0, systemIdentifier: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &version)
    coder.field(2, &systemIdentifier)
    coder.skipUnknownFields()
  }
}

extension MaintenanceObservation.Verdict: WireRecord {
  public static let blank = Self(upgrade: 0, phase: .checking, failure: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &upgrade)
    coder.field(2, &phase)
    coder.field(3, &failure)
    coder.skipUnknownFields()
  }
}
