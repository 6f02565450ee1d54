internal import Cluster
internal import NIOHTTP1

// An update has the effect that it has in Swarm, also where Tercet's model would not change.

extension SwarmView {
  /// - Parameter body: the request's own JSON, which lacks the defaults that `specification` has.
  func replace(
    _ known: NamedService, by specification: JSON, body: JSON, _ request: APIRequest,
    in write: inout Write
  )
    throws(APIError)
  {
    let name = known.name
    let old = Schema.service.normalized(self.specification(of: known))
    let isFromStackFile = deployment(of: name.stack) != nil
    let order = WrittenOrder(body: body, isFromStackFile: isFromStackFile)
    let replicas = WrittenReplicas(
      body: body, isFromStackFile: isFromStackFile, deployed: known.state.specification)
    var new = specification
    if let count = replicas.kept { new["Mode"] = ["Replicated": JSON(["Replicas": count])] }
    guard new["Name"] ?? old["Name"] == old["Name"] else {
      throw APIError(at: "Name", "a service cannot be renamed")
    }
    new["Name"] = old["Name"]
    guard new["Labels"]?[Self.stackLabel] == old["Labels"]?[Self.stackLabel] else {
      throw APIError(at: "Labels", "\(Self.stackLabel) cannot change or go; a service stays in its stack")
    }
    write.warnings += keepDroppedFields(of: old, in: &new, request)
    // A service from an earlier release may not pass today's checks. If it cannot be read, the request replaces it.
    var reference = ServiceTranslation(view: self, name: name)
    let shown = try? reference.read(old)
    // Such a service can still be scaled or updated, but its file has to be corrected before the next deployment.
    let accepted = isFromStackFile ? [] : reference.refusals
    guard let translated = try translate(&new, as: name, accepting: accepted, in: &write) else {
      throw APIError(.badRequest, "swarm-cronjob is not deployed: Tercet runs the jobs; remove the service")
    }
    let merged = shown.flatMap { try? known.state.specification.merging(translated, shown: $0) }
    if merged == nil {
      write.warnings.append(
        DeployWarning(
          .clientLimit,
          "the service is replaced as a whole; restore settings that Swarm lacks, such as `shm_size`, with `tercet deploy`"
        ))
    }
    var service = merged ?? translated
    service.update.isStopFirstWritten = order.isStopFirst(
      after: old, recorded: known.state.specification.update.isStopFirstWritten)
    if state.featureLevel >= .keepsManualScales { service.replicaOrigin = replicas.origin(of: service) }
    if let warning = replicas.warning(for: service, named: name) { write.warnings.append(warning) }
    let login = try Self.login(request, for: service.with(imageOf: translated))
    chooseImage(for: &service, from: translated, known, UpdateRequest(old: old, new: new), login, in: &write)
    try submit(service, over: known, UpdateRequest(old: old, new: new), login: login, in: &write)
  }

  /// Restores `PreviousSpec` as a whole, where `tercet rollback` restores the template.
  func rollBack(_ known: NamedService, in write: inout Write) throws(APIError) {
    let name = known.name
    guard let (previous, document) = previousVersion(of: known) else {
      throw APIError(.badRequest, "service \(name.swarmName) does not have a previous spec")
    }
    var service = previous
    // The content of a secret is kept only for the revisions that `tercet rollback` needs.
    for (place, mount) in (previous.template.secrets ?? []).enumerated()
    where state.secrets[mount.id]?.content(of: mount.version) == nil {
      service.template.secrets?[place].version = nil
    }
    let update = UpdateRequest(
      old: specification(of: known), new: specification(of: previous, in: name.stack, document),
      isRollback: true)
    try submit(service, over: known, update, login: nil, in: &write)
  }

  /// A service's `Spec` before and after.
  private struct UpdateRequest {
    let old: JSON
    let new: JSON
    var isRollback = false

    var isForced: Bool { old["TaskTemplate"]?["ForceUpdate"] != new["TaskTemplate"]?["ForceUpdate"] }

    /// The new number of replicas, or nil if it stays.
    var replicas: Int64? { old["Mode"] == new["Mode"] ? nil : new["Mode"]?["Replicated"]?["Replicas"]?.whole }
  }

