/// An entry that raises the feature level, with the migrations that bring the state up to the new level's rules.
///
/// A migration runs when its own level is crossed, and one raise may cross many. The migrations run in four stages,
/// each at the place in `State.runPasses` where its resource has its pass, and within a stage by level.
struct Raise {
  let former: FeatureLevel
  /// The new level, equal to `former` if the cluster had the level already.
  let new: FeatureLevel

  func crosses(_ level: FeatureLevel) -> Bool { former < level && level <= new }

  /// Whether the raise crosses the level, or is a later raise at which the releases up to 0.6.0 repeated that
  /// level's migration. Their logs replay to the same state only with the repetitions that could change
  /// something.
  func crossesOrRepeats(_ level: FeatureLevel) -> Bool {
    crosses(level) || level <= new && new < .migratesOnce
  }
}

extension State {
  mutating func migrateAccess(at raise: Raise) {
    // A repetition also records the volumes that the services' pins have named since, which lack their drivers.
    if raise.crossesOrRepeats(.recordsStackVolumes) { recordAllStacks() }
    // A repetition sees the uses that an automatic rollback or a handover has changed since.
    if raise.crossesOrRepeats(.remembersWithheldSecrets) { recordWithheldSecrets() }
    // A repetition frees the names that a plain deployer has removed since.
    if raise.crossesOrRepeats(.authorizesFailures) { recordReservedImages(of: stacks, by: .admin) }
  }

  mutating func migrateServices(at raise: Raise) {
    if raise.crosses(.keepsManualScales) { workloads.markUnknownReplicaOrigins() }
  }

  mutating func migrateGroups(at raise: Raise) {
    // A repetition releases the holders of a former password that have left the database's networks since.
    if raise.crossesOrRepeats(.groupsUpdates) { adoptReleasedTrials() }
  }

  mutating func migrateVolumes(at raise: Raise) {
    guard raise.new >= .locatesVolumes else {
      // A repetition sees the tasks that have ended since.
      if raise.crossesOrRepeats(.pinsVolumes) { storage.recordServicePins() }
      return
    }
    if raise.crosses(.locatesVolumes) { storage.adoptServicePins() }
    // A repetition sees the tasks that have ended since, and the nodes that have registered.
    if raise.crossesOrRepeats(.locatesVolumes) || raise.crosses(.locatesWithdrawnVolumes) {
      storage.locateVolumes()
    }
    if raise.crosses(.pinsReplicas) {
      recordReplicaPlacements(isMigration: true)
      if services.values.contains(where: { $0.replicaPlacement == .pinned }) { storage.locateVolumes() }
    }
  }
}
