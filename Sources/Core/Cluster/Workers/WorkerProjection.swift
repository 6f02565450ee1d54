import Timing

/// The part of the state that is sent to workers. Every worker learns where services run and how they are
/// reached. Secrets, environments, commands and registry logins go only to the workers that need them for a
/// task.
///
/// Both parts are built from allowlists, so a new field of the state stays on the managers.
public struct WorkerProjection: Sendable {
  private let full: State
  private let shared: State
  /// The map is looked up only, never iterated.
  private let tasksByNode: [String: [DesiredTask]]
  /// The services whose update waits until the nodes have the new image.
  private let awaitingImages: [ServiceName]
  private let routedHosts: [RoutedHost]

  public init(_ state: State) {
    var shared = State(cluster: state.cluster)
    shared.featureLevel = state.featureLevel
    shared.recoveries = state.recoveries
    shared.managers = state.managers
    shared.access = state.access.withoutSecrets
    shared.nodes = state.nodes
    shared.stacks = state.stacks
    shared.tasks = state.tasks
    shared.jobs = state.jobs
    shared.oneOffs = state.oneOffs
    shared.localVolumes = state.localVolumes
    shared.localVolumes.updateAll { $0.formerBackups = nil }
    shared.sharedVolumes = state.sharedVolumes
    shared.sharedVolumes.updateAll {
      $0.secret = ""
      $0.fill?.lastFailure = nil
    }
    shared.jobs.updateAll { $0.removeMessages() }
    shared.caches = state.caches
    shared.purgers = state.purgers
    shared.network = state.network
    shared.ingresses = state.ingresses
    shared.settings = state.settings.sharedWithWorkers
    shared.reservedImages = state.allReservedImages
    for (name, service) in state.services {
      shared.services[name] = service.routingPart(withImage: !state.registryLogins.has(name.stack))
    }
    for (name, database) in state.databases { shared.databases[name] = database.routingPart }
    for (name, certificate) in state.certificates { shared.certificates[name] = certificate.challengePart }
    self.shared = shared
    full = state
    routedHosts = state.certificates.routedHosts(of: state.services)
    // The node masks a failed update command's output with its secrets.
    let tasks = state.tasks.values.filter {
      !$0.isDone || $0.hasFailed && state.services.updatedService(of: $0.service) != nil
    }
    tasksByNode = Dictionary(grouping: tasks + state.oneOffs.values, by: \.node)
    awaitingImages = state.services.keys.filter { state.awaitedImage(of: $0) != nil }
  }

  /// The node's part of the state, without purges and without the applied index, which `StateDelta` adds.
  public func state(for node: String) -> State {
    var result = shared
    addPrivateImages(for: node, to: &result)
    // A worker without a key has no use for the others'.
    if full.nodes[node]?.description.guardKey.isEmpty != false {
      for (name, other) in shared.nodes where !other.description.guardKey.isEmpty {
        result.nodes.update(name) { $0.description.guardKey = [] }
      }
    }
    var servesSwarmAPI = false
    for task in tasksByNode[node] ?? [] {
      guard let service = full.services[task.service], let template = service.template(of: task.revision)
      else { continue }
      result.services.update(task.service) { $0.reveal(task.revision, of: service) }
      if let owner = full.services.updatedService(of: task.service),
        let updated = full.services[owner]?.specification
      {
        result.services.update(owner) { $0.specification.labels = updated.labelsForWorkers }
      }
      for file in full.secrets.files(of: template) { result.add(file) }
      addLogin(for: template.image, of: task.service.stack, to: &result)
      servesSwarmAPI = servesSwarmAPI || template.mounts.contains(where: \.isEngineSocket)
    }
    for name in awaitingImages {
      guard let service = full.services[name],
        full.nodes[node]?.satisfies(service.specification.placement.constraints) == true
      else { continue }
      result.services.update(name) {
        $0.revealImages(of: service)
        $0.specification.template.image = service.specification.template.image
        $0.specification.template.imagePin = service.specification.template.imagePin
      }
      addLogin(for: service.specification.template.image, of: name.stack, to: &result)
    }
    if full.nodes[node]?.description.runsBalancer == true { addRouteKeys(to: &result) }
    if full.storage.hasVolumeData { addVolumes(on: node, to: &result) }
    // Traefik routes by the labels of all services.
    for (name, service) in full.services where servesSwarmAPI {
      result.services.update(name) { $0.specification.labels = service.specification.labelsForWorkers }
    }
    return result
  }

