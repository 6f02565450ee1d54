import Cluster
import Raft
import Testing

/// Plays random intents. The checks do not use the policy's own types: they render each task as a node would, and keep a
/// model of the nodes' volumes.
private struct Game {
  private static let stacks = ["shop", "shop_prod", "blog"]
  /// The plain deployer `ci-STACK` has that stack.
  private static let operators = ["ana", "ben", "eve"] + stacks.map { "ci-\($0)" }
  private static let volumes = [
    "shop_data", "shop_v", "shop_v2", "shop_prod_data", "blog_data", "shop_v{{.Task.Slot}}",
    "{{.Service.Name}}",
    #"shop_p {{- "rod_data"}}"#, #"{{index .Service.Labels "v"}}"#,
    disguised,
  ]
  /// Only deployers try it. From an admin, a name that differs by task takes no name from a stack with a longer prefix.
  private static let disguised = #"shop_{{if eq .Task.Slot "2"}}prod_data{{else}}x{{end}}"#
  private static let secrets = ["shop_key", "shop_prod_key", "blog_key"]

  private var replica = Replica(withRolesAt: .current)
  private var generator: SplitMix64
  /// The stacks that have mounted each volume.
  private var users: [String: Set<String>] = [:]
  private var hostVolumes: Set<String> = []
  private(set) var deployerOutcomes: [Outcome] = []

  /// Whether the stacks declare backups of their volumes, and operators run them.
  private let hasBackups: Bool
  private(set) var deployerRuns = 0

