/// Authorises an operator's intent by the state that it would produce. The operator API checks before it
/// submits or plans an intent, and `State.apply` checks again.
public struct Policy {
  public enum Verdict: Hashable, Sendable {
    case allowed
    case forbidden(reason: String)
    /// The state refuses the intent for any author, so there is no result to authorise.
    case invalid(reason: RefusalReason)
  }

  private let name: String
  let grant: Grant
  let before: State

  public init(forOperator name: String, _ grant: Grant, in state: State) {
    self.name = name
    self.grant = grant
    before = state
  }

  public func verdict(on intent: Intent) -> Verdict {
    switch (grant.role, intent.rule.scope) {
    case (.admin, _): refusal(ofOwnDemotion: intent).map { .forbidden(reason: $0) } ?? .allowed
    case (.viewer, _): forbid("this needs a deployer or an admin")
    case (.deployer, .cluster):
      if case .edit(let edit) = intent, before.featureLevel >= .authorizesEdits {
        verdict(onEdit: edit)
      } else {
        forbid("this needs an admin")
      }
    case (.deployer, .secret(let id)):
      Ownership(grant, in: before).owns(id) ? .allowed : forbid("\(id) belongs to none of its stacks")
    case (.deployer, .copy(let source, let target)):
      !hasStack(ofDatabase: source)
        ? forbid("it may not read database \(source.prefix(63))")
        : hasStack(ofDatabase: target) ? .allowed : forbid("it may not change database \(target.prefix(63))")
    case (.deployer, .stack(let stack)): verdict(on: intent, changing: stack)
    }
  }

  /// A stack's deployer can read and write its databases anyway, from a container.
  private func hasStack(ofDatabase name: String) -> Bool {
    before.databases[name].map { grant.stacks.contains($0.stack) } ?? false
  }

  private func forbid(_ reason: String) -> Verdict {
    .forbidden(reason: "\(name) is \(grant.summary): \(reason.prefix(500))")
  }

  /// The author of a change is an admin when it is applied, and stays one. So one admin always remains.
  private func refusal(ofOwnDemotion intent: Intent) -> String? {
    guard case .access(let change) = intent else { return nil }
    var new = Grant.admin
    switch change {
    case .revoke(name): return "another admin has to revoke \(name)"
    case .revokeKey(name, let key) where before.access.acceptedKeys(of: name) == [key]:
      return "another admin has to revoke the last key of \(name)"
    case .grant(name, let grant, _): new = grant
    case .addToken(let token): if case .operator(name, let grant) = token.purpose { new = grant }
    default: break
    }
    return new == .admin ? nil : "another admin has to change the role of \(name)"
  }

  // MARK: Deployers

  /// An edit's scope is that of its object, which may depend on the state.
  private func verdict(onEdit edit: Edit) -> Verdict {
    let stack: String?
    switch edit.change {
    case .service(_, let owner, _, _): stack = owner
    case .rollBack(let service), .removeService(let service): stack = service.stack
    case .secret(_, let owner, _): stack = owner
    case .removeSecret(let id): stack = before.secrets[id]?.stack
    case .network(let network, _), .removeNetwork(let network):
      let ownership = Ownership(grant, in: before)
      return grant.isPrivileged || grant.stacks.contains { ownership.owns(network: network, as: $0) }
        ? .allowed : forbid("network \(network) belongs to none of its stacks")
    case .node: stack = nil
    }
    return stack.map { verdict(on: .edit(edit), changing: $0) } ?? forbid("this needs an admin")
  }

