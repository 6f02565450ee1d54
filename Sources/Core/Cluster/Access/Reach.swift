/// The effects of one stack in one state. Those of its services come from `State.runnableVersions`.
struct Reach {
  struct Item {
    /// The item's subject, such as `service web`, for messages.
    let subject: String
    let key: Key

    var effect: StackEffect { key.effect }
  }

  struct Key: Hashable {
    let effect: StackEffect
    /// A host privilege or a lent secret belongs to the container that it was given to: with another image or
    /// command it is a new one.
    var container: TaskTemplate?
  }

  /// The effects of the stack as it is deployed.
  private(set) var desired: [Item] = []
  /// The effects of the revisions to which a running update rolls back automatically if it fails.
  private(set) var fallback: [Item] = []
  /// The effects of earlier revisions from which tasks may still be created. Their placeholders get the
  /// current labels.
  private(set) var outgoing: [Item] = []

  private let stack: String
  private let record: StackRecord
  private let lendsSecrets: Bool
  private let showsPages: Bool

  /// The desired effects as they count for ownership, where a lent secret is a used one.
  var uses: [StackEffect] {
    desired.map { if case .lendsSecret(let id) = $0.effect { .usesSecret(id) } else { $0.effect } }
  }

  init(of stack: String, in state: State) {
    self.stack = stack
    record = state.record(ofStack: stack)
    lendsSecrets = state.featureLevel >= .lendsSecrets
    showsPages = state.featureLevel >= .authorizesFailures
    for version in state.runnableVersions(inStack: stack) {
      switch version.cause {
      case .declared: desired += items(of: version)
      case .automaticRollback: fallback += templateItems(of: version.service)
      case .outgoing: outgoing += templateItems(of: version.service)
      // The policy judges that command when it is given.
      case .requestedRollback: break
      }
    }
    for (name, database) in state.databases where database.stack == stack {
      var effects = database.specification.effects
      if let change = database.parameterChange {
        effects.append(.parameters(database: name, change.parameters))
      }
      desired += Self.items(effects, of: "database \(name)")
      for login in state.passwordGroups.flatMap(\.logins) where login.database == name {
        var restored = database.specification
        restored.restore(login.role)
        fallback += Self.items(restored.effects.filter { !effects.contains($0) }, of: "database \(name)")
      }
    }
    for host in state.certificates.routedHosts(of: state.services, inStack: stack) {
      desired += Self.items([.route(host: host.host, host.settings)], of: "route \(host.host)")
    }
    for certificate in state.certificates.values.filter({ $0.stack == stack && !$0.isStandIn }).map(
      \.specification)
    {
      let effects = certificate.effects { state.secrets[$0]?.current }
      desired += Self.items(effects, of: "certificate \(certificate.name)")
    }
    for volume in state.volumes.specifications(ofStack: stack) ?? [] {
      desired += Self.items(state.secrets.withSecretValues(volume).effects, of: "volume \(volume.name)")
    }
    for volume in state.sharedVolumes.values where volume.stack == stack {
      desired += Self.items(volume.specification.effects, of: "volume \(volume.specification.name)")
    }
    desired += Self.items(state.purgers[stack]?.effects ?? [], of: "the purger")
    desired += Self.items(state.ingresses[stack]?.specification.effects ?? [], of: "x-ingress")
  }

  /// The effects that the stack has through one version.
  func items(of version: RunnableVersion) -> [Item] {
    let service = version.service
    var effects = service.effects
    // Every visitor can read the page, once the service is down.
    if showsPages, let page = service.routeOptions?.pageConfig { effects.append(.readsSecret(page)) }
    return templateItems(of: service) + Self.items(effects, of: "service \(service.name)")
  }

  private func templateItems(of service: Service) -> [Item] {
    let template = service.template
    let name = ServiceName(stack: stack, service: service.name)
    var effects = template.effects(inStack: stack) {
      VolumeName(filling: $0, image: template.image, of: name, labels: service.labels)
    }
    // Docker reuses a volume with the options that it was created with, whatever a later mount says.
    for case .volume(let volume, false) in effects
    where record.volumes.contains(where: { $0.hasDriver && $0.overlaps(volume, ofStack: stack) }) {
      effects.append(
        .hostPrivilege("the volume \(volume), which was created with a driver or `driver_opts`,"))
    }
    var container: TaskTemplate?
    let lends = lendsSecrets && service.job?.runsAfterIngressMove == true
    return effects.map { effect in
      if lends, case .readsSecret(let id) = effect, id.kind == .secret {
        var job = template.filledForSample(of: name, labels: service.labels)
        // Each deploy resolves the tag anew. Unlike an image ID, a digest stays within the named repository.
        if job.imagePin?.digest != nil { job.imagePin = nil }
        return Item(subject: "service \(service.name)", key: Key(effect: .lendsSecret(id), container: job))
      }
      guard case .hostPrivilege = effect else {
        return Item(subject: "service \(service.name)", key: Key(effect: effect))
      }
      container = container ?? template.filledForSample(of: name, labels: service.labels)
      return Item(subject: "service \(service.name)", key: Key(effect: effect, container: container))
    }
  }

  private static func items(_ effects: [StackEffect], of subject: String) -> [Item] {
    effects.map { Item(subject: subject, key: Key(effect: $0)) }
  }
}

extension TaskTemplate {
  /// The template, filled in for an imaginary task of the service.
  fileprivate func filledForSample(of service: ServiceName, labels: [Setting]) -> TaskTemplate {
    filled(
      for: DesiredTask(id: TaskID(1), service: service, slot: 1, node: "node", revision: 1, attempt: 0),
      on: NodeDescription(name: "node", zone: "zone", address: "0.0.0.0"), serviceLabels: labels)
  }
}

extension VolumeName {
  /// The name that a mount's source stands for. If it differs by task or node, only its beginning is known: an action
  /// may expand to anything.
  init(filling source: String, image: String, of service: ServiceName, labels: [Setting]) {
    guard source.utf8.contains(UInt8(ascii: "{")) else {
      self.init(source)
      return
    }
    var template = TaskTemplate(image: image)
    template.hostname = source
    let sample = template.filledForSample(of: service, labels: labels).hostname ?? source
    guard [".Task.", ".Node."].contains(where: { Array(source.utf8).contains(Array($0.utf8)) }) else {
      self.init(sample)
      return
    }
    var prefix = [UInt8]()
    var rest = Array(source.utf8)[...]
    while let byte = rest.first, byte > UInt8(ascii: " ") {
      if let name = ["{{.Service.Name}}", "{{ .Service.Name }}"].first(where: { rest.starts(with: $0.utf8) })
      {
        prefix += "\(service.stack)_\(service.service)".utf8
        rest.removeFirst(name.utf8.count)
      } else if byte == UInt8(ascii: "{") {
        break
      } else {
        prefix.append(rest.removeFirst())
      }
    }
    self.init(prefix: String(decoding: prefix, as: UTF8.self), source: source, sample: sample)
  }
}
