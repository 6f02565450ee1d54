// MARK: Reading

extension State {
  public static let maximumCreatedNetworks = 1_000
  /// The size limit of the labels of one network, secret or config, and again of its `Edit.document`.
  public static let maximumObjectLabelBytes = 16 << 10

  private static let networkPrefix = "network "

  /// The networks that were created by name. Any other exists while a service is on it.
  public var createdNetworks: [String] {
    objectLabels.keys.filter { $0.hasPrefix(Self.networkPrefix) }
      .map { String($0.dropFirst(Self.networkPrefix.count)) }
  }

  package var createdInternalNetworks: [String] {
    objectLabels.filter { $0.1.isInternal }.map { String($0.0.dropFirst(Self.networkPrefix.count)) }
  }

  /// The network's labels, or nil unless the network was created by name.
  public func labels(ofNetwork name: String) -> [Setting]? {
    objectLabels[Self.networkPrefix + name]?.labels
  }

  public func labels(ofSecret id: SecretID) -> [Setting] { objectLabels[id.description]?.labels ?? [] }

  /// Whether a database or the purger has taken the service's name.
  public func isReplaced(_ name: ServiceName) -> Bool { providedServices.contains { $0.name == name } }
}

// MARK: Applying

extension State {
  /// Applies the whole edit, or nothing of it.
  mutating func perform(edit: Edit, time: Int64) -> Outcome {
    var next = self
    let outcome = next.attempt(edit, time: time)
    guard !outcome.isRefused else { return outcome }
    if case .service(let name) = edit.object,
      let reason = next.settleRoutes(ofStack: name.stack, after: self, time: time)
    {
      return .refused(reason: reason)
    }
    // Any client may send any number, so it is limited before the addition.
    if let start = edit.deployment, let stack = edit.deployedStack {
      next.recordDeploy(of: stack, since: min(start, appliedIndex) + 1)
    }
    self = next
    return outcome
  }

  private mutating func attempt(_ edit: Edit, time: Int64) -> Outcome {
    func conflict(_ object: String, _ current: UInt64?) -> Outcome? {
      if current == edit.version { return nil }
      if edit.version == nil { return .refused(reason: "\(object) already exists") }
      if current == nil { return .refused(reason: "there is no \(object)") }
      return .refused(reason: "\(Edit.outOfSequence): \(object) has changed since it was read; try again")
    }
    if edit.deployedStack == nil, edit.document?.utf8.count ?? 0 > Self.maximumObjectLabelBytes {
      return .refused(reason: "the options have more than \(Self.maximumObjectLabelBytes) bytes")
    }
    switch edit.change {
    case .service(let written, let stack, let login, let restarts):
      let service = sharedVolumes.marking(written)
      let name = ServiceName(stack: stack, service: service.name)
      if isReplaced(name) { return .unchanged }
      if let refusal = conflict("service \(name)", version(ofService: name)) { return refusal }
      guard edit.document == nil else {
        return write(service, as: name, login: login, restarts: restarts, edit, time: time)
      }
      let outcome = deployAlone(service, as: name, login: login)
      guard restarts, !outcome.isRefused, services[name]?.revision != appliedIndex else { return outcome }
      guard service.job != nil else { return isJob(name) ? outcome : workloads.restart(name) }
      return isJob(name) ? change(job: name, .run, proposedAt: time) : outcome
    case .rollBack(let name):
      return conflict("service \(name)", version(ofService: name)) ?? rollBack(name)
    case .removeService(let name):
      guard services.has(name), services.updatedService(of: name) == nil else {
        return .refused(reason: "there is no service \(name)")
      }
      workloads.removeService(name)
      allocateAddresses()
      updateMembership(ofStack: name.stack)
      return .accepted
    case .secret(let secret, let stack, let labels):
      // Two deployments of one stack may both have found it missing.
      let isRepeated = stack != nil && secrets[secret.id]?.current == secret.version
      if !isRepeated, let refusal = conflict(secret.id.description, version(ofSecret: secret.id)) {
        return refusal
      }
      return put(secret, stack: stack, labels: labels, time: time)
    case .removeSecret(let id):
      let stack = secrets[id]?.stack
      let outcome = change(SecretChange.remove(id), time: time)
      objectLabels[id.description] = nil
      if let stack { updateMembership(ofStack: stack) }
      return outcome
    case .network(let name, let labels):
      return create(network: name, ObjectLabels(labels: labels, isInternal: edit.isInternal))
    case .removeNetwork(let name):
      if let user = services.onNetwork(name).first {
        return .refused(reason: "network \(name) is in use by service \(user)")
      }
      guard labels(ofNetwork: name) != nil else { return .unchanged }
      objectLabels[Self.networkPrefix + name] = nil
      updateInternalNetworks()
      return .accepted
    case .node(let labels, let availability):
      if let refusal = conflict("node \(labels.node)", version(ofNode: labels.node)) { return refusal }
      let outcome = nodes.change(labels)
      guard let availability, !outcome.isRefused else { return outcome }
      return nodes.setAvailability(labels.node, availability) == .unchanged ? outcome : .accepted
    }
  }

