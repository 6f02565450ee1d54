import Cluster
import Timing

// A prerequisite comes early enough for a healthy cluster. Under faults the request may be refused, which is tested too.

extension EpisodeDrawing {
  var hasVolumes: Bool { site.hasStore || site.layout != nil }
  private var hasTwoZones: Bool { site.nodes.count > 1 }

  private func asking(_ operation: Operation, _ weight: UInt64) -> Episode {
    Episode(.request, weight: weight, .operate(operation, via: nil))
  }

  /// The time of the request that a cancellation takes back.
  private var justBefore: Int { -50 - dice.below(1_500, "cancellation") }

  private func running(_ kind: ClusterOperation.Kind) -> [Scenario.Condition] { [.operation(kind.rawValue)] }

  func episode(around operation: Operation) -> Episode? {
    func ask(_ weight: UInt64) -> Episode { asking(operation, weight) }
    // A drain often outlasts the operations that it meets.
    let drained = dice.isOne(in: 3, "short drain") ? length : 16_000 + dice.below(4_000, "drain")
    switch operation {
    case .activate, .replace, .add, .network(.join), .cluster(.resume, _): return nil
    case .deploy: return ask(4)
    case .tolerance:
      guard hasTwoZones, dice.isOne(in: 2, "cut") else { return ask(14) }
      // The primary's guard may miss the change.
      return Episode(.request, weight: 14, .operate(operation, via: .secondary)).at(
        300 - dice.below(anyOf: [400, 3_000], "time of the cut"), .isolate(.primary)
      )
      .at(4_000 + length, .heal(.all))
    case .scale, .restart, .purge: return ask(2)
    case .redeploy:
      guard !dice.isOne(in: 4, "no scale") else { return ask(3) }
      return ask(3).at(-20 - dice.below(4_000, "scale"), ask: .scale(dice.below(6, "scaled tasks")))
    case .purgeBy:
      // A cache that is away gets it when it returns.
      return ask(2).at(-100, .varnish(.all, .unreachable)).at(length, .varnish(.all, .reachable))
    case .rollBack: return ask(2).at(-50 - dice.below(8_000, "rollout"), ask: deployment)
    case .rollBackStack:
      let episode = ask(4).at(-1_000 - dice.below(15_000, "rollout"), ask: deployment)
      return dice.isOne(in: 3, "one service first") ? episode.at(-500, ask: .rollBack) : episode
    case .promote:
      return hasTwoZones ? ask(5).passing(modes(.switching, .stopped, .promoting, .solo, .syncing)) : nil
    case .drain(let node):
      return ask(4).at(drained, ask: .activate(node)).passing(modes(.switching, .stopped, .promoting))
    case .evacuate(let node):
      guard hasVolumes, hasTwoZones, case .volume(_, let service, _) = request(.move) else { return nil }
      // Without data on the node it is a plain drain.
      return ask(14).at(-6_000, ask: .volume(.move, of: service, on: node)).at(
        max(drained, 10_000), ask: .activate(node))
    case .forget(let node):
      return hasTwoZones
        ? ask(6).at(-5_000 - site.extraMilliseconds, .isolate(node)).at(length, .heal(node)) : nil
    case .label(let node, _):
      guard hasTwoZones, site.has(.scheduler) else { return nil }
      return ask(12).at(length, ask: .label(node, isExcluded: false))
    case .remove(let node): return removal(of: node)
    case .takeOver(let node): return takeover(by: node)
    case .release: return site.hasStore && hasTwoZones ? ask(6) : nil
    case .route(let request):
      guard site.has(.routes) else { return nil }
      let others = RouteRequest.allCases.filter { $0 != request }
      // The last request often meets the handover.
      return ask(10).at(-2_000 - dice.below(6_000, "first routes"), ask: .route(dice.pick(others, "before")))
        .at(50 + dice.below(anyOf: [1_500, 8_000], "next routes"), ask: .route(dice.pick(others, "after")))
    case .team(let request): return episode(around: request)
    case .shared(let request): return episode(around: request)
    case .exports(let request): return episode(around: request)
    case .network(.enable):
      guard !site.has(.network) else { return nil }
      // The tasks join it in two rounds, and the next deployment gives the database its name.
      let pause = 1_500 + dice.below(4_000, "round")
      return ask(3).at(pause, ask: .network(.join)).at(2 * pause, ask: .network(.join)).at(
        3 * pause, ask: deployment)
    case .database(let operation, _): return episode(around: operation)
    case .volume(let operation, _, _): return episode(around: operation)
    case .stack where site.layout == nil: return nil
    case .stack(.deploy): return ask(12)
    case .stack(.rollBack(let service)):
      var layout = site.layout ?? VolumeLayout()
      for place in layout.members.indices where layout.members[place].name == service {
        layout.members[place].uses[0].isReadOnly.toggle()
      }
      let episode = ask(12).at(-50 - dice.below(5_000, "rollout"), ask: .stack(.deploy(layout)))
      guard hasTwoZones, dice.isOne(in: 3, "separating") else { return episode }
      // The old mounts meet constraints that exclude a volume's writer.
      return episode.at(3_000, ask: deployment(adding: apart)).at(6_000, ask: deployment(adding: [joined]))
        .at(8_000, ask: deployment(adding: apart)).at(9_000, ask: .stack(.rollBack(service: joined.name)))
    case .stack(.scale(let service, _)):
      guard dice.isOne(in: 2, "scales back") else { return ask(10) }
      return ask(10).at(length, ask: .stack(.scale(service: service, replicas: 1)))
    case .stack(.remove): return ask(8).at(dice.below(4_000, "absence"), ask: request(.deploy))
    case .cluster(.recover, _), .cluster(.adopt, _): return ask(2)
    case .cluster(.confirm, _):
      guard site.has(.rehearsal) else { return nil }
      return ask(30).at(-14_000, ask: .cluster(dice.pick([.recover, .adopt], "recovery")))
        .at(-4_000, ask: .database(.protect)).at(-3_000, ask: .database(.backup))
    case .cluster(.hold, let stack): return ask(2).at(length, ask: .cluster(.resume, of: stack))
    case .cancel:
      return ask(2).at(justBefore, ask: hasVolumes ? request(.move) : .database(.upgrade, of: database))
    }
  }

