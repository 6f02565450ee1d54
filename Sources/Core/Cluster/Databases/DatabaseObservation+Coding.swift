import Timing
public import WireFormat

// Details of the server and the data are fields of the observation, where earlier releases read them.

extension DatabaseObservation: WireRecord {
  public static var blank: Self { Self(database: "", data: .absent, server: .stopped, epoch: 0) }

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database, required: "an observed database's name")
    coder.field(2, &data, required: "an observed database's data")
    coder.field(3, &server, required: "an observed database's server")
    coder.field(4, &epoch)
    if coder.value(5, isRecovering), isBusy { server = .busy(.recovering) }
    let reportedHealth = coder.value(6, health.rawValue)
    if coder.value(7, isStopping), isBusy { server = .busy(.stopping) }
    if coder.value(8, isFenced) { primary?.isFenced = true }
    if coder.value(9, reachesPrimary), follower?.isStreaming == true { follower?.link = .confirmed }
    if let silence = coder.value(10, primary?.standbySilence) { primary?.standbySilence = silence }
    if coder.value(11, primary?.awaitsStandby == true) { primary?.awaitsStandby = true }
    if coder.value(12, primary?.hasLostSlot == true) { primary?.hasLostSlot = true }
    coder.field(13, &pendingRestart)
    coder.field(14, &completedRequest)
    coder.field(15, &verdict)
    coder.field(16, &warnings)
    if coder.value(17, isReplayPaused) { follower?.isReplayPaused = true }
    coder.field(18, &needsConfiguration)
    let unpromoted = Contents.Role.standby(isUnpromoted: true)
    if coder.value(19, contents?.role == unpromoted), isMarkedAsStandby { contents?.role = unpromoted }
    coder.field(20, &findings)
    coder.field(21, &isUnproven)
    let knownOverrides = coder.value(22, overrides ?? [])
    if coder.value(23, overrides != nil) { overrides = knownOverrides }
    if coder.value(24, primary?.hasSlot == true) { primary?.hasSlot = true }
    coder.field(25, &awaitsProbe)
    coder.field(26, &incidents)
    coder.field(27, &parameterFingerprint)
    coder.field(58, &maintenance, unless: .blank)
    coder.field(52, &backup)
    coder.field(63, &dependencies)
    coder.field(64, &setup)
    coder.field(200, &fenceCount)
    coder.skipUnknownFields()
    guard coder.isReading else { return }
    // The health sets the responsiveness. A newer manager may know more states.
    health = Health(rawValue: reportedHealth) ?? .healthy
    // Damage hides an overload in `health`, so that pair could not be written again.
    if health == .damaged { responsiveness = .normal }
  }
}

extension DatabaseObservation.Data: WireRecord {
  public static let blank = absent

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an observed database's data") {
      $0.add(1, .absent)
      $0.add(2, Self.present) { if case .present(let contents) = $0 { contents } else { nil } }
    }
  }
}

extension DatabaseObservation.Contents: WireRecord {
  public static let blank = Self(systemIdentifier: 0, timeline: 0, role: .primary)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &systemIdentifier)
    coder.field(2, &timeline)
    if coder.value(3, role != .primary), coder.isReading { role = .standby(isUnpromoted: false) }
    coder.field(4, &shutdown)
    coder.field(5, &end)
    coder.field(6, &copiedIn)
    coder.skipUnknownFields()
  }
}

extension DatabaseObservation.Server: WireRecord {
  public static let blank = stopped

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an observed database's server") {
      $0.add(1, .stopped)
      $0.add(2, .busy(.unknown)) { if case .busy = $0 { true } else { false } }
      $0.add(3, Self.primary) { if case .primary(let primary) = $0 { primary } else { nil } }
      $0.add(4, Self.standby) { if case .standby(let follower) = $0 { follower } else { nil } }
    }
  }
}

extension DatabaseObservation.Primary: WireRecord {
  public static let blank = Self(position: LSN(0), synchronousStandby: nil, standbys: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &position)
    coder.field(2, &synchronousStandby)
    coder.field(3, &standbys)
    coder.skipUnknownFields()
  }
}

extension DatabaseObservation.Follower: WireRecord {
  public static let blank = Self(received: LSN(0), replayed: LSN(0), link: .closed, name: "", upstream: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &received)
    coder.field(2, &replayed)
    if coder.value(3, isStreaming), coder.isReading { link = .unconfirmed }
    coder.field(4, &name)
    coder.field(5, &upstream)
    coder.field(6, &replayDelay)
    coder.field(7, &isBlockedByReaders)
    coder.skipUnknownFields()
  }
}

extension DatabaseObservation.Standby: WireRecord {
  public static let blank = Self(name: "", isStreaming: false, isSynchronous: false, flushed: LSN(0))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &isStreaming)
    coder.field(3, &isSynchronous)
    coder.field(4, &flushed)
    coder.field(5, &replayed)
    coder.skipUnknownFields()
  }
}