  /// An edit of a service from `FeatureLevel.recordsObjects` on.
  private mutating func write(
    _ service: Service, as name: ServiceName, login: RegistryLogin?, restarts: Bool, _ edit: Edit, time: Int64
  ) -> Outcome {
    let known = services[name]
    if edit.isRollback, let target = known?.revisions.last(where: { $0.template == service.template }),
      let reason = passwordObstacle(toReturning: name, to: target.number)
    {
      return .refused(reason: "\(name) cannot roll back: \(reason)")
    }
    // Returning to the revision itself keeps the tasks that still run it. If that is refused, it is deployed anew.
    if edit.isRollback, let known, known.rollbackTarget.flatMap(known.template(of:)) == service.template {
      _ = rollBack(name)
    }
    let outcome = deployAlone(service, as: name, login: login, keepsPin: false, in: edit.deployment)
    guard !outcome.isRefused, let known else { return outcome }
    if restarts, service.job?.runsOnDeploy == false {
      return isJob(name) ? change(job: name, .run, proposedAt: time) : outcome
    }
    services.update(name) {
      // A new revision also runs a job again, after the run that is active.
      if restarts, $0.revision == known.revision {
        $0.begin($0.specification.template, at: appliedIndex, level: featureLevel)
      }
      // A version that is deployed anew may never have had its `tercet.before-update`, so it is an update then.
      if edit.isRollback, $0.revision == appliedIndex, $0.gate == .open {
        $0.rollout?.phase = .rollingBack(.requested)
      }
    }
    return services[name] == known ? outcome : .accepted
  }

  /// The stack's other services that publish one of this one's ports, or have the name of one of its commands' jobs.
  /// Docker's client writes a stack service by service, so checking all of them each time would take quadratic time.
  private func rivals(of service: Service, as name: ServiceName) -> [Service] {
    let ports = Set(
      (service.template.ports + (services[name]?.specification.template.ports ?? [])).map(\.published))
    let jobs = service.updateCommands?.stages.map { $0.job(of: service.name) } ?? []
    let takesAll = featureLevel < .checksEditsAlone
    guard takesAll || !ports.isEmpty || !jobs.isEmpty else { return [] }
    return services.declared(inStack: name.stack).filter { other in
      guard other.name != name.service else { return false }
      return takesAll || jobs.contains(other.name)
        || other.template.ports.contains { ports.contains($0.published) }
    }
  }

  /// The steps of a stack's deployment, for one service. Its `rivals` take part in the checks only: deploying them too
  /// would retry their paused rollouts.
  ///
  /// - Parameter keepsPin: whether a template that is unchanged but for a missing pin keeps the deployed one.
  private mutating func deployAlone(
    _ service: Service, as name: ServiceName, login: RegistryLogin?, keepsPin: Bool = true,
    in deployment: UInt64? = nil
  ) -> Outcome {
    let others = rivals(of: service, as: name)
    var draft = services.keepingReplicas(in: Stack(name: name.stack, services: others + [service]))
    draft.images = login.map { StackImages(logins: [$0]) }
    do throws(SecretRefusal) { draft = try secrets.resolved(draft, certificates: certificates) } catch {
      return .refused(reason: error.reason)
    }
    if network?.isActive != true { draft = draft.withUDPOnHosts }
    guard let stack = ports.assigningPorts(in: draft) else {
      return .refused(reason: "too few ports from 30000 to 32767 are free; name the published ports")
    }
    if let reason = refusal(of: stack, isWhole: false) ?? imageRefusal(of: stack) {
      return .refused(reason: reason)
    }
    let known = (services[name], registryLogins, jobs)
    let pinned = takeImages(of: stack)
    let former = services
    for own in (keepsPin ? pinned : stack).services where own.name == name.service {
      workloads.deploy(own, as: name)
    }
    // A scale or a new label ends no wait.
    let isDeployed =
      deployment != nil || former[name]?.specification.template != services[name]?.specification.template
    workloads.holdDependents(
      among: isDeployed ? [name.service] : [], of: name.stack, after: former, in: deployment)
    // Below `FeatureLevel.acceptsRollbacks`, only an edit ends the report of an earlier rollback.
    if case .rolledBack? = services[name]?.rollout?.phase { services.update(name) { $0.rollout = nil } }
    if let certificate = certificates.declared.first(where: { $0.specification.usesHTTPChallenge }),
      services.serviceBlockingChallenges == name
    {
      return .refused(
        reason: "certificate \(certificate.name) needs HTTP on port 80; publish it as an ordinary port")
    }
    updateMembership(ofStack: name.stack)
    allocateAddresses()
    if let network, network.isActive, !network.serviceAddresses.has(name) {
      return .refused(reason: "the cluster network has no address for another service; remove unused ones")
    }
    return (services[name], registryLogins, jobs) == known ? .unchanged : .accepted
  }