  private func episode(around request: ExportRequest) -> Episode? {
    func ask(_ weight: UInt64) -> Episode { asking(.exports(request), weight) }
    switch request {
    // It stays enabled, and so meets the changes of all later episodes.
    case .enable: return ask(12).at(dice.below(4_000, "change"), ask: deployment)
    case .inherit: return site.has(.rehearsal) ? ask(20).at(length, ask: .cluster(.confirm)) : nil
    case .misdirect, .startOver, .backup, .drill, .disable:
      return ask(2).at(-4_000 - site.extraMilliseconds, ask: .exports(.enable))
    }
  }

  private func episode(around operation: DatabaseOperation) -> Episode? {
    func other(_ operation: DatabaseOperation) -> Operation { .database(operation, of: database) }
    func ask(_ weight: UInt64) -> Episode { asking(other(operation), weight) }
    func backedUp(_ episode: Episode, by time: Int = 0) -> Episode {
      episode.at(time - 5_000, ask: other(.protect)).at(time - 4_000, ask: other(.backup))
    }
    switch operation {
    case .resume, .protect, .bothZones: return nil
    case .restart, .checkUpgrade, .upgrade: return ask(2)
    case .copy: return ask(3).passing(running(.databaseCopy), within: 8_000)
    case .newPassword:
      // The release after it changes a password that the services have.
      let release = ask(8).at(length, ask: deployment)
      let end = length + 50 + dice.below(15_000, "trial")
      guard dice.isOne(in: 2, "broken release") else { return release.at(end, ask: .rollBack) }
      return release.at(length, .image(image, .broken)).at(end, .image(image, .healthy))
    case .misconfigure: return ask(2).passing(running(.parameterCheck))
    case .vacuum: return ask(2).passing(running(.vacuum), within: 20_000)
    case .pause:
      let paused = ask(2).at(length, ask: other(.resume))
      // An interruption seldom meets the second request.
      guard dice.isOne(in: 2, "interrupted resume") else { return paused }
      return paused.at(length + 300, .kill(.leader)).at(length + 1_300, .start(.all))
    case .promote:
      return hasTwoZones ? ask(site.has(.stacks) ? 6 : 1).passing(modes(.stopped, .promoting)) : nil
    case .reinit: return hasTwoZones ? ask(2) : nil
    case .cancelReinit: return hasTwoZones ? ask(2).at(justBefore, ask: other(.reinit)) : nil
    case .firstZone, .secondZone: return hasTwoZones ? ask(2).at(length, ask: other(.bothZones)) : nil
    case .cancelUpgrade: return ask(2).at(5 * justBefore, ask: other(.upgrade))
    case .rollBackUpgrade:
      return ask(4).at(-18_000, ask: other(.upgrade)).passing(running(.upgradeRollback))
    case .finishUpgrade: return ask(3).at(-18_000, ask: other(.upgrade))
    case .backup: return ask(2).at(-4_000, ask: other(.protect))
    case .backupFirst: return site.has(.cron) ? ask(12).at(-1_000, ask: other(.protect)) : nil
    case .drill, .restore, .restoreBeside: return backedUp(ask(3))
    case .restoreToTime: return backedUp(ask(3), by: -3_000)
    case .cancelBackup:
      return backedUp(ask(2), by: justBefore)
        .at(justBefore, ask: other(dice.pick([.backup, .drill, .restore], "cancelled")))
    case .removeRestored: return backedUp(ask(3), by: -6_000).at(-6_000, ask: other(.restoreBeside))
    }
  }

