import Timing

// MARK: Stacks and services

extension State {
  func checkStacks(_ check: InvariantCheck) {
    check(stacks.ascends(), "stacks are sorted")
    var owners = services.keys.map(\.stack) + purgers.keys + ingresses.keys + registryLogins.keys
    owners += databases.values.map(\.stack) + certificates.values.map(\.stack)
    owners += secrets.values.compactMap(\.stack) + stackBuilds.keys
    owners += volumes.values.map(\.stack)
    check(owners.allSatisfy(stacks.contains), "every part of a stack belongs to a listed stack")
  }

  func checkVersionTransition(from old: State, _ check: InvariantCheck) {
    guard old.featureLevel >= .recordsObjects else { return }
    for (name, service) in services {
      guard let known = old.services[name]?.specification, !service.specification.isDeclared(like: known)
      else { continue }
      check(
        version(ofService: name) ?? 0 > old.version(ofService: name) ?? 0,
        "a change of a service raises its version")
    }
  }

  func checkPorts(_ check: InvariantCheck) {
    // An earlier rollback could return to a port that was taken.
    guard featureLevel >= .checksPortsOnRollback else { return }
    let reserved = PublishedPorts.ofManagers + databases.values.map(\.specification.port)
    var ports = reserved.map { Port(target: $0, published: $0, transport: .tcp) }
    for service in services.values { ports += service.specification.template.ports }
    ports.sort { ($0.published, $0.transport.rawValue) < ($1.published, $1.transport.rawValue) }
    check(
      !zip(ports, ports.dropFirst()).contains { self.ports.conflicts($0, with: $1) },
      "a port has one owner, unless all its owners have it as a host port")
    check(
      tls.routeConflict(after: "", databases: databases) == nil,
      "a route shares its ports and its host with no other owner")
  }
}

extension ServiceState {
  func checkInvariants(as name: ServiceName, _ check: InvariantCheck) {
    check(specification.name == name.service, "a service is stored under its name")
    if case .replicated(let count) = specification.mode {
      check((0...Service.maximumReplicas).contains(count), "a service's replicas stay within their limit")
    }
    check(specification.replicaOrigin != .unstated, "a deploy has settled a service's number of replicas")
    check(revisions.lazy.map(\.number).ascends(), "a service's revisions are sorted, each number once")
    check(
      template(of: revision) == specification.template, "the revision in force has the service's template")
    check(
      keeps(previousRevision ?? revision) && keeps(rollbackRevision ?? revision),
      "a revision to roll back to is kept")
    check(rollout?.to ?? revision == revision, "a rollout leads to the revision in force")
    check(!isUnderWatch || rollout?.phase == .updating, "only an update stays under watch")
  }
}

// MARK: Tasks

extension State {
  func checkTasks(_ check: InvariantCheck) {
    for (id, task) in tasks {
      check(task.id == id && !oneOffs.has(id), "a task has an ID of its own")
      check(
        services[task.service]?.keeps(task.revision) == true, "a task's service and revision are kept")
      check(task.isDone || nodes.has(task.node), "an unfinished task is on a known node")
      check(task.isDone || !task.hasFailed, "a failed task is done")
    }
    check(oneOffs.allSatisfy { $1.id == $0 && $1.isOneOff }, "a one-off container has slot 0")
  }

  func checkTaskTransition(from old: State, _ check: InvariantCheck) {
    for (id, task) in tasks {
      guard var before = old.tasks[id] else {
        check(id.placedAt == appliedIndex, "a new task's ID names the entry that placed it")
        check(
          nodes[task.node]?.takesTasks == true || old.returnNodes(of: task.service).contains(task.node),
          "a new task is on a node that takes tasks")
        check(storage.volumeStop(of: task.service) == nil, "a service that is held gets no task")
        if old.featureLevel >= .pinsVolumes {
          check(
            old.pins.hasData(for: task.service, revision: task.revision, on: task.node),
            "a new task is with its data")
        }
        continue
      }
      if !before.isDone {
        before.isDone = task.isDone
        before.hasFailed = task.hasFailed
      }
      check(task == before, "a task changes only by ending, once")
    }
  }
}