  /// New content is rolled out to the services that use the secret.
  private mutating func put(
    _ secret: SecretDefinition, stack: String?, labels: [Setting], time: Int64
  ) -> Outcome {
    let id = secret.id
    if let reason = Self.refusal(ofLabels: labels) { return .refused(reason: reason) }
    if let stack, !isValidName(stack) { return .refused(reason: "\(stack) is not a valid name for a stack") }
    let known = objectLabels[id.description]
    // Forgets the labels of secrets that other intents have removed.
    let present = Set(secrets.values.filter { $0.current != nil }.map { $0.id.description })
    objectLabels.removeAll { key, _ in !key.hasPrefix(Self.networkPrefix) && !present.contains(key) }
    objectLabels[id.description] = labels.isEmpty ? nil : ObjectLabels(labels: labels)
    guard secrets[id]?.current != secret.version else {
      return objectLabels[id.description] == known ? .unchanged : .accepted
    }
    if let stored = secrets[id], stored.current != nil, stored.stack != stack {
      let owner = stored.stack.map { "stack \($0)" } ?? "outside any stack"
      return .refused(
        reason:
          "\(id) exists with other content, from \(owner); declare it `external`, or give it another name")
    }
    // Only the operator API checks that a new passphrase opens the backups.
    if let database = databases.using(id).first {
      return .refused(reason: "\(id) is used by database \(database); change it with `tercet`")
    }
    if let volume = volumes.using(id).first {
      return .refused(reason: "\(id) is used by volume \(volume); change it with `tercet`")
    }
    secrets.update(id) { $0.stack = nil }
    let outcome = change(SecretChange.create(secret, replaces: true), time: time)
    secrets.update(id) { $0.stack = stack }
    if let stack { updateMembership(ofStack: stack) }
    return outcome
  }

  private mutating func create(network name: String, _ new: ObjectLabels) -> Outcome {
    if let reason = Self.refusal(ofNetworkName: name) { return .refused(reason: reason) }
    if let known = objectLabels[Self.networkPrefix + name] {
      return known == new ? .unchanged : .refused(reason: "network with name \(name) already exists")
    }
    if let reason = Self.refusal(ofLabels: new.labels) { return .refused(reason: reason) }
    guard createdNetworks.count < Self.maximumCreatedNetworks else {
      return .refused(reason: "there are \(Self.maximumCreatedNetworks) networks; remove unused ones")
    }
    objectLabels[Self.networkPrefix + name] = new
    updateInternalNetworks()
    return .accepted
  }

  private static func refusal(ofLabels labels: [Setting]) -> String? {
    var bytes = 0
    for label in labels { bytes += label.name.utf8.count + label.value.utf8.count }
    guard bytes > maximumObjectLabelBytes else { return nil }
    return "the labels have \(bytes) bytes; at most \(maximumObjectLabelBytes) are allowed"
  }

  /// A stack exists from its first part to its last.
  mutating func updateMembership(ofStack stack: String) {
    let hasParts =
      services.keys.contains { $0.stack == stack } || databases.values.contains { $0.stack == stack }
      || secrets.values.contains { $0.stack == stack } || purgers.has(stack) || ingresses.has(stack)
      || certificates.specifications(ofStack: stack) != nil || volumes.specifications(ofStack: stack) != nil
    if hasParts { stacks.insertSorted(stack) } else { _ = remove(stack: stack) }
  }
}