  private func verdict(on intent: Intent, changing stack: String) -> Verdict {
    guard grant.stacks.contains(stack) else { return forbid("it may not change stack \(stack.prefix(63))") }
    let ownership = Ownership(grant, in: before)
    if case .ingress = intent, !grant.isPrivileged {
      return forbid("moving an ingress needs a privileged deployer")
    }
    if let reason = volumeRefusal(of: intent, in: stack, ownership) { return forbid(reason) }
    var isDeploy = false
    if let request = intent.deployedParts {
      isDeploy = true
      if let reason = templateRefusal(of: request) { return forbid(reason) }
      let held = Set(Reach(of: stack, in: before).desired.map(\.effect))
      for effect in withoutKeptLoans(request, held: held).secretEffects where !held.contains(effect) {
        if let reason = refusal(of: effect, in: stack, ownership, after: before) { return forbid(reason) }
      }
    }
    var after = before
    let trial = Proposal(request: nil, origin: "", wallClockMilliseconds: 0, intent: intent)
    after.appliedIndex += 1
    if case .refused(let reason) = after.perform(trial) {
      return .invalid(reason: reason)
    }
    // A rollback may take a password back, and other services with it.
    _ = after.settleGroups(after: trial, .accepted)
    if let reason = refusal(ofNewServicesIn: after, ownership) { return forbid(reason) }
    for (name, service) in before.services
    where !grant.stacks.contains(name.stack)
      && after.services[name]?.specification.routes != service.specification.routes
    {
      return forbid("it may not take a host from stack \(name.stack)")
    }
    for changed in [stack] + otherStacks(changedIn: after, besides: stack) {
      let reason = refusal(
        ofChanging: changed, to: after, isDeployed: isDeploy && changed == stack, ownership)
      if let reason { return forbid(changed == stack ? reason : "in stack \(changed), \(reason)") }
    }
    if !grant.isPrivileged, let action = ProtectionChange(from: before, to: after).privilegedAction {
      return forbid("\(action) needs a privileged deployer")
    }
    if let reason = portRefusal(ofChanging: stack, to: after, isDeployed: isDeploy) { return forbid(reason) }
    return .allowed
  }

  /// A version that a failure puts in force publishes its ports, as a declared one does.
  private func portRefusal(ofChanging stack: String, to after: State, isDeployed: Bool) -> String? {
    guard before.featureLevel >= .authorizesFailures, !grant.isPrivileged else { return nil }
    let old = before.runnableVersions(inStack: stack)
    // As for other effects, only a deploy answers for a rollback that was pending before it.
    let accepted = old.filter { $0.cause == .declared || $0.cause == .automaticRollback && !isDeployed }
    var added = after.databases.filter { $0.1.stack == stack }.compactMap { name, database -> Port? in
      let port = database.specification.port
      return port == before.databases[name]?.specification.port ? nil : Port(target: port, published: port)
    }
    for version in after.runnableVersions(inStack: stack)
    where version.cause == .declared || version.cause == .automaticRollback {
      let known = accepted.filter { $0.name == version.name }.flatMap(\.service.template.ports)
      let ports = version.service.template.ports.filter { !known.contains($0) }
      if version.cause == .automaticRollback, let port = ports.first, before.protectedStacks.contains(stack) {
        return "an automatic rollback would restore an earlier version of service \(version.name.service): "
          + "\(ProtectionChange.action(publishing: port)) needs a privileged deployer; \(Self.rollbackRemedy)"
      }
      added += ports
    }
    return refusal(ofTaking: added)
  }

  /// A rollback is refused while another service has one of its ports.
  private func refusal(ofTaking ports: [Port]) -> String? {
    guard !ports.isEmpty else { return nil }
    for stack in before.stacks where !grant.stacks.contains(stack) {
      for version in before.runnableVersions(inStack: stack) {
        let needed = version.service.template.ports
        guard let port = ports.first(where: { needed.contains(where: $0.isSameListener) }) else { continue }
        return "\(version.name) needs port \(port.published) for a rollback; publish another port"
      }
    }
    return nil
  }

  private static let rollbackRemedy =
    "wait until the update has ended, or deploy with `failure_action: pause`"

