import Cluster
import Timing

/// Draws the targets, times and arguments of one episode.
///
/// The incidents come from the verbs of the scenario format, and no switch over them has a default. A new fault or
/// request therefore compiles only once it says how it is drawn.
struct EpisodeDrawing: Sendable {
  let site: SiteDrawing
  var dice: Dice
  /// The data machine and the database that it is about. Overlapping episodes share them, so that they meet.
  let machine: Target
  let database: String?

  /// - Parameter isOfExample: whether it must be about the example's database.
  init(site: SiteDrawing, dice: Dice, isOfExample: Bool = false) {
    self.site = site
    self.dice = dice
    machine = .named(dice.pick(site.dataNodes, "machine").name)
    database = isOfExample ? nil : dice.pick([nil] + site.stackNames.map { Optional($0) }, "database")
  }

  /// One incident of every kind that a scenario can have.
  static var everyKind: [Incident] {
    let site = SiteDrawing(seed: 0, limits: .init())
    let drawing = EpisodeDrawing(site: site, dice: site.dice)
    // One draw has either the images that pass an early check or their counterparts.
    let images = ImageNature.allCases.map { Incident.image(drawing.image, $0) }
    return Verb.allCases.flatMap { $0 == .image ? images : drawing.incidents(of: $0) }
  }

