import Cluster
import Manager
import Timing

// MARK: Postgres

extension ClusterSimulation {
  func observation(of database: String, on index: Int) -> DatabaseObservation {
    let model = machines[index].databases[database] ?? DatabaseModel()
    let source = source(of: database, standby: index)
    let data: DatabaseObservation.Data =
      model.identifier.map {
        .present(
          systemIdentifier: $0, timeline: model.timeline, standby: model.isMarkedStandby,
          shutdown: model.shutdown, end: model.knownEnd)
      } ?? .absent
    let server: DatabaseObservation.Server =
      switch model.server {
      case .stopped: .stopped
      case _ where model.isFrozen || model.isOverloaded: .busy(.unknown)
      case .primary:
        .primary(
          position: model.wal.position(at: model.flushed),
          synchronousStandby: model.synchronousStandby.map { model.isSynchronousProven ? $0 : "" },
          standbys: standbys(of: database, primary: index))
      case .standby:
        .standby(
          // `pg_last_wal_receive_lsn` is what the receiver has flushed (`GetWalRcvFlushRecPtr`).
          received: model.wal.position(at: max(model.received, model.replayed)),
          replayed: model.wal.position(at: model.replayed),
          streaming: source != nil || seemsToStream(database, standby: index), name: model.standbyName,
          upstream: model.upstream)
      }
    var seen = DatabaseObservation(database: database, data: data, server: server, epoch: model.epoch)
    if model.hasSlot { seen.primary?.hasSlot = true }
    seen.contents?.copiedIn = model.copiedIn
    addProbes(to: &seen, of: model, on: index, source: source)
    addMaintenance(to: &seen, of: model)
    seen.backup = backupObservation(of: database, on: index)
    seen.setup = setupResult(of: model)
    return seen
  }

  /// After this much silence a server considers its connection broken (`wal_sender_timeout`).
  private static let replicationTimeout = Duration.seconds(1)

  /// The machine from whose server a standby receives; nil if it cannot.
  func source(of database: String, standby index: Int) -> Int? {
    guard let model = machines[index].databases[database], model.server == .standby, !model.isFrozen,
      let source = machines.indices.first(where: { machines[$0].address == model.upstream }),
      let primary = machines[source].databases[database], primary.isServing,
      primary.identifier == model.identifier, !primary.hasBegunAlone,
      network.silence(source, index, at: now) < Self.replicationTimeout
    else { return nil }
    return primary.wal.begins(with: model.wal.mark) || seemsToLead(model, to: primary) ? source : nil
  }

  /// The machine that a standby is set to connect to, if the server there is a primary that answers.
  private func upstream(of database: String, standby index: Int) -> Int? {
    machines[index].databases[database].flatMap { primary(of: database, at: $0.upstream) }
  }

  private func primary(of database: String, at address: String) -> Int? {
    guard let index = machines.indices.first(where: { machines[$0].address == address }),
      machines[index].databases[database]?.isServing == true
    else { return nil }
    return index
  }

  /// Postgres compares only timelines and positions. A reverted primary writes other records at positions that it had used,
  /// and a standby cannot see that.
  private func seemsToLead(_ model: DatabaseModel, to primary: DatabaseModel) -> Bool {
    primary.wal.begins(with: model.wal.mark)
      || losses.hasReverted && !primary.isAlone && model.wal.count <= primary.flushed
        && model.wal.seemsToLead(to: primary.wal)
  }

  /// Whether a standby that streams from a primary has the beginning of its WAL, as it must.
  mutating func checkHistory(of database: String, standby: Int, primary: Int) -> Bool {
    guard let own = machines[standby].databases[database]?.wal.mark,
      machines[primary].databases[database]?.wal.begins(with: own) == false
    else { return true }
    violate(
      .historiesStayApart,
      "\(machines[standby].name) streams from \(machines[primary].name), which has other records at its positions"
    )
    return false
  }

  /// A standby whose WAL has diverged from its primary's connects and is rejected repeatedly, so it sometimes
  /// appears to stream.
  private func seemsToStream(_ database: String, standby index: Int) -> Bool {
    guard let source = upstream(of: database, standby: index), network.connects(source, index) else {
      return false
    }
    return chance.below(2, .observation, UInt64(index), UInt64(now.nanoseconds)) == 0
  }

  private func standbys(of database: String, primary: Int) -> [DatabaseObservation.Standby] {
    let desired = machines[primary].databases[database]?.synchronousStandby
    return machines.indices.compactMap { index in
      guard index != primary, source(of: database, standby: index) == primary,
        let model = machines[index].databases[database]
      else { return nil }
      return DatabaseObservation.Standby(
        name: model.standbyName, isStreaming: true, isSynchronous: model.standbyName == desired,
        flushed: model.wal.position(at: model.flushed), replayed: model.wal.position(at: model.replayed))
    }
  }

