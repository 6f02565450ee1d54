import Cluster
import Manager
import Raft

// MARK: Database probes and operations

extension ClusterSimulation {
  private static let hungAfter = Duration.seconds(10)
  /// Postgres 13 and later do not know it.
  static let invalidParameter = Setting("wal_keep_segments", "8")

  func addProbes(to seen: inout DatabaseObservation, of model: DatabaseModel, on index: Int, source: Int?) {
    seen.completedRequest = model.completedRequest
    seen.follower?.isReplayPaused = model.isReplayPaused
    seen.follower?.replayDelay = model.backlogSince.flatMap { now - $0 >= .seconds(1) ? now - $0 : nil }
    seen.needsConfiguration = model.server != .stopped && (model.hasOverride || model.isReplayPaused)
    if model.server == .stopped, model.isMarkedStandby {
      seen.contents?.role = .standby(isUnpromoted: !model.wasPromoted)
    }
    if model.server != .stopped, model.isDamaged {
      seen.findings = [ServerFinding(.damaged, "its data is damaged")]
    }
    if model.isDiskFull {
      seen.responsiveness = .diskFull
    } else if model.server != .stopped, let since = model.unresponsiveSince {
      seen.responsiveness = now - since >= Self.hungAfter ? .hung : .overloaded
    } else if model.server != .stopped, model.isOverloaded {
      seen.responsiveness = .overloaded
    }
    switch seen.server {
    case .standby:
      if source.map({ network.connects($0, index) }) == true {
        seen.follower?.link = .confirmed
      }
    case .primary:
      seen.primary?.isFenced = model.isFenced
      guard model.synchronousStandby != nil, let oldest = model.waiting.first,
        now - oldest.since >= .milliseconds(500)
      else { break }
      let isServed = machines.indices.contains {
        self.source(of: seen.database, standby: $0) == index && network.connects(index, $0)
      }
      if !isServed { seen.primary?.standbySilence = now - oldest.since }
    case .stopped, .busy: break
    }
  }

  func validate(_ specification: DatabaseSpecification, on index: Int) -> ActionResult {
    if machines[index].databases[specification.name]?.isDiskFull == true {
      return .failed("the disk is full")
    }
    return specification.parameters.contains(Self.invalidParameter)
      ? .refused("Postgres rejects \(Self.invalidParameter.name)") : .done
  }

  mutating func operate(_ operation: DatabaseOperation, via index: Int) -> [UInt64] {
    let name = ExampleStack.database
    guard let state = newestState, state.featureLevel >= .databaseCommands,
      let database = state.databases[name]
    else { return [] }
    let intent: Intent
    switch operation {
    case .restart: intent = .databaseChange(name, .restart(nodes: []))
    case .reinit: intent = .databaseChange(name, .reinit(node: database.members.last ?? ""))
    case .cancelReinit: intent = .databaseChange(name, .cancelReinit)
    case .pause: intent = .databaseChange(name, .pause)
    case .resume: intent = .databaseChange(name, .resume)
    case .upgrade:
      intent = .databaseChange(name, .maintenance(.upgrade(to: UpgradeModel.newVersion, onlyChecks: false)))
    case .cancelUpgrade: intent = .databaseChange(name, .maintenance(.cancelUpgrade))
    case .rollBackUpgrade: intent = .databaseChange(name, .maintenance(.rollBackUpgrade))
    case .finishUpgrade: intent = .databaseChange(name, .maintenance(.finishUpgrade))
    case .protect: intent = .deploy(stackWithBackups(database, in: state))
    case .backup: intent = .backup(name, .begin(BackupRequest(.backup)))
    case .restore: intent = .backup(name, .begin(BackupRequest(.restore)))
    case .backupFirst:
      var stack = ExampleStack.cronStack(skipsRunning: cronSkipsRunning == true)
      stack.services[0].labels = [Setting(Service.backupFirstLabel, name)]
      intent = .deploy(stack)
    case .misconfigure, .firstZone, .secondZone, .bothZones:
      var specification = database.specification
      switch operation {
      case .firstZone: specification.zones = Array(dataZones.prefix(1))
      case .secondZone: specification.zones = Array(dataZones.suffix(1))
      case .bothZones: specification.zones = dataZones
      default: specification.parameters.append(Self.invalidParameter)
      }
      let services = state.services.filter { $0.0.stack == database.stack }.map(\.1.specification)
      intent = .deploy(
        addingIngress(to: Stack(name: database.stack, services: services, databases: [specification])))
    default: return []
    }
    return [submit(intent, to: index)]
  }
}