  /// A service takes over the volume of another in the other zone, and a move brings its volumes together.
  private func gathering(weight: UInt64) -> Episode {
    asking(.volume(.move, of: joined.name, on: machine), weight).at(-6_000, ask: deployment(adding: apart))
      .at(-1_000, ask: deployment(adding: [joined]))
  }

  /// A new service finds data in its volume. If two machines have some, an operator chooses.
  private var inheritance: Episode {
    let heir = VolumeLayout.Member(name: "heir", uses: [.init(volume: "old")])
    let episode = asking(.volume(.fill, of: "old", on: machine), 12).at(300, ask: deployment(adding: [heir]))
    guard hasTwoZones, dice.isOne(in: 3, "second copy") else { return episode }
    return episode.at(100, ask: .volume(.fill, of: "old"))
      .at(300 + length, ask: .volume(.accept, of: "old", on: machine))
  }

  /// A service with a volume in each data zone.
  private var apart: [VolumeLayout.Member] {
    zip(["east", "west"], site.dataZones).map { .init(name: $0, uses: [.init(volume: $0)], zone: $1) }
  }

  private var joined: VolumeLayout.Member { .init(name: "east", uses: apart.flatMap(\.uses)) }

  func deployment(adding members: [VolumeLayout.Member]) -> Operation {
    var layout = site.layout ?? VolumeLayout()
    layout.members += members
    return .stack(.deploy(layout))
  }

  /// Deploys the image that `fault` has spoiled. In half of the cases it stays bad for longer than the update and the
  /// site's bound take, and then a second bad version follows.
  func badDeployment(of image: String, _ nature: ImageNature, after fault: Episode) -> Episode {
    func deploying(_ image: String) -> Operation {
      let order: UpdatePolicy.Order = dice.isOne(in: 3, "start-first") ? .startFirst : .stopFirst
      return .deploy(image: image, order: order, pauses: !dice.isOne(in: 3, "rolls back"))
    }
    var episode = fault.at(0, ask: deploying(image))
    if dice.isOne(in: 2, "only replica") { episode = episode.at(-1_000, ask: .scale(1)) }
    guard nature != .slow, nature != .lateCheck, dice.isOne(in: 2, "stays bad") else {
      return episode.at(5_000 + length, .image(image, .healthy))
    }
    let end = (nature == .loopback ? 40_000 : 30_000) + site.extraMilliseconds
    let second = Incident.image("shop:5", dice.pick([.broken, .neverHealthy, .missing], "second nature"))
    let time = dice.pick([end, end, dice.below(5_000, "haste")], "second deploy")
    // The run's faults end soon after the last has begun.
    return episode.at(time, second).at(time, ask: deploying("shop:5")).at(end, .image(image, nature))
  }

  private func episode(around operation: VolumeOperation) -> Episode? {
    guard operation.isOnlyForStore ? site.hasStore : hasVolumes else { return nil }
    func ask(_ weight: UInt64) -> Episode { asking(request(operation), weight) }
    func backedUp(_ episode: Episode) -> Episode {
      episode.at(-8_000, ask: request(.protect)).at(-7_000, ask: request(.backup))
    }
    switch operation {
    case .protect, .protectJointly: return nil
    case .move: return !hasTwoZones ? nil : dice.isOne(in: 3, "split") ? gathering(weight: 40) : ask(40)
    case .cancelMove: return hasTwoZones ? ask(8).at(justBefore, ask: request(.move)) : nil
    case .release: return hasTwoZones ? ask(7) : nil
    case .backup: return ask(6).at(-1_000, ask: request(.protect))
    case .cancelBackup:
      return ask(5).at(-3_500, ask: request(.protect)).at(2 * justBefore, ask: request(.backup))
    case .drill, .restore, .restoreBeside: return backedUp(ask(8))
    case .restoreElsewhere: return hasTwoZones ? backedUp(ask(10)) : nil
    case .restoreJointly:
      return ask(14).at(-11_000, ask: .volume(.protectJointly)).at(-10_000, ask: .volume(.backup))
    case .delete: return ask(3)
    case .fill: return site.layout == nil ? nil : inheritance
    case .accept: return dice.isOne(in: 3, "intact") ? ask(5) : ask(5).at(-3_000, ask: request(.delete))
    }
  }

}