  // MARK: Steps

  mutating func perform(_ action: DatabaseAction, on index: Int, life: Int) -> ActionResult {
    let name = action.specification.name
    var model = machines[index].databases[name] ?? DatabaseModel()
    guard DatabaseAction.mayTake(epoch: action.epoch, after: model.epoch) else {
      return .failed("epoch \(action.epoch) is below \(model.epoch)")
    }
    if action.epoch < fences[name, default: [:]][index, default: 0] {
      violate(.fencesRise, "an old step was carried out")
    }
    fences[name, default: [:]][index] = action.epoch
    model.epoch = action.epoch
    defer { machines[index].databases[name] = model }
    if action.specification.parameters.contains(Self.invalidParameter) {
      violate(.validParameters, "\(machines[index].name) was given a parameter that Postgres rejects")
    }
    model.isAlone = action.members.count < 2
    model.hasBegunAlone = model.isAlone && (model.server == .stopped || model.hasBegunAlone)
    switch action.step {
    case .startPrimary, .follow, .promote:
      guard let own = model.identifier, action.systemIdentifier ?? own == own else {
        return .failed("the directory does not hold this database's data")
      }
    default: break
    }
    if action.step.setsStandby { model.isSynchronousProven = true }
    switch action.step {
    case .initialize where action.seed != nil:
      if let failure = startRestored(action.seed ?? "", &model, of: name, on: index) { return failure }
    case .initialize:
      model.identifier = model.identifier ?? chance.draw(.action, UInt64(index), UInt64(now.nanoseconds)) | 1
      model.startPrimary()
    case .startPrimary where model.identifier == nil, .follow where model.identifier == nil,
      .promote where model.identifier == nil:
      return .failed("it has no data")
    case .startPrimary(let standby):
      guard model.server != .stopped || !model.isMarkedStandby else {
        return .failed("its data is a standby's; it can be promoted, not started as the primary")
      }
      if losses[name].reverted[index] != nil,
        newestState?.databases[name]?.mayServe(on: machines[index].name) == true,
        losesRows(of: name, with: model.wal, on: index)
      {
        violate(
          .noLostRow, "\(machines[index].name) was started without rows of \(name) that were acknowledged")
      }
      model.synchronousStandby = standby
      model.startPrimary()
      model.shutdown = nil
    case .clone(let upstream):
      guard let source = source(at: upstream.address, of: name, seenFrom: index) else {
        return .failed("the primary does not answer")
      }
      let isRequested = action.request.map { $0 != model.completedRequest } ?? false
      if model.isFreshCopy, !isRequested, canFollow(model, source),
        model.copiedIn >= action.epoch || !action.keepsFormerData
      {
        break
      }
      if let expected = action.systemIdentifier, source.identifier != expected {
        return .failed("the copy does not hold this database's data")
      }
      if source.hasCorruptPage { return .failed("a page fails its checksum") }
      // The health probe fails on the finished copy, or on the primary before a rewind.
      if source.isDamaged, model.identifier != nil { return .failed("the primary's data is damaged") }
      if !isRequested, canFollow(model, source), isAlive(index, life), !action.keepsFormerData {
        violate(
          .copyNeedsEvidence, "\(machines[index].name) replaced data of \(name) that could have followed")
      }
      if !action.keepsFormerData { checkDiscarded(model, of: name, for: source, on: index) }
      losses[name].givenUp.remove(index)
      counters[.clones] += 1
      model.completedRequest = action.request ?? model.completedRequest
      model.copy(source)
      model.copiedIn = action.epoch
      model.isMarkedStandby = true
      model.shutdown = nil
    case .follow(let upstream):
      let source = source(at: upstream.address, of: name, seenFrom: index)
      if model.server == .stopped, !model.isMarkedStandby {
        guard model.shutdown != nil else {
          return .refused("a former primary that was not shut down cleanly")
        }
        guard source != nil else { return .failed("the primary does not answer") }
      }
      if let source, !seemsToLead(model, to: source),
        model.server == .standby || !model.isMarkedStandby
      {
        return .refused("its log has diverged")
      }
      let redone = chance.below(8, .walReplay, UInt64(index), model.life)
      model.startStandby(redoing: Int(redone))
      model.isMarkedStandby = true
      model.standbyName = upstream.standbyName
      model.upstream = upstream.address
      model.shutdown = nil
      model.synchronousStandby = nil
      machines[index].databases[name] = model
      beginReplay(of: name, on: index)
    case .admit(let standby):
      model.hasSlot = standby != nil
      guard model.synchronousStandby != standby else { break }
      model.synchronousStandby = nil
      machines[index].databases[name] = model
      acknowledge(through: model.flushed, of: name, at: index)
      model = machines[index].databases[name] ?? model
    case .configure:
      guard model.server != .stopped else { return .failed("the server does not run") }
      guard model.isReplayPaused else { break }
      stop(&model, name, on: index)
      model.startStandby(redoing: 0)
      machines[index].databases[name] = model
      beginReplay(of: name, on: index)
    case .synchronize(let standby):
      model.synchronousStandby = standby
      machines[index].databases[name] = model
      // Commits no longer wait for a standby (`synchronous_standby_names = ''`).
      if standby == nil { acknowledge(through: model.flushed, of: name, at: index) }
      model = machines[index].databases[name] ?? model
    case .retire:
      model.revert(to: DatabaseModel())
      fences[name]?[index] = nil
      return .done
    case .stop where model.unresponsiveSince != nil:
      model.crash(keeping: 0)
      model.completedRequest = action.request ?? model.completedRequest
    case .stop:
      model.completedRequest = action.request ?? model.completedRequest
      stop(&model, name, on: index)
    case .maintain(let step): return maintain(step, &model, action, on: index, life: life)
    case .promote where model.isUnpromotable && model.server != .primary:
      return .failed("the server does not leave recovery")
    case .promote:
      if model.isReplayPaused { stop(&model, name, on: index) }
      promote(&model, name, on: index)
    }
    if action.request == model.completedRequest {
      operations.effects.insert(.request(model.completedRequest, on: machines[index].name))
    }
    if action.step == .promote { operations.effects.insert(.promotion(of: name, on: machines[index].name)) }
    checkStanza(of: action.specification, model, on: index)
    // A tool may outlive its manager. But the manager writes the files itself: before its successor does, or never.
    if action.step != .stop, life >= model.configuredInLife {
      model.configuration = action.specification
      model.configuredInLife = life
      model.hasOverride = false
    }
    return .done
  }

