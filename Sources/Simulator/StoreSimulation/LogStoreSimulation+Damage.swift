import LogStore
import Raft
import Simulation

/// Damage between two processes, and attempts to open another manager's store.
extension LogStoreSimulation {
  /// Damages the store, checks the result of opening it, and undoes the damage.
  mutating func damage() throws {
    let image = disk.image
    try settleHistory(image)
    let damage = Damage.drawn(&random, image, older: olderImages)
    guard let damage else { return }
    counts.count(damage.kind.rawValue)
    disk.image = damage.image
    switch openDamaged(Self.identity) {
    case .success(let opened): try judge(opened, damage, image)
    case .failure(let error):
      try checkRefusal(error, "\(damage)")
      // A refusal changes nothing, except that the empty lock file is created before anything is read.
      let after = disk.image
      let isChanged = after.contains { name, bytes in damage.image[name] ?? [] != bytes }
      if isChanged || damage.image.contains(where: { name, _ in after[name] == nil }) {
        throw Broken(text: "a refused store was changed, after \(damage): \(error)")
      }
      tell("\(damage): \(error)")
      counts.refused += 1
    }
    trace(UInt64(counts.refused))
    disk.endProcess()
    disk.image = image
  }

  /// Opens the undamaged store to learn whether the pending transaction survived, then restores the files.
  private mutating func settleHistory(_ image: [String: [UInt8]]) throws {
    let numbers = (recorded, recordedForCertain)
    defer { (recorded, recordedForCertain) = numbers }
    switch openDamaged(Self.identity) {
    case .success(let opened): try check(opened)
    case .failure(let error): throw Broken(text: "a store that is not damaged is refused: \(error)")
    }
    disk.endProcess()
    disk.image = image
    guard random.chance(10) else { return }
    counts.count("foreign stores")
    let foreign = StoreIdentity(cluster: "c-7f3a", node: NodeID(2))
    guard case .failure(.foreignNode) = openDamaged(foreign) else {
      throw Broken(text: "another manager's store was opened")
    }
    guard disk.image == image else { throw Broken(text: "another manager's store was changed") }
    disk.endProcess()
    disk.image = image
  }

  private mutating func openDamaged(_ identity: StoreIdentity) -> Result<OpenedLog, LogStoreError> {
    seedSQLite()
    counts.openings += 1
    do {
      return .success(
        try LogFile.open(
          directory: SimulatedDisk.directory, identity: identity, founding: Self.founders, on: host,
          checkpointFrames: checkpointFrames))
    } catch {
      return .failure(LogStoreError(error, file: SimulatedDisk.database))
    }
  }

  /// A damaged store was opened: with all that it held, or, in the one documented case, with a little less.
  private mutating func judge(_ opened: OpenedLog, _ damage: Damage, _ image: [String: [UInt8]]) throws {
    // If nothing was acknowledged since, this is equivalent to a slow write.
    let isFinishedLate = damage.kind == .older && unfinished.contains(opened.restored)
    if opened.restored == states[states.count - 1].restored || isFinishedLate {
      counts.whole += 1
      tell("\(damage): opened, with all that it held")
      return
    }
    let told = Int(AcknowledgedNumber(image[SimulatedDisk.acknowledged]).value ?? 0) - numbersTaken
    let due = damage.lowestNumber(of: states.count, acknowledged: max(recorded, told), in: image)
    let lowest = max(1, min(states.count, due))
    guard states[(lowest - 1)...].contains(where: { $0.restored == opened.restored }) else {
      throw Broken(
        text: "a damaged store was opened, after \(damage); \(difference(opened.restored)), "
          + "of which it may have lost those after \(lowest)")
    }
    counts.excepted += 1
    tell("\(damage): opened with an undetectable loss")
  }

  private func checkRefusal(_ error: LogStoreError, _ damage: String) throws {
    let isRight =
      switch error {
      case .directoryMissing, .noLog, .inUse, .diskFull, .ioFailed: false
      default: "\(error)".contains(SimulatedDisk.directory + "/raft.")
      }
    guard isRight else { throw Broken(text: "after \(damage) the store was refused with: \(error)") }
  }
}