  /// One incident of each kind that begins with the verb, always in the same order.
  func incidents(of verb: Verb) -> [Incident] {
    func requests(_ operations: [Operation]) -> [Incident] { operations.map { .operate($0, via: nil) } }
    switch verb {
    case .cut: return [.cut(link.from, link.to, direction)]
    case .isolate: return [.isolate(dice.isOne(in: 3, "failover") ? primary : victim)]
    case .heal: return [.heal(.all)]
    case .link: return [.link(link.from, link.to, direction, quality)]
    case .clog: return [.clog(link.from, link.to, direction, .milliseconds(length))]
    case .flap:
      let period = Duration.milliseconds(100 + dice.below(1_000, "period"))
      return [.flap(link.from, link.to, every: period, for: .milliseconds(length))]
    case .internet:
      return InternetFault.allCases.map { .internet(.named(dice.pick(site.dataZones, "zone")), $0) }
    case .kill: return [.kill(victims)]
    case .stop: return [.stop(victim)]
    case .start: return [.start(.all)]
    case .pause: return [.pause(victim)]
    case .resume: return [.resume(.all)]
    case .freeze: return [.freeze(dice.isOne(in: 3, "failover") ? primary : victims)]
    case .thaw: return [.thaw(.all)]
    case .spike:
      return [.spike(dice.pick([.all, machine], "loaded"), .seconds(dice.pick([3, 6, 10, 20, 55], "work")))]
    case .reboot: return [.reboot(victims, down: .milliseconds(length))]
    case .poweroff: return [.powerOff(dice.isOne(in: 3, "failover") ? primary : victims)]
    case .shutdown: return [.shutDown(machine)]
    case .wipe: return [.wipe(anyMachine)]
    case .snapshot: return [.snapshot(machine)]
    case .revert: return RevertScope.allCases.map { .revert($0 == .machine ? anyMachine : copies.own, $0) }
    case .recover: return [.recover(anyMachine)]
    case .install: return Program.allCases.map { .install(anyMachine, $0) }
    case .disk:
      let latency = Duration.milliseconds(dice.pick([20, 200, 600, 600], "latency"))
      return DiskFault.allCases.map { .disk($0 == .corrupt ? anyMachine : victims, $0) }
        + [.diskLatency(dice.pick([.all, victim], "slow disks"), latency)]
    case .clock: return ClockFault.allCases.map(incident)
    case .docker:
      let delay = Duration.milliseconds(200 + dice.below(4_000, "delay"))
      return EngineFault.Word.allCases.map {
        .docker(host, $0.fault(time: $0 == .slowStart ? delay * 5 : delay))
      }
    case .container: return ContainerFault.allCases.map { .container(host, $0) }
    case .image:
      let passesEarly = dice.isOne(in: 2, "early pass")
      return ImageNature.allCases.filter { !$0.passesEarly }.map {
        .image(image, passesEarly ? $0.passingEarly : $0)
      }
    case .postgres:
      // A kind's place decides its draws, so a later kind comes last.
      let faults = ServerFault.allCases.filter { $0 != .unobserved } + [.unobserved]
      return faults.map { .postgres($0 == .damage ? copies.own : server, $0) }
    case .varnish: return CacheFault.allCases.map { .varnish(host, $0) }
    case .haproxy: return BalancerFault.allCases.map { .haproxy(host, $0) }
    case .firewall: return FirewallFault.allCases.map { .firewall(machine, $0) }
    case .clients: return ClientFault.allCases.map { .clients(victim, $0) }
    case .file: return FileFault.allCases.map { .file(machine, $0) }
    case .mount: return MountFault.allCases.map { .mount(host, $0) }
    case .repository: return RepositoryFault.allCases.map { .repository($0) }
    case .restore: return [.restore(.all)]
    case .deploy: return requests([deployment])
    case .scale: return requests([.scale(dice.below(8, "tasks"))])
    case .redeploy:
      return requests([.redeploy(replicas: dice.isOne(in: 4, "stated") ? 1 + dice.below(4, "tasks") : nil)])
    case .rollback: return requests([.rollBack])
    case .rollbackStack: return requests([.rollBackStack])
    case .restartService: return requests([.restart])
    case .promote: return requests([.promote])
    case .takeOver: return requests([.takeOver(firstMachines[firstMachines.count - 1])])
    case .purge:
      return requests([
        .purge(path: "/news", pages: dice.pick([nil, 20], "pages")),
        .purgeBy(dice.pick(PurgeWay.allCases, "way"), path: "/events"),
      ])
    case .drain:
      return requests([.drain(dice.isOne(in: 8, "any") ? anyMachine : machine), .evacuate(machine)])
    case .activate: return requests([.activate(machine)])
    case .label: return requests([.label(machine, isExcluded: true)])
    case .forget: return requests([.forget(machine)])
    case .replace: return requests([.replace(anyMachine)])
    case .add: return requests([.add(anyMachine)])
    case .remove:
      let witness = Target.named(site.nodes[site.nodes.count - 1].name)
      return requests([.remove(dice.pick([anyMachine, witness], "removed"))])
    case .release: return requests([.release])
    case .shared: return requests(SharingRequest.allCases.map { .shared($0) })
    case .exports: return requests(ExportRequest.allCases.map { .exports($0) })
    case .admin, .deployer: return requests([.team(teamRequest(by: verb))])
    case .route: return requests(RouteRequest.allCases.map { .route($0) })
    case .network: return requests(NetworkRequest.allCases.map { .network($0) })
    case .database: return requests(DatabaseOperation.allCases.map { .database($0, of: database) })
    case .volume: return requests(VolumeOperation.allCases.map(request))
    case .stack: return requests(StackOperation.Word.allCases.map(request))
    case .cluster:
      let stack = isOfLayout ? VolumeLayout.stackName : database
      return requests(ClusterRequest.allCases.map { .cluster($0, of: $0.namesStack ? stack : nil) })
    case .operation: return requests([.cancel(nil)])
    case .tolerance:
      let others = [600, 600, 600, 2_000, 5_000, 5_000, 10_000].filter { $0 != site.toleranceMilliseconds }
      return requests([.tolerance(.milliseconds(dice.pick(others, "tolerance")))])
    }
  }

  // MARK: Targets

  var anyMachine: Target { .named(dice.pick(site.nodes, "any machine").name) }

  /// The machines that get the databases: the first of each data zone.
  var firstMachines: [Target] {
    site.dataZones.compactMap { zone in site.nodes.first { $0.zone == zone }.map { .named($0.name) } }
  }

  var copies: (own: Target, other: Target?) {
    let own = dice.pick(firstMachines, "copy")
    return (own, firstMachines.first { $0 != own })
  }

