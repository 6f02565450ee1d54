// The shared volumes that stack files declare.

extension State {
  /// The declarations in force, with those of volumes that a rollback has brought back into use; nil if there are none.
  public func sharedVolumes(ofStack stack: String) -> [SharedVolumeSpecification]? {
    let own = sharedVolumes.values.filter { volume in
      volume.stack == stack
        && (volume.isDeclared || volume.isInForce && !services.users(of: [volume.source]).isEmpty)
    }
    return own.isEmpty ? nil : own.map(\.specification).sorted { $0.name < $1.name }
  }

  /// A stack file has `x-shared` in place of `x-backup`. The volume keeps its backups until the database has its files.
  func keepingBackupsUntilShared(in stack: Stack) -> Stack {
    let declared = stack.volumes ?? []
    let kept = (stack.sharedVolumes ?? []).compactMap { volumes.backedUp(source: $0.source) }.filter {
      volume in
      volume.stack == stack.name && !declared.contains { $0.source == volume.specification.source }
    }
    guard !kept.isEmpty else { return stack }
    var result = stack
    result.volumes = declared + kept.map(\.specification)
    return result
  }

  /// Why the stack cannot be deployed beside the shared volumes, or with its own; nil if it can.
  func sharingRefusal(of stack: Stack) -> SharingRefusal? {
    let declared = stack.sharedVolumes ?? []
    guard !declared.isEmpty || !sharedVolumes.isEmpty else { return nil }
    // A volume that is not in force is forgotten with its declaration.
    var kept = sharedVolumes.values.filter { $0.stack != stack.name || $0.isInForce || $0.isDeleted }
    for specification in declared {
      if let refusal = refusal(of: specification, in: stack, beside: kept) { return refusal }
      guard !kept.contains(where: { $0.source == specification.source }) else { continue }
      kept.append(SharedVolume(stack: stack.name, specification: specification, secret: "", generation: 0))
    }
    return kept.lazy.filter { !$0.isDeleted }.compactMap { self.refusal(ofKeeping: $0, beside: stack) }.first
  }

  private func refusal(of new: SharedVolumeSpecification, in stack: Stack, beside others: [SharedVolume])
    -> SharingRefusal?
  {
    func refuse(_ cause: SharingRefusal.Cause, _ subject: String = "") -> SharingRefusal {
      SharingRefusal(cause, volume: new.source, subject: subject)
    }
    guard new.hasValidNames, stack.sharedVolumes?.count(where: { $0.source == new.source }) == 1 else {
      return refuse(.invalidName)
    }
    guard let database = database(named: new.database, in: stack) else {
      return refuse(.unknownDatabase, new.database)
    }
    if let name = [database.name, database.owner].first(where: { $0.hasPrefix(FileStore.prefix) }) {
      return refuse(.reservedName, name)
    }
    guard network != nil else { return refuse(.noNetwork) }
    if let known = others.first(where: { $0.source == new.source }) {
      if known.isDeleted { return refuse(.beingDeleted) }
      guard known.stack == stack.name else { return refuse(.nameTaken, known.name) }
      let present = known.specification
      guard present.name != new.name || present.database != new.database else { return nil }
      return refuse(.moved, "the key \(present.name) in database \(present.database)")
    }
    let neighbours = others.filter { $0.specification.database == new.database }
    if let rival = neighbours.first(where: { $0.specification.name == new.name }) {
      return refuse(.nameTaken, rival.name)
    }
    guard neighbours.count < SharedVolumeSpecification.maximumPerDatabase else {
      return refuse(.tooMany, new.database)
    }
    if let local = volumes.backedUp(source: new.source), local.awaitsRestore, !sharedVolumes.has(new.source) {
      return refuse(.awaitsRestore)
    }
    return foreignUser(of: new.source, besides: stack).map { refuse(.foreignDriver, "\($0)") }
  }

