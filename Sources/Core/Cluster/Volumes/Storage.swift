/// The volumes: their declarations, where their data is, and their backups, restores and moves.
public struct Storage {
  var volumes: VolumeMap
  var localVolumes: LocalVolumeMap
  var volumeRecords: SortedMap<ServiceName, VolumeRecord>
  var volumeMoves: SortedMap<ServiceName, VolumeMove>
  var staleCopies: SortedMap<String, StaleCopy>
  let log: LogContext
  let nodes: NodeMap
  let services: ServiceMap
  let jobs: JobMap
  let tasks: TaskMap
  let oneOffs: TaskMap
  let sharedVolumes: SharedVolumeMap
  let heldStacks: [String]
  let vacatedNodes: SortedMap<ServiceName, Vacancies>
  let batches: [DataBatch]

  var volumeHomes: VolumeHomes {
    VolumeHomes(nodes: nodes, services: services, tasks: tasks, localVolumes: localVolumes)
  }
  var pins: any VolumePins { volumeHomes.inForce(at: log.level, or: volumeRecords) }

  /// The place of a service's data.
  enum WriterPlace {
    case pinned(node: String)
    case unpinned(hosts: [String])
  }

  func place(ofWriter name: ServiceName) -> WriterPlace {
    if let pinned = pins.pinnedNode(of: name) { return .pinned(node: pinned) }
    let hosts = tasks.of(name).filter { !$0.isDone }.map(\.node)
    return .unpinned(hosts: hosts.isEmpty ? [pins.previousNode(of: name, slot: 1)].compactMap(\.self) : hosts)
  }

  /// The nodes on which the volume's writers have their data, sorted. Jobs count only if nothing else writes.
  public func dataNodes(ofVolume source: String) -> [String] {
    dataNodes(ofVolume: source, writers: services.users(of: [source], writing: true), place: place(ofWriter:))
  }

  func dataNodes(ofVolume source: String, writers: [ServiceName], place: (ServiceName) -> WriterPlace)
    -> [String]
  {
    let steady = writers.filter { !jobs.has($0) }
    var found: Set<String> = []
    for name in steady.isEmpty ? writers : steady {
      switch place(name) {
      case .pinned(let pinned):
        let homes = pins.homeNodes(ofVolume: source, for: name)
        found.insert(homes.contains(pinned) ? pinned : homes.first ?? pinned)
      case .unpinned(let hosts): found.formUnion(hosts)
      }
    }
    return found.sorted()
  }

  func isMoving(volume source: String) -> Bool {
    volumeMoves.values.contains { $0.isTransferring && $0.storage.contains { $0.source == source } }
  }

  /// The node that backs the volume up; nil if no node has its data, or several have copies of their own.
  public func holder(of volume: VolumeState) -> String? {
    let found = dataNodes(ofVolume: volume.specification.source)
    guard found.count > 1 else { return found.first }
    // The label says that all nodes see the same files.
    let writers = services.users(of: [volume.specification.source], writing: true)
    guard services.areMovable(writers) else { return nil }
    return found.first { nodes[$0]?.health == .ready } ?? found.first
  }

  /// Why the volume gets no backup until an operator acts; nil if nothing but a lost node keeps it from one.
  public func backupObstacle(of volume: VolumeState) -> String? {
    let source = volume.specification.source
    guard !services.users(of: [source], writing: true).isEmpty else { return "no service writes to it" }
    if let node = holder(of: volume) {
      return nodes[node]?.health == .ready ? obstacle(toStoppingWritersOf: volume, on: node) : nil
    }
    let found = dataNodes(ofVolume: source)
    guard found.count > 1 else { return nil }
    return
      "the nodes \(found.joined(separator: ", ")) each have their own copy; keep its services on one node, "
      + "or label them `\(Service.movableLabel)` if the directory is shared"
  }

  /// The best node for the data of these services, besides the one that has it now; nil if none fits them all.
  public func newNode(for group: [ServiceName], besides old: String?) -> String? {
    let fitting = nodes.values.filter {
      $0.name != old && batches.evacuation(of: $0.name) == nil && misfit(of: $0.name, for: group) == nil
    }
    // During a recovery no service has a task yet.
    let waiting = services.keys.filter { tasks.of($0).isEmpty }.compactMap { pins.pinnedNode(of: $0) }
    func load(_ node: String) -> Int { tasks.values.count { $0.node == node } + waiting.count { $0 == node } }
    return fitting.map { (load($0.name), $0.name) }.min { $0 < $1 }?.1
  }