  init(seed: UInt64, hasBackups: Bool) {
    self.hasBackups = hasBackups
    generator = SplitMix64(seed: seed)
    if hasBackups { _ = replica.apply(.register(described("b"))) }
    for stack in Self.stacks {
      replica.accept(.access(.grant(operator: "ci-\(stack)", Grant(.deployer, stacks: [stack]), key: nil)))
    }
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value {
    values[Int.random(in: values.indices, using: &generator)]
  }

  private mutating func chance(oneIn count: Int) -> Bool { Int.random(in: 0..<count, using: &generator) == 0 }

  private mutating func service(of stack: String, isAdmin: Bool) -> Service {
    var service = Service(name: "web", template: template(pick(["web:1", "web:2"])))
    service.update.failureAction = pick([.pause, .rollBack])
    service.labels = [Setting("v", pick(["shop_data", "shop_prod_data", "blog_data"]))]
    if chance(oneIn: 10) { service.labels.insert(Setting("tercet.cache", "true"), at: 0) }
    if chance(oneIn: 2) {
      let options = chance(oneIn: 6) ? [Setting("device", "/etc")] : []
      var source = chance(oneIn: 3) ? "\(stack)_data" : pick(Self.volumes)
      if isAdmin, source == Self.disguised { source = "shop_x" }
      service.template.mounts = [
        Mount(kind: .volume(driverOptions: options), source: source, target: "/data")
      ]
    }
    if chance(oneIn: 10) { service.template.mounts.append(Mount(kind: .bind, source: "/", target: "/host")) }
    if chance(oneIn: 10) { service.template.addedCapabilities = ["SYS_ADMIN"] }
    if chance(oneIn: 5) { service.template.networks = [pick(Self.stacks) + "_default"] }
    if chance(oneIn: 4) {
      service.template.secrets = [SecretMount(SecretID(.secret, pick(Self.secrets)), target: "/key")]
    }
    return service
  }

  private mutating func intent(on stack: String, isAdmin: Bool) -> Intent {
    let name = ServiceName(stack: stack, service: "web")
    if hasBackups, chance(oneIn: 3) { return .volume(volumeChange(on: stack)) }
    switch Int.random(in: 0..<20, using: &generator) {
    case 0..<2: return .rollBack(name)
    case 2: return .rollBackStack(stack)
    case 3: return .restart(name)
    case 4: return .scale(name, replicas: pick([1, 2]))
    case 5: return .remove(stack: stack)
    case 6: return .access(.revoke(operator: pick(["ana", "ben", "eve"])))
    case 7:
      return .access(
        .grant(operator: pick(["ana", "ben", "eve"]), pick([.admin, .admin, Grant(.viewer)]), key: "k"))
    default:
      var deployed = Stack(name: stack, services: [service(of: stack, isAdmin: isAdmin)])
      let version = pick(["1", "2"])
      let id = SecretID(.secret, chance(oneIn: 8) ? pick(Self.secrets) : "\(stack)_key")
      if chance(oneIn: 2) {
        deployed.secrets = [
          SecretDefinition(id, version: version, content: SecretContent(Array(version.utf8)))
        ]
      }
      if hasBackups { deployed.volumes = declarations(for: deployed, isAdmin: isAdmin) }
      return .deploy(deployed)
    }
  }

  /// A deployer mostly repeats what is deployed, and otherwise changes one key.
  private mutating func declarations(for stack: Stack, isAdmin: Bool) -> [VolumeSpecification]? {
    let deployed = replica.state.volumes.specifications(ofStack: stack.name)
    guard isAdmin ? deployed == nil || chance(oneIn: 3) : chance(oneIn: 3) else { return deployed }
    let settings = (try? Schedule("@daily")).map { BackupSettings(repository: "/backups", schedule: $0) }
    var volume =
      deployed?.first ?? VolumeSpecification(name: "data", source: "\(stack.name)_data", backup: settings)
    switch Int.random(in: 0..<12, using: &generator) {
    case 0: volume.source = pick(["shop_data", "shop_prod_data", "blog_data"])
    case 1: volume.backup?.repository = pick(["/etc", "/backups"])
    case 2: volume.backup?.passphraseSecret = pick(Self.secrets)
    case 3: volume.backup?.authorityFile = "/etc/shadow"
    case 4: volume.procedure.before = ["true"]
    case 5: volume.procedure.check = ["true"]
    case 6: volume.procedure.stops.toggle()
    case 7: volume.backup = volume.backup == nil ? settings : nil
    case 8: return nil
    default: break
    }
    return [volume]
  }

  private mutating func volumeChange(on stack: String) -> VolumeChange {
    var request = BackupRequest(pick([.backup, .drill, .restore]))
    request.node = chance(oneIn: 6) ? "b" : nil
    switch Int.random(in: 0..<10, using: &generator) {
    case 0: return .move(ServiceName(stack: stack, service: "web"), to: nil)
    case 1: return .hold(stack: stack, chance(oneIn: 4))
    case 2:
      return .endStep(
        replica.state.volumes["\(stack)/data"]?.backups.run?.stepID ?? "", .init(.succeeded, ""))
    case 3...5: return .backup("\(stack)/data", .cancel)
    default: return .backup("\(stack)/data", .begin(request))
    }
  }

  /// A plain deployer changes no declaration but by removing its stack, and runs only what concerns its own volume.
  private mutating func volumeViolations(of intent: Intent, by own: String, in before: State) -> [String] {
    func declared(_ state: State) -> [VolumeSpecification] {
      state.volumes.values.filter {
        $0.specification.backup != nil && replica.state.stacks.contains($0.stack)
      }
      .map(\.specification)
    }
    guard declared(before) == declared(replica.state) else { return ["\(intent.summary) changes a backup"] }
    guard case .volume(let change) = intent else { return [] }
    guard case .backup(let name, let order) = change, let volume = before.volumes[name], volume.stack == own,
      isOwn("volume \(volume.specification.source)", of: own, in: before)
    else { return ["\(intent.summary) is not for ci-\(own)"] }
    guard case .begin(let request) = order else { return [] }
    deployerRuns += 1
    return request.node == nil ? [] : ["ci-\(own) has named a node"]
  }

  /// Such as `volume shop_data`, for the tasks of the stack's present revision.
  private func reach(of stack: String, in state: State) -> Set<String> {
    let name = ServiceName(stack: stack, service: "web")
    guard let service = state.services[name]?.specification else { return [] }
    var reach = Set(service.template.addedCapabilities.map { "privilege \($0)" })
    if state.isCache(name) { reach.insert("privilege cache") }
    reach.formUnion(service.template.networks(inStack: stack).map { "network \($0)" })
    reach.formUnion((service.template.secrets ?? []).map { "secret \($0.id.name)" })
    for slot in 1...2 {
      let task = DesiredTask(id: TaskID(9), service: name, slot: slot, node: "a", revision: 1, attempt: 0)
      for mount in service.template.filled(for: task, on: described("a"), serviceLabels: service.labels)
        .mounts
      {
        reach.insert(mount.kind == .bind ? "privilege \(mount.source)" : "volume \(mount.source)")
        if case .volume(let options) = mount.kind, !options.isEmpty { reach.insert("driver \(mount.source)") }
      }
    }
    return reach
  }

  private func isOwn(_ item: String, of stack: String, in state: State) -> Bool {
    let parts = item.split(separator: " ").map(String.init)
    let hasPrefix = Self.stacks.filter { parts[1].hasPrefix($0 + "_") }.max { $0.count < $1.count } == stack
    switch parts[0] {
    case "network": return hasPrefix
    case "secret": return state.secrets[SecretID(.secret, parts[1])]?.stack.map { $0 == stack } ?? hasPrefix
    case "volume":
      return hasPrefix && !hostVolumes.contains(parts[1])
        && users[parts[1], default: []].isSubset(of: [stack])
    default: return false
    }
  }

  private static func advance(_ stack: String, _ event: RolloutEvent, in replica: inout Replica) {
    let name = ServiceName(stack: stack, service: "web")
    guard let service = replica.state.services[name] else { return }
    if case .rollBack = event, service.specification.update.failureAction != .rollBack { return }
    let intent = Intent.rollout(name, revision: service.revision, event)
    _ = replica.apply(
      Proposal(request: nil, origin: "controller/a", wallClockMilliseconds: 1_000, intent: intent))
  }

  /// Returns the violations of one step.
  mutating func step() -> [String] {
    let author = pick(Self.operators)
    let own = author.hasPrefix("ci-") ? String(author.dropFirst(3)) : nil
    let target = chance(oneIn: 10) ? pick(Self.stacks) : own ?? pick(Self.stacks)
    let intent = intent(on: target, isAdmin: own == nil)
    let before = replica.state
    // An intent that starts no update is not to blame for the rollback of one that runs.
    var failedAnyway = replica
    switch intent {
    case .volume, .scale: Self.advance(target, .rollBack(reason: "it failed"), in: &failedAnyway)
    default: break
    }
    let outcome = replica.apply(intent, by: author)
    var violations: [String] = []
    if own != nil { deployerOutcomes.append(outcome) }
    if let own, hasBackups, !outcome.isRefused {
      violations += volumeViolations(of: intent, by: own, in: before)
    }
    if own != nil, !outcome.isRefused {
      var failed = replica
      Self.advance(target, .rollBack(reason: "it failed"), in: &failed)
      for (state, before) in [(replica.state, before), (failed.state, failedAnyway.state)] {
        for stack in Self.stacks {
          let name = ServiceName(stack: stack, service: "web")
          guard state.services[name]?.specification != before.services[name]?.specification else { continue }
          let gained = reach(of: stack, in: state).subtracting(reach(of: stack, in: before))
          violations += gained.filter { stack != own || !isOwn($0, of: stack, in: before) }.map {
            "\(author): \(intent.summary) gives \(stack) \($0)"
          }
        }
      }
    }
    let admins = ["ana", "ben", "eve"].filter {
      replica.state.access.grant(of: $0, key: "k", needsRecord: false) == .admin
    }
    if admins.isEmpty { violations.append("\(author): \(intent.summary) leaves no admin") }
    noteVolumes(of: target)
    let event = pick([RolloutEvent.completed, .completed, .paused(reason: "x"), .rollBack(reason: "x")])
    if chance(oneIn: 2) { Self.advance(target, event, in: &replica) }
    noteVolumes(of: target)
    return violations
  }

  private mutating func noteVolumes(of stack: String) {
    for item in reach(of: stack, in: replica.state) {
      let name = String(item.dropFirst("volume ".count))
      if item.hasPrefix("volume ") { users[name, default: []].insert(stack) }
      if item.hasPrefix("driver ") { hostVolumes.insert(name) }
    }
  }
}

@Suite("Random intents of admins and deployers")
struct PolicyPropertyTests {
  @Test("a plain deployer reaches only its own stack's volumes and backups, and no path of the host")
  func volumeBackups() {
    var runs = 0
    for seed in 1...30 as ClosedRange<UInt64> {
      var game = Game(seed: seed, hasBackups: true)
      for step in 1...100 {
        let violations = game.step()
        #expect(violations == [], "seed \(seed), step \(step)")
      }
      runs += game.deployerRuns
    }
    #expect(runs > 0)
  }

  @Test("a plain deployer gains no privilege and no other stack's object, and one admin always remains")
  func randomIntents() {
    var outcomes: [Outcome] = []
    for seed in 35...46 as ClosedRange<UInt64> {
      var game = Game(seed: seed, hasBackups: false)
      for step in 1...100 {
        let violations = game.step()
        #expect(violations == [], "seed \(seed), step \(step)")
      }
      outcomes += game.deployerOutcomes
    }
    // A policy that refuses everything would pass too.
    #expect(outcomes.count { $0 == .accepted } > outcomes.count / 4)
    #expect(outcomes.count(where: \.isRefused) > outcomes.count / 4)
  }
}
