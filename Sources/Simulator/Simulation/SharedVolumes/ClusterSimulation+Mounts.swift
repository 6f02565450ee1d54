import Cluster
import Timing

// MARK: The driver of mounts

extension ClusterSimulation {
  mutating func mount(_ desired: SharedMount, on index: Int) -> ActionResult {
    let source = desired.id.source
    if let present = machines[index].sharing.mounts[source] {
      guard present.mount.id == desired.id else { return .failed("another generation is mounted") }
      machines[index].sharing.mounts[source]?.mount.address = desired.address
      return .done
    }
    if machines[index].sharing.fault == .missing { return .failed("juicefs is not installed") }
    machines[index].sharing.starts += 1
    counters[.mountStarts] += 1
    var model = MountModel(
      mount: desired, instance: "\(machines[index].name)-\(machines[index].sharing.starts)", usedAt: now,
      observedInLife: machines[index].life)
    if machines[index].sharing.fault == .failing { model.condition = .failed }
    machines[index].sharing.mounts[source] = model
    return .done
  }

  mutating func unmount(_ source: String, instance: String, on index: Int) -> ActionResult {
    if machines[index].sharing.mounts[source]?.instance == instance {
      machines[index].sharing.mounts[source] = nil
    }
    return .done
  }

  /// Returns false if the machine has nothing for the fault.
  mutating func inject(_ fault: MountFault, on index: Int) -> Bool {
    guard sharing.isActive, machines[index].node.runsContainers else { return false }
    guard fault == .crash || fault == .hang else {
      machines[index].sharing.fault = fault.isLasting ? fault : nil
      return true
    }
    let time = now
    let alive = machines[index].sharing.mounts.values.filter(\.isAlive)
    for source in alive.map(\.source) {
      if fault == .crash { machines[index].sharing.mounts[source]?.condition = .failed }
      if fault == .hang { machines[index].sharing.mounts[source]?.hungSince = time }
    }
    changed(index)
    return !alive.isEmpty
  }

  /// The machine whose server a mount reaches through its node's load balancer, if that server admits the mount's login.
  func server(of model: MountModel, on index: Int) -> Int? {
    let routes = machines[index].balancer.balancing.routing?.databases ?? []
    guard model.isAlive, let route = routes.first(where: { $0.address == model.mount.address }),
      let host = machine(named: route.primary), machines[host].isOn, !machines[host].isFrozen,
      network.connects(index, host), network.connects(host, index),
      let server = machines[host].databases[SharingModel.database(of: model.source)], server.takesClients,
      !model.mount.store.password.isEmpty,
      (server.configuration?.fileStores ?? []).contains(model.mount.store)
    else { return nil }
    return host
  }

  /// Brings the machine's mounts up to date with their databases. They do that without a manager.
  mutating func refreshMounts(on index: Int) {
    for var model in machines[index].sharing.mounts.values where model.condition != .failed {
      if let since = model.hungSince {
        if now - since >= MountModel.hangNoticedAfter { model.condition = .failed }
      } else if let host = server(of: model, on: index) {
        read(&model, from: host, on: index)
      } else if model.condition != .starting {
        model.condition = .waiting
      }
      if model.observedInLife != machines[index].life || !containers(using: model, on: index).isEmpty {
        model.usedAt = now
        model.observedInLife = machines[index].life
      }
      machines[index].sharing.mounts[model.source] = model
    }
  }

  private mutating func read(_ model: inout MountModel, from host: Int, on index: Int) {
    guard let server = machines[host].databases[SharingModel.database(of: model.source)] else { return }
    let store = model.mount.store.name
    if let mark = model.lastRead, !server.wal.begins(with: mark) {
      violate(
        .staleMountsAreLockedOut,
        "\(machines[host].name) admits the mount \(model.instance) of \(model.source), which has read other data"
      )
    }
    model.lastRead = sharing.files.lastAcknowledged(of: store, in: server.wal)?.mark
    // Other sessions do not see a commit that still waits.
    let firstHidden = server.waiting.first?.count ?? .max
    let isFilled = sharing.files.directory(of: store, in: server.wal).map { $0.mark.count < firstHidden }
    model.condition = isFilled ?? false ? .ready : .unfilled
  }

  mutating func observeMounts(on index: Int) {
    let seen = machines[index].sharing.mounts.values.map(\.observation)
    for mount in seen where mount.condition == .ready {
      machines[index].sharing.reportedReady.insert(mount.id)
    }
    if machines[index].lastObservations.sharedMounts.change(to: seen) { tell(.sharedMounts(seen), on: index) }
  }
}

// MARK: Containers