  /// The services that have to be on the volume's node.
  public func group(of volume: VolumeState) -> [ServiceName] {
    Set(services.users(of: [volume.specification.source], writing: true).flatMap { pins.pinGroup(of: $0) })
      .sorted()
  }

  /// Why the writers could not start again after a backup's stop; nil if they could, or the backup has none.
  public func obstacle(toStoppingWritersOf volume: VolumeState, on node: String) -> String? {
    guard volume.specification.procedure.stops else { return nil }
    return misfit(of: node, for: group(of: volume)).map {
      "its services could not start again after the stop: \($0)"
    }
  }

  /// Why a node cannot become the home of these services; nil if it can.
  ///
  /// - Parameter isReturn: they were stopped there, so a drain is no obstacle.
  func misfit(of name: String, for group: [ServiceName], isReturn: Bool = false) -> String? {
    guard let node = nodes[name] else { return "there is no node \(name)" }
    let returns = isReturn && group.contains { vacatedNodes.returnNodes(of: $0, pins).contains(name) }
    guard node.takesTasks || returns && node.isUp else {
      return "node \(name) is lost, is drained or runs no containers"
    }
    for member in group {
      let constraints = services[member]?.specification.placement.constraints ?? []
      guard let constraint = constraints.first(where: { !node.satisfies([$0]) }) else { continue }
      return "node \(name) does not fit \(constraint) of \(member); deploy another constraint first"
    }
    let written = log.level >= .locatesVolumes ? group.flatMap { services[$0]?.localVolumes ?? [] } : []
    guard hasStaleCopy(on: name, of: pins.storageNames(of: group, on: nil) + written) else { return nil }
    return "node \(name) has not set its old data aside yet; see `tercet status`"
  }

  /// The storage as the services define it.
  func mounts(named names: [String], of group: [ServiceName]) -> [Mount] {
    let templates = group.compactMap { services[$0] }.flatMap {
      [$0.specification.template] + $0.revisions.reversed().map(\.template)
    }
    let mounts = templates.flatMap(\.mounts).filter { $0.kind != .temporary }
    return names.map { name in
      mounts.first { $0.storageName == name }?.storage
        ?? Mount(storageNamed: name)
    }
  }

  func mount(of volume: VolumeState) -> Mount {
    let source = volume.specification.source
    let mounts = services.users(of: [source], writing: true).flatMap {
      services[$0]?.specification.template.mounts ?? []
    }
    return mounts.first { $0.kind != .temporary && $0.source == source }?.storage
      ?? Mount(kind: .volume(driverOptions: []), source: source, target: "")
  }

  /// The service in which the volume's commands run.
  func commandService(of volume: VolumeState) -> ServiceName? {
    if let named = volume.specification.procedure.service {
      let name = ServiceName(stack: volume.stack, service: named)
      return services.has(name) ? name : nil
    }
    return services.users(of: [volume.specification.source], writing: true).first {
      $0.stack == volume.stack && !jobs.has($0)
    }
  }

  public func hasStaleCopy(on node: String, of names: [String]) -> Bool {
    staleCopies.values.contains { $0.node == node && $0.storage.contains { names.contains($0.source) } }
  }

  /// Whether a task would mount data that its node has yet to set aside.
  public func mountsStaleCopy(_ template: TaskTemplate, on node: String) -> Bool {
    !staleCopies.isEmpty && hasStaleCopy(on: node, of: template.mounts.map(\.storageName))
  }

  mutating func addStaleCopy(of storage: [Mount], on node: String, token: String) {
    let copy = StaleCopy(token: token, node: node, storage: storage)
    if staleCopies.count >= StaleCopy.maximumCount,
      let forgotten = staleCopies.values.first(where: { !nodes.has($0.node) })
    {
      staleCopies[forgotten.stepID] = nil
    }
    staleCopies[copy.stepID] = copy
  }
}

// MARK: Services that may not run

extension ServiceState {
  /// During an update, tasks of the previous revision count too.
  func mounts(anyOf names: [String], writing: Bool = false) -> Bool {
    if specification.template.mounts(anyOf: names, writing: writing) { return true }
    return replacedTemplate?.mounts(anyOf: names, writing: writing) ?? false
  }

  /// The templates whose mounts count for `mounts(anyOf:writing:)`.
  var mountedTemplates: [TaskTemplate] { [specification.template, replacedTemplate].compactMap(\.self) }

  private var replacedTemplate: TaskTemplate? {
    guard let rollout, rollout.isMoving || rollout.isPaused else { return nil }
    return template(of: rollout.from)
  }
}
