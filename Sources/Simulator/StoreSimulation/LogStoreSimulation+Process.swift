import LogStore
import Raft
import Simulation

/// The lifecycle of a process that uses the store.
extension LogStoreSimulation {
  /// Opens the store. A fault during the attempt ends the process, and a new one tries again.
  mutating func open() throws -> LogFile {
    for attempt in 0... {
      // To make a store takes about seventy calls, to open one half as many.
      let (share, calls) = states.isEmpty ? (85, 70) : (25, 40)
      if attempt < 4, random.chance(share) { disk.fault = drawnFault(calls: calls) }
      if let log = try attemptOpening() { return log }
    }
    preconditionFailure("an opening without a fault ends")
  }

  private mutating func attemptOpening() throws -> LogFile? {
    seedSQLite()
    counts.openings += 1
    var log: LogFile?
    do {
      let opened = try LogFile.open(
        directory: SimulatedDisk.directory, identity: Self.identity, founding: Self.founders, on: host,
        checkpointFrames: checkpointFrames)
      if !disk.isDead {
        try check(opened)
        log = opened.log
      }
    } catch let broken as Broken {
      throw broken
    } catch {
      try expect(LogStoreError(error, file: SimulatedDisk.database), while: "opening the store")
    }
    if let log {
      disk.fault = nil
      return log
    }
    try leave(&log)
    return nil
  }

  /// Checks an opened store. Its contents count as acknowledged, since the process continues from them.
  mutating func check(_ opened: OpenedLog) throws {
    if states.isEmpty {
      states = [StoreModel(founding: Self.founders)]
      incarnation = opened.incarnation
    }
    let number = Int(AcknowledgedNumber(disk.image[SimulatedDisk.acknowledged]).value ?? 0)
    if let pending {
      let isChange = pending.restored != states.last?.restored
      // This decides between two states that are alike, whether or not two numbers were taken before.
      let isNumbered = !(number - states.count).isMultiple(of: 2)
      if opened.restored == pending.restored, isChange || isNumbered {
        states.append(pending)
        counts.survived += 1
      } else {
        unfinished.append(pending.restored)
      }
      self.pending = nil
    }
    guard opened.restored == states[states.count - 1].restored else {
      throw Broken(text: "after the opening \(difference(opened.restored))")
    }
    guard opened.incarnation == incarnation else {
      throw Broken(text: "the store's incarnation has changed")
    }
    numbersTaken = number - states.count
    recordedForCertain = states.count
    recorded = states.count
    tell("opened with transaction \(states.count): \(states[states.count - 1].summary)")
    trace(UInt64(states.count))
  }

  /// Writes a random number of transactions, or until a disk fault. Returns whether the process continues.
  mutating func write(to log: LogFile) throws -> Bool {
    if random.chance(70) { disk.fault = drawnFault(calls: random.pick([12, 45, 200])) }
    for _ in 0..<random.pick([0, 0, 2, 10, 25]) {
      var next = states[states.count - 1]
      let writes = source.group(on: &next)
      do {
        pending = next
        _ = try log.store(writes)
        if disk.isDead { return false }
        states.append(next)
        pending = nil
        recorded = states.count
        counts.transactions += 1
        tell("transaction \(states.count): \(next.summary)")
        if try log.checkpointIfDue() {
          counts.checkpoints += 1
          tell("the write-ahead log was checkpointed")
        }
      } catch {
        try expect(LogStoreError(error, file: SimulatedDisk.database), while: "writing")
        return false
      }
    }
    return true
  }

  /// Ends the process: by closing the store, by a kill or by a power cut.
  mutating func end(_ log: inout LogFile?, goesOn: Bool) throws {
    if goesOn {
      switch random.int(1...10) {
      case 1...4:
        do {
          try log?.tidy()
          recordedForCertain = states.count
          tell("closed")
        } catch {
          try expect(LogStoreError(error, file: SimulatedDisk.database), while: "closing the store")
        }
      case 5...6: disk.stop(.kill)
      default: disk.stop(.powerCut)
      }
    }
    try leave(&log)
  }

  /// The process is gone.
  mutating func leave(_ log: inout LogFile?) throws {
    log = nil
    guard disk.isLeft else { throw Broken(text: "a file is still open after the store was closed") }
    if let kind = disk.injected {
      counts.count(kind.rawValue)
      tell("\(kind.rawValue)\(disk.injectedCall.map { " at a call to \($0)" } ?? "")")
    }
    if disk.injected != .kill, disk.injected != nil { recorded = recordedForCertain }
    disk.endProcess()
    if random.chance(20) {
      disk.cutPower()
      recorded = recordedForCertain
      counts.count(DiskFault.Kind.powerCut.rawValue)
      tell("the power is cut while no process runs")
    } else if random.chance(20) {
      disk.evict()
    }
    traceDisk()
  }

  private mutating func drawnFault(calls: Int) -> DiskFault {
    // The most dangerous faults are drawn more often.
    let kinds: [DiskFault.Kind] = [
      .kill, .powerCut, .powerCut, .inputOutput, .full, .failedSync, .failedSync,
    ]
    return DiskFault(
      kind: random.pick(kinds), callsLeft: random.int(0...calls), hasEffect: random.chance(50),
      lasts: random.chance(50))
  }

  /// An error is correct only if a fault was injected and the error names it: mistaking a transient fault for
  /// damage would cost a manager its log.
  private func expect(_ error: LogStoreError, while doing: String) throws {
    guard let kind = disk.injected else {
      throw Broken(text: "\(doing) failed without an injected fault: \(error)")
    }
    if kind.endsProcess { return }
    switch error {
    case .diskFull, .ioFailed, .unusable: return
    default: throw Broken(text: "\(doing) met one of the \(kind.rawValue) and said: \(error)")
    }
  }

  /// Describes how the contents differ from the last state.
  func difference(_ found: Restored) -> String {
    if let older = states.lastIndex(where: { $0.restored == found }) {
      return "the store is at transaction \(older + 1), and \(states.count) were acknowledged"
    }
    let nearest = states.indices.reversed().map { ($0 + 1, found.parts(unlike: states[$0].restored)) }
      .min { $0.1.count < $1.1.count }
    return
      "the store holds what it never held; after transaction \(nearest?.0 ?? 0) of \(states.count) it differs in "
      + (nearest?.1 ?? []).joined(separator: ", ")
  }
}

extension Restored {
  /// For messages.
  private var span: String {
    entries.isEmpty ? "none" : "\(entries[0].index) to \(entries[entries.count - 1].index)"
  }

  func parts(unlike other: Restored) -> [String] {
    [
      ("term and vote", hardState == other.hardState), ("the snapshot", snapshot == other.snapshot),
      ("the entries (\(span))", entries == other.entries), ("the admission", admission == other.admission),
      ("the commit index", commit == other.commit),
    ].filter { !$0.1 }.map(\.0)
  }
}

extension StoreModel {
  /// For messages.
  var summary: String {
    let vote = restored.hardState.vote.map { "\($0)" } ?? "nobody"
    return "term \(restored.hardState.term), vote for \(vote), entries \(base + 1) to \(last), "
      + "snapshot at \(restored.snapshot.position.index), commit \(restored.commit)"
  }
}