  /// The request without the mounts by which its jobs keep their lent secrets. The trial of a changed job, or of a
  /// guessed version, could tell something of the content.
  private func withoutKeptLoans(_ request: Stack, held: Set<StackEffect>) -> Stack {
    var result = request
    for (place, service) in request.services.enumerated() where service.job?.runsAfterIngressMove == true {
      let resolved = request.resolvingSecretVersions { before.secrets[$0]?.current }.services[place].template
      let deployed = before.services[ServiceName(stack: request.name, service: service.name)]?.specification
      guard grant.isPrivileged || deployed?.template.isSameBesidesPin(as: resolved) == true else { continue }
      result.services[place].template.secrets?.removeAll {
        $0.version == nil && held.contains(.lendsSecret($0.id))
      }
    }
    return result
  }

  /// A run stops and replaces the data of all that mount the volume, and a bound volume is a directory of the host.
  private func volumeRefusal(of intent: Intent, in stack: String, _ ownership: Ownership) -> String? {
    guard !grant.isPrivileged else { return nil }
    switch intent {
    case .volume(.backup(let name, _)):
      guard let volume = before.volumes[name],
        !ownership.owns(VolumeName(volume.specification.source), as: stack)
      else { return nil }
      return
        "volume \(name) is shared with another stack or bound to the host, which needs a privileged deployer"
    case .deploy(let request):
      let kept = (request.volumes ?? []).filter { $0.backup != nil }.map(\.name)
      // A privileged deployer has already replaced the `x-backup` of these volumes with `x-shared`.
      let replaced = (request.sharedVolumes ?? []).map(\.source).filter(before.storage.isBeingShared)
      let dropped = before.volumes.specifications(ofStack: stack)?.first {
        $0.backup != nil && !kept.contains($0.name) && !replaced.contains($0.source)
      }
      return dropped.map { "volume \($0.name): removing its backup needs a privileged deployer" }
    default: return nil
    }
  }

  /// A template reads the secrets and the environment of each service that mounts it, already in the trial.
  private func templateRefusal(of request: Stack) -> String? {
    let changed = (request.secrets ?? []).filter {
      $0.isTemplate && before.secrets[$0.id]?.current != $0.version
    }
    let shared = changed.first { before.services.using($0.id).contains { !grant.stacks.contains($0.stack) } }
    return shared.map { "another stack mounts \($0.id), so an admin has to deploy it as a template" }
  }

  /// A service that took another stack's name first would keep that stack from being deployed.
  private func refusal(ofNewServicesIn after: State, _ ownership: Ownership) -> String? {
    guard before.featureLevel >= .checksSwarmNames, !grant.isPrivileged else { return nil }
    let known = Set(before.serviceNames)
    for name in after.serviceNames where !known.contains(name) {
      guard let owner = ownership.stack(claiming: name) else { continue }
      return "service \(name.service) would be called \(name.swarmName), which is a name of stack \(owner)"
    }
    return nil
  }

  /// New content of a secret reaches every stack that uses it.
  private func otherStacks(changedIn after: State, besides stack: String) -> [String] {
    let services = after.services.filter {
      $0.0.stack != stack && before.services[$0.0]?.revision != $0.1.revision
    }
    let databases = after.databases.filter { before.databases[$0.0]?.specification != $0.1.specification }
    let certificates = after.certificates.values.filter { certificate in
      certificate.specification.usedSecrets.contains {
        before.secrets[$0]?.current != after.secrets[$0]?.current
      }
    }
    let volumes = after.volumes.values.filter {
      before.secrets.withSecretValues($0.specification) != after.secrets.withSecretValues($0.specification)
    }
    let stacks = services.map(\.0.stack) + databases.map(\.1.stack) + volumes.map(\.stack)
    return Set(stacks + certificates.map(\.stack)).subtracting([stack]).sorted()
  }