// MARK: Jobs

extension Workloads {
  func checkInvariants(_ check: InvariantCheck) {
    let declared = services.keys.filter { services[$0]?.isJob == true }
    check(jobs.keys == declared, "exactly the services that are jobs have a job's state")
    for name in services.keys where services[name]?.gate != .open || services[name]?.wait != nil {
      let run = latestRun(.before, of: name)
      let waits = services[name]?.wait.map { !$0.isOver && services[name]?.gate != .open }
      check(
        waits ?? (run?.phase.isActive == true || run?.hasFailed == true),
        "a closed gate has a command to wait for")
    }
    for job in jobs.values {
      check(
        job.runs.lazy.map(\.number).ascends(through: job.lastNumber), "a job's runs are numbered in order")
      check(
        job.runs.allSatisfy { $0.phase == .running || !$0.tasks.contains { $0.phase == .running } },
        "only a running run has running tasks")
    }
  }
}

extension JobState {
  func checkTransition(from old: JobState, _ check: InvariantCheck) {
    check(lastNumber >= old.lastNumber, "a run's number is never reused")
    check(cursor >= old.cursor, "a job's cursor never goes back")
    for run in runs where run.phase.isActive && run.number <= old.lastNumber {
      check(
        old.runs.last { $0.number == run.number }?.phase.isActive == true, "a run that has ended stays ended")
    }
  }
}

// MARK: Volumes and secrets

extension Storage {
  func checkInvariants(_ check: InvariantCheck) {
    for (name, volume) in localVolumes {
      let homes = volume.homes.map(\.node)
      check(
        volume.name == name && homes.isUnique && (homes + volume.slots.values).allSatisfy(nodes.has),
        "a volume names only known nodes, each as one home")
      check(
        volume.homes.allSatisfy { $0.confirmedEpoch <= $0.epoch && $0.epoch <= volume.lastEpoch },
        "a home has only epochs that its volume has issued")
    }
    for (name, record) in volumeRecords {
      check(
        record.service == name && (record.unusedSince != nil || services.has(name)),
        "a volume record in use belongs to a service")
      check(
        record.binding.node.map(nodes.has) ?? true && record.slots.values.allSatisfy(nodes.has),
        "a volume record names only known nodes")
    }
    for (name, volume) in volumes {
      check(
        volume.name == name
          && (volume.specification.backup != nil || volume.backups.run == nil && !volume.awaitsRestore),
        "a volume is stored under its name, and is restored only if it has backups")
    }
    for (name, move) in volumeMoves {
      check(
        move.phase == .ended
          ? move.outcome != nil : move.isInstalled || pins.pinningNodes(of: name).contains(move.from),
        "a service stays pinned to its old node until its move has an outcome")
    }
  }
}

extension Certificates {
  func checkInvariants(_ check: InvariantCheck) {
    for (id, secret) in secrets {
      check(
        secret.id == id && !secret.versions.isEmpty && secret.versions.map(\.version).isUnique,
        "a secret has at least one version, and each once")
      check(
        secret.current == nil || secret.content(of: secret.current) != nil,
        "a secret's current version is kept")
    }
    for service in services.values {
      for revision in service.revisions {
        for mount in revision.template.secrets ?? [] where mount.version != nil {
          check(
            secrets[mount.id]?.content(of: mount.version) != nil,
            "a version that a kept revision mounts is kept")
        }
      }
    }
    for (name, certificate) in certificates {
      check(certificate.name == name, "a certificate is stored under its name")
      check(
        (certificate.accountKey == nil) == (certificate.thumbprint == nil),
        "an account's key comes with its thumbprint")
      guard let leaf = certificate.leaf else { continue }
      check(
        certificate.files.allSatisfy { secrets[$0]?.current == leaf.serial },
        "a certificate's chain and key are those of its leaf")
    }
  }
}