  private func addPrivateImages(for node: String, to result: inout State) {
    for (name, service) in full.services where full.registryLogins.has(name.stack) {
      guard full.nodes[node]?.satisfies(service.specification.placement.constraints) == true else { continue }
      result.services.update(name) { $0.revealImages(of: service) }
    }
  }

  /// Every load balancer ends TLS for all routes. It gets the pairs, passwords and pages in use, and no account.
  private func addRouteKeys(to result: inout State) {
    let pairs = routedHosts.flatMap { full.certificates.files(of: $0.source) }
    for id in pairs + full.services.values.flatMap(\.routeOptionSecrets) {
      guard let content = full.secrets.content(of: id) else { continue }
      result.add(SecretFileContent(mount: SecretMount(id, target: ""), content: content))
    }
    for source in routedHosts.map(\.source) {
      guard case .certificate(let name) = source, let certificate = full.certificates[name] else { continue }
      result.certificates.update(name) {
        $0.leaf = certificate.leaf
        $0.pair = certificate.pair
        $0.specification.domains = certificate.specification.domains
        $0.specification.isForRoute = certificate.specification.isForRoute
      }
    }
  }

  /// Adds all that `State.volumePlan` reads. The repository's keys go only to the node that has or restores the data.
  private func addVolumes(on node: String, to result: inout State) {
    var storage: [Mount] = []
    var started: [ServiceName] = []
    for var volume in full.volumes.values where volume.specification.backup != nil {
      let run = volume.backups.run
      guard run?.node == node || full.storage.holder(of: volume) == node else { continue }
      if run?.node == node {
        storage.append(full.storage.mount(of: volume))
        if run?.request.kind == .drill, let service = full.storage.commandService(of: volume) {
          started.append(service)
        }
      }
      volume.specification = full.secrets.withSecretValues(volume.specification)
      result.volumes[volume.name] = volume
    }
    for (name, move) in full.volumeMoves where [move.from, move.to].contains(node) {
      result.volumeMoves[name] = move
      guard move.isTransferring else { continue }
      storage += move.storage
      if move.to == node { started += move.services }
    }
    for (id, copy) in full.staleCopies where copy.node == node {
      result.staleCopies[id] = copy
      storage += copy.storage
    }
    for source in full.sharedSources(on: node) {
      guard let volume = full.sharedVolumes[source] else { continue }
      result.sharedVolumes.update(source) { $0.secret = volume.secret }
      if let attempt = volume.fill?.attempt, attempt.node == node {
        storage.append(Mount(storageNamed: source))
      }
    }
    for name in started {
      guard let service = full.services[name] else { continue }
      result.services.update(name) { $0.reveal(service.revision, of: service) }
      for file in full.secrets.files(of: service.specification.template) { result.add(file) }
      addLogin(for: service.specification.template.image, of: name.stack, to: &result)
    }
    for name in full.services.users(of: storage.map(\.source)) {
      guard let service = full.services[name] else { continue }
      result.services.update(name) {
        $0.specification.template.mounts = service.specification.template.mounts
        for place in $0.revisions.indices {
          $0.revisions[place].template.mounts = service.revisions[place].template.mounts
        }
      }
    }
  }

  private func addLogin(for image: String, of stack: String, to result: inout State) {
    let known = result.logins(ofStack: stack)
    guard let login = full.login(forImage: image, ofStack: stack), !known.contains(login) else { return }
    result.registryLogins[stack] = StackLogins(logins: (known + [login]).sorted { $0.registry < $1.registry })
  }
}

extension State {
  /// The state of a worker that was removed: it has the node, and nothing for it to run.
  public init(cluster: String, emptying node: NodeDescription) {
    self.init(cluster: cluster)
    featureLevel = .minimum
    nodes[node.name] = Node(description: node, availability: .drained)
  }

  fileprivate mutating func add(_ file: SecretFileContent) {
    var secret = secrets[file.mount.id] ?? StoredSecret(file.mount.id)
    // A certificate's mounts name no version.
    let version = file.mount.version ?? "current"
    if file.mount.version == nil { secret.current = version }
    guard secret.content(of: version) == nil else { return }
    secret.versions.append(.init(version: version, content: file.content))
    secrets[file.mount.id] = secret
  }
}

