extension State {
  var objects: Objects {
    Objects(
      index: appliedIndex, services: services, secrets: secrets, nodes: nodes,
      createdNetworks: createdNetworks)
  }

  /// Lets each resource follow what an entry has changed in the others, whichever intent that was.
  ///
  /// A pass comes after all that write to what it reads. The order is part of the log's meaning, so changing it needs a
  /// feature level. No pass writes to a part that stays the same, so that the part keeps sharing its storage with earlier
  /// states and compares in constant time.
  ///
  /// - Parameter raise: nil unless the entry is a raise that was not refused.
  mutating func runPasses(
    after proposal: Proposal, _ outcome: Outcome, since oldObjects: Objects?, _ oldRoutes: Certificates?,
    _ oldExport: ExportedParts?, migrating raise: Raise?
  ) {
    let intent = proposal.intent
    let time = proposal.wallClockMilliseconds
    let hadSharedVolumes = databases.values.contains { $0.specification.fileStores != nil }
    // Access records what the intent itself has declared.
    if !outcome.isRefused, featureLevel >= .recordsStackVolumes { recordStacks(after: intent) }
    if outcome == .accepted, featureLevel >= .forgetsRemovedStacks { forgetRemovedStacks(after: intent) }
    if !outcome.isRefused, featureLevel >= .remembersWithheldSecrets { recordWithheldSecrets(after: intent) }
    if !outcome.isRefused, featureLevel >= .remembersRecoveredKeys { recordRecoveredKeys(after: intent) }
    if !outcome.isRefused, featureLevel >= .authorizesFailures { recordReservedImages(after: proposal) }
    if let raise { migrateAccess(at: raise) }
    if let raise { migrateServices(at: raise) }
    // Routes follow the declared services, and remove those that have handed theirs over.
    if case .accepted = outcome { followRoutes(after: oldRoutes, time: time) }
    // Jobs follow their services, and the gates of updates follow the jobs' runs.
    workloads.recordJobs(after: proposal)
    workloads.recordUpdateCommands(after: proposal)
    // A rollout that has failed, also at its gate, fails its group. The routes and the jobs then follow once more.
    let routes = groups.isEmpty ? nil : tls
    if let raise { migrateGroups(at: raise) }
    if settleGroups(after: proposal, outcome) {
      if routes != nil { followRoutes(after: routes, time: time) }
      workloads.recordJobs(after: proposal)
      workloads.recordUpdateCommands(after: proposal)
    }
    // The services and tasks are final now, and give the volumes their homes.
    if featureLevel >= .pinsReplicas, intent.mayChangeReplicaPlacements {
      recordReplicaPlacements(after: outcome.isRefused ? nil : intent)
    }
    storage.recordVolumes(after: intent, isAccepted: outcome == .accepted)
    if let raise { migrateVolumes(at: raise) }
    // A fill needs its volume's home. A new generation only ends tasks, which moves no home.
    if hadSharedVolumes || !sharedVolumes.isEmpty { followSharedVolumes(isRecovery: intent.isRecovery) }
    if case .accepted = outcome { endOperations(after: proposal) }
    // Nothing changes tasks or revisions any more. These two passes keep only what those need.
    if intent.movesTasks { setServiceCaches() }
    secrets.forgetUnusedVersions(of: services, time: time)
    // The rollouts, their commands and the caches are final now.
    if let oldObjects, featureLevel >= .flushesAfterUpdates {
      recordUpdateFlushes(since: oldObjects.services)
    }
    // An object's version covers all that the passes have changed too.
    if let oldObjects { objectRecords.record(objects, since: oldObjects, proposal, outcome) }
    // So does an export.
    guard let oldExport else { return }
    let hasChanged = ExportedParts(self) != oldExport
    clusterBackup.follow(proposal, outcome, hasChanged: hasChanged, isRehearsal: isRehearsal)
  }

  /// Ends the operations that an accepted intent has completed or made pointless.
  private mutating func endOperations(after proposal: Proposal) {
    let time = proposal.wallClockMilliseconds
    let isRecovery = proposal.intent.isRecovery
    // Runs end by their own database or volume first, and then because their partner has ended.
    for (stack, source) in backups.recordRuns(after: proposal) {
      flushCaches(afterRestoring: stack, from: source)
    }
    storage.recordRuns(isRecovery: isRecovery, secrets: secrets, time: time)
    endBrokenJointRestores(time: time)
    // Those passes may have closed a history, which then awaits a backup.
    if featureLevel >= .auditsBackups {
      backups.recordAwaitedBackups(time: time)
      storage.recordAwaitedBackups(time: time)
    }
    // A move needs the volumes' homes. An epoch stays reserved only for a move or a restore that goes on.
    storage.checkMoves(isRecovery: isRecovery)
    storage.cancelUnusedEpochs()
    // A batch takes the result of its run or move in the entry that ends it.
    recordBatches(after: proposal)
    if featureLevel >= .recordsTransitions { databases.recordTransition(after: proposal, at: appliedIndex) }
    // The list of operations is final now.
    forgetFilledVacancies()
    forgetEndedDeadlines()
  }
}

extension Intent {
  fileprivate var isRecovery: Bool { if case .recovery = self { true } else { false } }

  /// Whether the intent may change tasks or the labels of their services.
  fileprivate var movesTasks: Bool {
    switch self {
    case .deploy, .edit, .remove, .assign, .done, .failed, .job, .advanceJobs, .release, .handOver: true
    default: false
    }
  }

  /// Whether the intent may change an object. It is false for the frequent intents that change none, which
  /// spares the state a copy.
  var mayChangeObjects: Bool {
    switch self {
    case .purge, .cachePositions, .elapsed, .assign, .databaseChange(_, .acknowledged): false
    default: true
    }
  }
}