extension ClusterSimulation {
  func containers(using model: MountModel, on index: Int) -> [ContainerObservation] {
    machines[index].containers.running.filter { $0.isRunning && $0.sharedMounts.contains(model.instance) }
  }

  private func mounts(of launch: TaskLaunch, on index: Int) -> [MountModel] {
    machines[index].sharing.mounts.values.filter { launch.sharedMounts.contains($0.mount.id) }
  }

  /// Whether an engine waits for a mount, in which it looks for the directory that it is to bind.
  func awaitsMount(_ action: Action, on index: Int) -> Bool {
    guard sharing.isActive, case .runTask(let launch) = action else { return false }
    return mounts(of: launch, on: index).contains { $0.hungSince != nil || $0.condition == .waiting }
  }

  /// The failure of a launch that finds a bare mount point, or a file system without the volume's directory.
  func verifyMounts(of launch: TaskLaunch, on index: Int) -> ActionResult? {
    let ready = mounts(of: launch, on: index).count { $0.condition == .ready }
    return ready == launch.sharedMounts.count || machines[index].containers.has(launch.task.id)
      ? nil : .failed("bind source path does not exist")
  }

  /// The instances that a new container gets.
  func instances(for launch: TaskLaunch, on index: Int) -> [String] {
    launch.sharedMounts.isEmpty ? [] : mounts(of: launch, on: index).map(\.instance)
  }

  /// The failure of a stop. A process that waits for a mount cannot be killed, and with half of the seeds the containers
  /// have a request in each mount that waits for its database.
  func failureToStop(_ task: TaskID, on index: Int) -> ActionResult? {
    guard sharing.isActive else { return nil }
    let hasRequest = chance.below(2, .setting, 3) == 0
    let isStuck = machines[index].sharing.mounts.values.contains { model in
      (model.hungSince != nil || hasRequest && model.condition == .waiting)
        && containers(using: model, on: index).contains { $0.task == task }
    }
    return isStuck ? .failed("tried to kill the container, but did not receive an exit event") : nil
  }

  mutating func killContainer(of task: TaskID, on index: Int) {
    guard machines[index].containers.runs(task) else { return }
    counters[.mountKills] += 1
    noteHarm(
      to: .services, concernsWeb: false, "\(machines[index].name) kills a container of a shared volume")
    machines[index].containers.kill(task)
  }
}

// MARK: Files

extension ClusterSimulation {
  /// Returns the commit's row; nil if the server takes no writes.
  @discardableResult
  mutating func commit(_ change: FileLedger.Change, to store: String, of database: String, at host: Int)
    -> UInt64?
  {
    let row = sharing.files.nextRow
    guard insert(row, into: database, at: host), let mark = machines[host].databases[database]?.wal.mark
    else {
      return nil
    }
    sharing.files.add(.init(store: store, change: change, mark: mark))
    return row
  }

  /// The containers of each mount close a file.
  mutating func writeFiles(on index: Int) {
    for model in machines[index].sharing.mounts.values
    where model.condition == .ready && !containers(using: model, on: index).isEmpty {
      guard let host = server(of: model, on: index) else { continue }
      commit(.file, to: model.mount.store.name, of: SharingModel.database(of: model.source), at: host)
    }
  }

  /// Records the acknowledgement of the mounts' commits, and returns the others.
  mutating func acknowledgeFiles(among done: ArraySlice<DatabaseModel.Commit>) -> [DatabaseModel.Commit] {
    var rows: [DatabaseModel.Commit] = []
    for commit in done {
      guard let change = sharing.files[commit.row]?.change else {
        rows.append(commit)
        continue
      }
      sharing.files.acknowledge(commit.row)
      if change == .file { counters[.files] += 1 }
    }
    return rows
  }

  /// The stores that a primary is told to drop, and still has.
  private func undroppedStores(of server: DatabaseModel) -> [FileStore] {
    guard server.server == .primary else { return [] }
    return (server.configuration?.fileStores ?? []).filter {
      $0.isDeleted && sharing.files.directory(of: $0.name, in: server.wal) != nil
    }
  }

  mutating func dropStores(on index: Int) {
    for (name, server) in machines[index].databases {
      for store in undroppedStores(of: server) where commit(.drop, to: store.name, of: name, at: index) != nil
      {
        counters[.droppedStores] += 1
        checkDrop(of: store, in: name, on: index)
      }
    }
  }

  /// A primary creates stores and logins as a part of each step.
  func setupResult(of server: DatabaseModel) -> SetupResult? {
    guard sharing.isActive, server.server == .primary, undroppedStores(of: server).isEmpty else { return nil }
    return server.configuration.flatMap { SetupResult(of: $0) }
  }
}