extension ServiceState {
  /// - Parameter withImage: false for a private image, which the node would try to fetch in advance.
  fileprivate func routingPart(withImage: Bool) -> ServiceState {
    var result = self
    result.specification.template = specification.template.routingPart(withImage: withImage)
    result.specification.updateCommands = nil
    result.specification.dependencies = nil
    result.wait = nil
    result.specification.labels = specification.labelsForWorkers.filter {
      let name = $0.name.lowercased()
      return name.hasPrefix("tercet.") || name.hasSuffix(".loadbalancer.server.port")
        || name.hasSuffix(".loadbalancer.server.scheme")
    }
    // A reason may quote a task's settings.
    switch rollout?.phase {
    case .paused: result.rollout?.phase = .paused(reason: "")
    case .rollingBack: result.rollout?.phase = .rollingBack(.failure(""))
    case .rolledBack: result.rollout?.phase = .rolledBack(reason: "")
    case .updating, .completed, nil: break
    }
    for place in revisions.indices {
      result.revisions[place].template = revisions[place].template.routingPart(withImage: withImage)
    }
    return result
  }

  fileprivate mutating func reveal(_ number: UInt64, of service: ServiceState) {
    specification.labels = service.specification.labelsForWorkers
    if number == revision { specification.template = service.specification.template }
    for place in revisions.indices {
      if revisions[place].number == number { revisions[place] = service.revisions[place] }
    }
    revealImages(of: service)
  }

  /// The node keeps the images of all revisions, for a rollback.
  fileprivate mutating func revealImages(of service: ServiceState) {
    for place in revisions.indices {
      revisions[place].template.image = service.revisions[place].template.image
      revisions[place].template.imagePin = service.revisions[place].template.imagePin
    }
  }
}

extension JobState {
  /// The messages may quote a task's settings.
  fileprivate mutating func removeMessages() {
    for run in runs.indices {
      runs[run].reason = .unstated
      for task in runs[run].tasks.indices { runs[run].tasks[task].message = "" }
    }
  }
}

extension Service {
  /// Managers probe the uptime URLs, which may hold tokens. An update command travels in its job's template.
  fileprivate var labelsForWorkers: [Setting] {
    let commands = UpdateCommands.Stage.allCases.map(\.label)
    return labels.filter {
      $0.name == ServiceLabel.uptimeRoutes.rawValue
        || !$0.name.hasPrefix("tercet.uptime.") && !commands.contains($0.name)
    }
  }
}

extension TaskTemplate {
  /// Whether the template has no more than a worker gets without a task of it.
  var mayBeWithheld: Bool {
    var part = routingPart(withImage: true)
    part.mounts = mounts
    return self == part
  }

  fileprivate func routingPart(withImage: Bool) -> TaskTemplate {
    var result = TaskTemplate(image: withImage ? image : "private")
    result.imagePin = withImage ? imagePin : nil
    result.hostname = hostname
    result.networks = networks
    result.ports = ports
    result.stopGracePeriod = stopGracePeriod
    // Having one makes the service a server: see `Service.isOver`.
    result.healthcheck = healthcheck.map { _ in Healthcheck(test: ["NONE"]) }
    return result
  }
}

extension Mount {
  var isEngineSocket: Bool { kind == .bind && source.hasSuffix("docker.sock") }
}

extension Database {
  fileprivate var routingPart: Database {
    var shared = DatabaseSpecification(
      name: specification.name, zones: specification.zones, port: specification.port,
      owner: specification.owner)
    shared.service = specification.service
    shared.clientScope = specification.clientScope
    shared.inheritedNetworks = specification.inheritedNetworks
    if specification.clientScope != nil { shared.clientNetworks = specification.clientNetworks }
    var result = Database(specification: shared, stack: stack, epoch: epoch, mode: mode)
    // The two are told apart by the history, which a worker does not get.
    if case .abandoning(let primary, let from) = mode {
      result.mode = .promoting(primary: primary, from: from)
    }
    result.backups.stoppedAt = backups.stoppedAt
    return result
  }
}