  /// The rules that every deploy has to keep, whichever stack it is for.
  private func refusal(ofKeeping volume: SharedVolume, beside stack: Stack) -> SharingRefusal? {
    let source = volume.source
    let local =
      (stack.volumes ?? []).map { VolumeState(stack: stack.name, specification: $0) }
      + volumes.values.filter { $0.stack != stack.name }
    let twins = local.filter { $0.specification.source == source }
    let keepsBackups = { (twin: VolumeState) in
      !volume.isInForce && twin.stack == volume.stack && twin.specification.backup != nil
    }
    if let twin = twins.first(where: { !keepsBackups($0) }) {
      return SharingRefusal(.declaredAsLocal, volume: source, subject: twin.name)
    }
    guard volume.stack == stack.name else { return nil }
    let name = volume.specification.database
    guard let database = database(named: name, in: stack), database.service != nil else {
      return SharingRefusal(.databaseWithoutService, volume: source, subject: name)
    }
    // The fill of a volume with backups waits for a backup of the database, and then ends the volume's own.
    if twins.contains(where: keepsBackups), database.backup == nil {
      return SharingRefusal(.losesBackup, volume: source, subject: name)
    }
    guard !(stack.sharedVolumes ?? []).contains(where: { $0.source == source }) else { return nil }
    let own = stack.services.filter { $0.template.mounts(anyOf: [source]) }
      .map { ServiceName(stack: stack.name, service: $0.name) }
    let user = own.first ?? services.users(of: [source]).first { $0.stack != stack.name }
    return user.map { SharingRefusal(.stillMounted, volume: source, subject: "\($0)") }
  }

  /// A database stays when its stack's file no longer has it.
  private func database(named name: String, in stack: Stack) -> DatabaseSpecification? {
    if let declared = stack.databases.first(where: { $0.name == name }) { return declared }
    return databases[name].flatMap { $0.stack == stack.name ? $0.specification : nil }
  }

  /// A service that mounts the volume from something other than a directory of its node, now or after the deploy.
  private func foreignUser(of source: String, besides stack: Stack) -> ServiceName? {
    let deployed = services.flatMap { name, service in service.liveTemplates.map { (name, $0) } }
    let declared = stack.services.map { (ServiceName(stack: stack.name, service: $0.name), $0.template) }
    let found = (deployed + declared).first { _, template in
      template.mounts.contains { $0.source == source && !$0.isPlainDirectory }
    }
    return found?.0
  }

  /// Declares the stack's shared volumes, and returns whether anything changed.
  mutating func declareSharedVolumes(of stack: Stack) -> Bool {
    let before = sharedVolumes
    let declared = stack.sharedVolumes ?? []
    guard !declared.isEmpty || !before.isEmpty else { return false }
    for volume in before.values where volume.stack == stack.name {
      let isDeclared = declared.contains { $0.withoutSecret == volume.specification }
      if isDeclared || volume.isInForce || volume.isDeleted {
        sharedVolumes.update(volume.source) { $0.isDeclared = isDeclared }
      } else {
        failAttempt(of: volume.source, "its `x-shared` was removed")
        // The store stays, because a restore may have brought files into it.
        sharedVolumes[volume.source] = nil
      }
    }
    for specification in declared where !sharedVolumes.has(specification.source) {
      var volume = SharedVolume(
        stack: stack.name, specification: specification.withoutSecret, secret: specification.secret ?? "",
        generation: log.epochFloor)
      volume.fill = SharedVolume.Fill()
      sharedVolumes[specification.source] = volume
    }
    return sharedVolumes != before
  }

  /// Why a volume that is about to be shared must not be left as it is in this state; nil if none is in that way.
  var scatteredVolumeRefusal: SharingRefusal? {
    let scattered = sharedVolumes.values.first { !$0.isInForce && !$0.isDeleted && hasSeveralCopies($0) }
    return scattered.map { SharingRefusal(.severalCopies, volume: $0.source) }
  }
}

extension SharedVolumeSpecification {
  fileprivate var withoutSecret: Self { Self(name: name, source: source, database: database) }
}