  private var primary: Target { database.map { .primaryOf($0) } ?? .primary }
  private var secondary: Target {
    site.nodes.count == 1 ? machine : database.map { .secondaryOf($0) } ?? .secondary
  }
  var server: Target { dice.pick([primary, secondary, .all], "server") }
  private var host: Target { dice.isOne(in: 3, "all hosts") ? .all : machine }
  private var victims: Target { dice.isOne(in: 6, "all machines") ? .all : victim }

  private var victim: Target {
    let zone = Target.named(dice.pick(site.zones, "zone"))
    let follower = site.nodes.count == 1 ? machine : .follower
    return [machine, zone, .leader, primary, secondary, follower][
      dice.weighted([4, 3, 5, 4, 2, 1], "victim")]
  }

  /// The link of a fault. Most are between the data zones, which carry the site's own traffic too.
  private var link: (from: Target, to: Target) {
    let names = dice.isOne(in: 3, "any link") ? site.nodes.map(\.name) : site.dataZones
    let from = dice.below(names.count, "from")
    let to = (from + 1 + dice.below(max(1, names.count - 1), "to")) % names.count
    return (.named(names[from]), .named(names[to]))
  }

  // MARK: Arguments

  /// The length of a fault: from 50 ms to 20 s, short ones as likely as long ones. Half grow with the
  /// tolerance, so that failovers stay common.
  var length: Int {
    let scale = dice.pick([50, 200, 500, 1_000, 2_000, 5_000, 10_000], "scale")
    return scale + dice.below(scale, "length") + (dice.isOne(in: 2, "extended") ? site.extraMilliseconds : 0)
  }

  var deployment: Operation { .deploy(image: image, order: dice.pick([.startFirst, .stopFirst], "order")) }
  var image: String { dice.pick(["shop:2", "shop:3", "shop:4"], "image") }
  private var direction: Direction { dice.pick([.oneWay, .bothWays], "direction") }

  private var quality: LinkQuality {
    LinkQuality(
      delay: .milliseconds(dice.pick([1, 20, 100], "delay")),
      jitter: .milliseconds(dice.pick([0, 20, 200], "jitter")),
      lost: dice.pick([0, 10_000, 100_000, 400_000], "loss"),
      duplicated: dice.pick([0, 10_000, 200_000], "duplication"),
      reordered: dice.pick([0, 10_000, 200_000], "reordering"))
  }

  private func incident(_ fault: ClockFault) -> Incident {
    switch fault {
    case .jump: .clockJump(victim, .milliseconds(length * dice.pick([1, 10, 1_000], "jump")))
    case .drift:
      .clockDrift(
        anyMachine, partsPerMillion: dice.pick([-50_000, -1_000, -200, 200, 1_000, 50_000], "drift"))
    case .wall:
      .wallClock(
        anyMachine, Duration(nanoseconds: Int64(length) * dice.pick([-1, 1], "sign") * 3_600_000_000))
    }
  }

  /// Whether the episode is about the stack `files`, and not the store.
  private var isOfLayout: Bool { site.layout != nil && !(site.hasStore && dice.isOne(in: 3, "store")) }

  func request(_ operation: VolumeOperation) -> Operation {
    var subject: String?
    if let layout = site.layout, isOfLayout, !operation.isOnlyForStore {
      let member = dice.pick(layout.members, "service")
      subject = operation.namesService ? member.name : dice.pick(member.uses, "volume").volume
    }
    return .volume(
      operation, of: subject, on: operation.takesNode && dice.isOne(in: 3, "node") ? machine : nil)
  }

  func request(_ word: StackOperation.Word) -> Operation {
    switch word {
    case .deploy: .stack(.deploy(site.layout(after: site.layout, dice)))
    case .rollback:
      .stack(.rollBack(service: dice.pick((site.layout ?? site.firstLayout).members, "service").name))
    case .remove: .stack(.remove)
    case .scale:
      .stack(
        .scale(
          service: dice.pick((site.layout ?? site.firstLayout).members, "service").name,
          replicas: dice.pick([0, 2, 2, 3], "replicas")))
    }
  }
}