  /// A stack may keep what an admin has deployed, and gain only what is its own. A deploy keeps no host privilege: it
  /// also decides the labels and the neighbours of an unchanged container.
  private func refusal(ofChanging stack: String, to after: State, isDeployed: Bool, _ ownership: Ownership)
    -> String?
  {
    let old = Reach(of: stack, in: before)
    let new = Reach(of: stack, in: after)
    let held = Set(old.desired.map(\.key))
    let kept = held.filter {
      switch $0.effect {
      case .hostPrivilege, .writesSwarmAPI: !isDeployed
      default: true
      }
    }
    func refusal(of items: [Reach.Item], besides known: Set<Reach.Key>) -> String? {
      for item in items where !known.contains(item.key) {
        if let reason = self.refusal(of: item.effect, in: stack, ownership, after: after) {
          return "\(item.subject): \(reason)"
        }
      }
      return nil
    }
    if let reason = refusal(of: new.desired, besides: kept) { return reason }
    // Scaling or running a job adds nothing to what an admin's update would restore anyway.
    let restorable = isDeployed ? kept : kept.union(old.fallback.map(\.key))
    if let reason = refusal(of: new.fallback, besides: restorable) {
      return "an automatic rollback would restore an earlier version of \(reason); \(Self.rollbackRemedy)"
    }
    return refusal(of: new.outgoing, besides: held.union(old.outgoing.map(\.key))).map {
      "this changes an earlier version, which still runs, of \($0)"
    }
  }

  /// Why the deployer may not give a stack an effect that it did not have; nil if it may.
  private func refusal(of effect: StackEffect, in stack: String, _ ownership: Ownership, after: State)
    -> String?
  {
    func firstUse(of object: String, isOwn: Bool) -> String? {
      isOwn ? nil : "\(object) is not the stack's own; an admin has to deploy its first use"
    }
    func privilege(_ action: String, unless isHarmless: Bool = false) -> String? {
      grant.isPrivileged || isHarmless ? nil : "\(action) needs a privileged deployer"
    }
    func holds(_ effect: StackEffect) -> Bool {
      Reach(of: stack, in: before).desired.contains { $0.effect == effect }
    }
    let isPrivileged = grant.isPrivileged
    switch effect {
    case .definesSecret(let id):
      return ownership.owns(id, as: stack) ? nil : "\(id) is not the stack's own; an admin has to create it"
    case .lendsSecret(let id):
      if holds(.readsSecret(id)) || isPrivileged && holds(effect) { return nil }
      return refusal(of: .readsSecret(id), in: stack, ownership, after: after)
    case .readsSecret(let id) where !ownership.mayRead(id) && holds(.lendsSecret(id)):
      return "\(id) is only for the job that follows the ingress; changing that job or its configs needs a "
        + "privileged deployer, and any other use an admin"
    // The history stores the reason, so an earlier release's entry must get the same words.
    case .readsSecret(let id)
    where ownership.isWithheld(id) && before.featureLevel < .remembersWithheldSecrets:
      return "\(id) is only for a backup or a heartbeat; an admin has to deploy any other use"
    case .readsSecret(let id) where ownership.isWithheld(id) && ownership.owns(id, as: stack):
      return
        "\(id) is only for a backup, a certificate, a heartbeat or another stack; an admin has to deploy any other use"
    case .readsSecret(let id), .usesSecret(let id):
      return firstUse(of: id.description, isOwn: ownership.owns(id, as: stack))
    case .volume(let volume, let isWritable):
      let object = isWritable ? "\(volume), as a writable volume," : volume.description
      return firstUse(of: object, isOwn: isPrivileged || ownership.owns(volume, as: stack))
    case .sharesVolume(let volume):
      return firstUse(
        of: "\(volume), as a shared volume,", isOwn: isPrivileged || ownership.owns(volume, as: stack))
    case .network(let network):
      return firstUse(of: network, isOwn: isPrivileged || ownership.owns(network: network, as: stack))
    case .isolatesNetwork(let network):
      return firstUse(
        of: "\(network), as an internal network,",
        isOwn: isPrivileged || ownership.owns(network: network, as: stack))
    case .startsBackup(let name)
    where before.featureLevel >= .managesVolumeData && name.utf8.contains(UInt8(ascii: "/")):
      let isOwn = after.volumes[name].map {
        ownership.owns(VolumeName($0.specification.source), as: $0.stack)
      }
      return firstUse(of: "volume \(name)", isOwn: isPrivileged || isOwn == true)
    case .startsBackup(let database):
      let isOwn = after.databases[database].map { grant.stacks.contains($0.stack) } ?? false
      return firstUse(of: "database \(database)", isOwn: isPrivileged || isOwn)
    case .hostPrivilege(let privileged): return privilege(privileged)
    case .parameters(let database, let parameters):
      return privilege(
        "changing its parameters", unless: parameters.isEmpty && !before.databases.has(database))
    case .databaseSetup(let database, let extensions, let roles):
      return privilege(
        "changing its extensions or roles",
        unless: extensions.isEmpty && roles.isEmpty && !before.databases.has(database))
    case .backup(let database, let backup):
      return privilege(
        "changing its backup, or a secret of it,", unless: backup == nil && !before.databases.has(database))
    case .volumeBackup: return privilege("adding or changing its backup, or a secret of it,")
    case .certificate: return privilege("adding or changing it, or a secret of it,")
    case .route: return privilege("a new host, or another origin of its certificate,")
    case .importsCertificate: return "an admin has to import a certificate's keys"
    case .cache: return privilege("a new cache, whose health decides that of its zone,")
    case .purger: return privilege("a new purger")
    case .writesSwarmAPI:
      return "write access to the Swarm API is an admin's, so only an admin deploys this stack"
    case .ingress: return privilege("a new or changed ingress")
    case .localRequest:
      return privilege(
        "an uptime check of a loopback or link-local address",
        unless: before.featureLevel < .restrictsUptimeTargets)
    case .unknownLabel(let label):
      let known = ServiceLabel(rawValue: label.name)
      var levels: [ServiceLabel: FeatureLevel] = [
        .routeFrom: .handsOverRoutes, .uptimeRoutes: .watchesRoutes,
        .disposableVolumes: .keepsAnonymousVolumes, .allowPurge: .refusesPublicPurges,
        .flushAfterUpdate: .flushesAfterUpdates,
      ]
      for option in ServiceLabel.routeOptions { levels[option] = .appliesRouteOptions }
      let isKnown = known.map { before.featureLevel >= levels[$0, default: .routesHosts] } == true
      return privilege("the unknown label \(label.name)", unless: isKnown)
    }
  }
}