  mutating func stop(_ model: inout DatabaseModel, _ name: String, on index: Int) {
    // The shutdown checkpoint is a record of its own, and standbys get it before the server ends.
    let connected = machines.indices.filter {
      source(of: name, standby: $0) == index && network.connects(index, $0)
        && checkHistory(of: name, standby: $0, primary: index)
    }
    model.stop(shutdownCheckpoint: chance.draw(.action, UInt64(index), UInt64(now.nanoseconds)))
    for standby in connected {
      machines[standby].databases[name]?.receiveAll(of: model.wal)
      beginReplay(of: name, on: standby)
    }
  }

  private func canFollow(_ model: DatabaseModel, _ primary: DatabaseModel) -> Bool {
    model.identifier == primary.identifier && !model.isDamaged
      && (model.isMarkedStandby || model.shutdown != nil)
      && primary.wal.begins(with: model.wal.mark)
  }

  private mutating func promote(_ model: inout DatabaseModel, _ name: String, on index: Int) {
    guard model.server != .primary else { return }
    let wasHandedOver = machines.contains { $0.databases[name]?.shutdown == model.wal.position }
    counters[wasHandedOver ? .switchovers : .failovers] += 1
    noteRecoveredPrimary(of: name, on: index)
    if losesRows(of: name, with: model.wal, on: index) {
      violate(
        .noLostRow, "\(machines[index].name) was promoted without rows of \(name) that were acknowledged")
    }
    model.timeline += 1
    if !isExcused(.promoteOnce, by: [.lostFailover: losses[name].awaitsRecoveredPrimary]) {
      if promotions[name]?[model.line] ?? 0 >= model.timeline {
        violate(.promoteOnce, "two servers of \(name) were promoted to timeline \(model.timeline)")
      }
      promotions[name, default: [:]][model.line] = model.timeline
    }
    lastPromotions[name] = now
    noteHarm(to: .databases, "\(machines[index].name) becomes the primary of \(name)")
    model.fence = PrimaryFence(at: now)
    model.isMarkedStandby = false
    model.synchronousStandby = nil
    model.upstream = ""
    // The end-of-recovery record: from here on the WALs differ.
    model.promote(endOfRecovery: Chance.mix(model.timeline ^ UInt64(index) << 32))
  }

  private func source(at address: String, of database: String, seenFrom index: Int) -> DatabaseModel? {
    guard let source = primary(of: database, at: address), network.connects(source, index) else { return nil }
    return machines[source].databases[database]
  }
}

extension DatabaseAction.Step {
  /// Whether the step sets the synchronous standby, and proves that commits wait for it.
  var setsStandby: Bool {
    switch self {
    case .startPrimary, .synchronize: true
    default: false
    }
  }
}