  private func submit(
    _ service: Service, over known: NamedService, _ update: UpdateRequest, login: RegistryLogin?,
    in write: inout Write
  ) throws(APIError) {
    let name = known.name
    let run = deployment(of: known.name.stack)
    var service = service
    // The API has no field for `depends_on`, so only a stack's deployment replaces it.
    if run == nil {
      service.dependencies = known.state.specification.dependencies
      service.job?.isAwaited = known.state.specification.job?.isAwaited
    }
    var restarts = update.isForced
    if let job = service.job, job.runsOnDeploy {
      // Every update is an iteration, and ends the one before it.
      restarts = true
      if service.mode == .replicated(0), state.isJob(name) { write.followUp = .job(name, .stop) }
    } else if service.job != nil, known.state.specification.job != nil, run == nil, !update.isRollback,
      let replicas = update.replicas
    {
      // Under swarm-cronjob a scale starts or stops the job's tasks.
      guard replicas == 0 || service.mode == .replicated(Int(replicas)) else {
        throw APIError(
          at: "Mode.Replicated.Replicas",
          "the label `swarm.cronjob.replicas` sets the tasks of a run; scale to that")
      }
      if replicas == 0 { write.followUp = .job(name, .stop) }
      restarts = replicas > 0
      write.warnings = write.warnings.filter { !write.replicaWarnings.contains($0) }
    }
    let document = WrittenDocument(specification: update.new, deployment: run, isRollback: update.isRollback)
    write.edit = Edit(
      .service(service, stack: name.stack, login: login, restarts: restarts),
      version: state.version(ofService: name), document: document.text)
    write.edit?.isRollback = update.isRollback
    write.edit?.deployment = run?.id
  }

  /// Swarm's nodes pull a tag whenever they start a task, and Tercet's keep a pin. So the tag is resolved again if the
  /// client removes the digest or forces an update, unless it is `docker stack deploy`, which has tried that itself.
  private func chooseImage(
    for service: inout Service, from written: Service, _ known: NamedService, _ update: UpdateRequest,
    _ login: RegistryLogin?, in write: inout Write
  ) {
    let stored = known.state.specification.template
    let image = ImageName(written.template.image)
    guard image.canonical == ImageName(stored.image).canonical else {
      service = service.with(imageOf: written)
      return
    }
    service.template.imagePin = written.template.imagePin ?? stored.imagePin
    let hadDigest = ImageName(update.old.container?["Image"]?.text ?? "").digest != nil
    guard written.template.imagePin == nil, !image.isImmutable, update.isForced || hadDigest,
      deployment(of: known.name.stack) == nil
    else { return }
    if let pin = stored.imagePin, pin.digest == nil, !pin.isPushed {
      // Each node takes the build that it has under the name now.
      service.template.imagePin = nil
    } else if let digest = resolvedDigest {
      service.template.imagePin = ImagePin(digest: digest)
    } else {
      if stored.imagePin?.isPushed != true {
        let login = login ?? state.login(forImage: stored.image, ofStack: known.name.stack)
        write.imageToResolve = ImageRequest(stored.image, pin: stored.imagePin, login: login)
      }
      guard let pin = stored.imagePin else { return }
      write.warnings.append(
        DeployWarning(
          .clientLimit,
          "the tasks keep the pinned build \(pin.summary), because no registry names another; "
            + "use `tercet deploy`, or give the new build its own tag"))
    }
  }

  /// A client that reads and writes a service loses the fields that its API version lacks. `docker stack deploy` also
  /// drops `security_opt` from the file.
  ///
  /// - Returns: warnings.
  private func keepDroppedFields(of old: JSON, in new: inout JSON, _ request: APIRequest) -> [DeployWarning] {
    var warnings: [DeployWarning] = []
    if let score = old.container?["OomScoreAdj"], new.container?["OomScoreAdj"] == nil,
      request.precedes([1, 46])
    {
      new.container?["OomScoreAdj"] = score
      warnings.append(
        DeployWarning(.clientLimit, "OomScoreAdj stays: only a client with API 1.46 or later can remove it"))
    }
    let was = old.container?["Privileges"]
    let given = new.container?["Privileges"]?["NoNewPrivileges"]
    if was?["NoNewPrivileges"] == .bool(true), given != .bool(true),
      old["Labels"]?[Self.stackLabel] != nil || given == nil && request.precedes([1, 44])
    {
      new.container?["Privileges"] = was
      warnings.append(
        DeployWarning(
          .clientLimit, "NoNewPrivileges stays, because clients drop it; remove it with `tercet deploy`"))
    }
    return warnings
  }
}

extension Service {
  fileprivate func with(imageOf other: Service) -> Service {
    var service = self
    service.template.image = other.template.image
    service.template.imagePin = other.template.imagePin
    return service
  }
}