extension Intent {
  /// The stack that the intent deploys, or the one service or secret of it.
  fileprivate var deployedParts: Stack? {
    if case .deploy(let stack) = self { return stack }
    guard case .edit(let edit) = self else { return nil }
    switch edit.change {
    case .service(let service, let name, _, _): return Stack(name: name, services: [service])
    case .secret(let secret, let name?, _):
      var stack = Stack(name: name)
      stack.secrets = [secret]
      return stack
    default: return nil
    }
  }
}

extension Proposal {
  /// The operator's name, or nil if the proposal's author is not an operator.
  var operatorName: String? {
    let prefix = "operator/"
    return origin.utf8.starts(with: prefix.utf8) ? String(origin.dropFirst(prefix.count)) : nil
  }
}

extension State {
  /// Why the entry's author is no longer authorised; nil if authorised, or if the author is not an operator.
  /// The operator's rights, or the stack, may have changed since a manager accepted the request.
  func refusal(ofAuthorOf proposal: Proposal) -> RefusalReason? {
    guard featureLevel >= .authorizesEntries, let name = proposal.operatorName else { return nil }
    let record = access.operators[name]
    guard record?.isRevoked != true else { return .text("operator \(name) was revoked meanwhile") }
    switch Policy(forOperator: name, record?.grant ?? .admin, in: self).verdict(on: proposal.intent) {
    case .allowed: return nil
    case .forbidden(let reason): return .text(reason)
    case .invalid(let reason): return reason
    }
  }
}
