import Cluster
import Timing

/// Draws the setup of a scenario: machines, stacks, settings, links and load.
struct SiteDrawing: Sendable {
  typealias Key = Scenario.ScenarioSetting.Key

  /// The tolerances, in milliseconds.
  private static let tolerances = [600, 600, 600, 600, 2_000, 5_000, 5_000, 5_000, 5_000, 5_000]

  let dice: Dice
  let nodes: [Scenario.Participant]
  private(set) var settings: [Scenario.ScenarioSetting] = []
  /// The stack `files` as it is first deployed.
  private(set) var layout: VolumeLayout?
  /// Whether the run begins with faults that the cluster must tolerate.
  private(set) var hasShortFaults = false

  init(seed: UInt64, variant: Int = 0, limits: Scenario.Limits) {
    let dice = Dice(chance: Chance(seed), domain: .scenario, salt: UInt64(variant))
    let zones = ["abc", "ab", "a", "aabbc", "abccc"][dice.weighted([66, 17, 12, 3, 2], "nodes")]
    self.dice = dice
    nodes = limits.nodes ?? zones.enumerated().map { .init(name: "m\($0 + 1)", zone: String($1)) }
    // A setting may depend on those before it.
    for key in Key.allCases {
      guard let (odds, values) = choices(for: key), dice.isOne(in: odds, key.rawValue) else { continue }
      let setting = dice.pick(values, key.rawValue, 1)
      if limits.allowsSetting(setting) { settings.append(setting) }
    }
    // Another pace would stretch them beyond the tolerance.
    hasShortFaults =
      toleranceMilliseconds > 1_000 && limits.pace == 1 && !dice.isOne(in: 4, "no short faults")
    guard dice.isOne(in: 4, "layout") else { return }
    let first = firstLayout
    if limits.allowsIncident(.operate(.stack(.deploy(first)), via: nil)) { layout = first }
  }

  /// Adds shared volumes and the settings that they need. All other draws of the site stay as they are.
  mutating func addSharing(mayBeFromStart: Bool) {
    if !has(.network) { settings.append(.network) }
    if !hasStore { settings.append(.volume) }
    settings.append(
      .sharing(mayBeFromStart && dice.isOne(in: 2, "shared from the start") ? .fromStart : .later))
  }

  func has(_ key: Key) -> Bool { settings.contains { $0.key == key } }

  /// Whether the managers begin with the previous release.
  var hasUpgrade: Bool { has(.program) }

  var hasStore: Bool { has(.volume) || has(.events) }
  var zones: [String] { Set(nodes.map(\.zone)).sorted() }
  var dataZones: [String] { Array(zones.prefix(2)) }
  var dataNodes: [Scenario.Participant] { nodes.filter { nodes.count < 3 || $0.zone != nodes.last?.zone } }

  var toleranceMilliseconds: Int {
    for case .tolerance(let time) in settings { return time.milliseconds }
    return 600
  }

  /// How much later than at the shortest tolerance a silent node is given up.
  var extraMilliseconds: Int { toleranceMilliseconds - 600 }

  /// The time by which the rounds of `ScheduleDrawing.shortFaults` are over, in milliseconds.
  func endOfShortFaults(rounds: Int) -> Int { 3_000 + rounds * (toleranceMilliseconds + 1_500) }

  /// The further stacks, each of which has a database of its name.
  var stackNames: [String] {
    for case .stacks(let stacks) in settings { return stacks.map(\.name.rawValue) }
    return []
  }

  /// One run in `odds` has one of the values; nil if the site rules the setting out.
  private func choices(for key: Key) -> (odds: Int, values: [Scenario.ScenarioSetting])? {
    switch key {
    case .program: (6, [.program(.previous)])
    case .noWitness: nodes.count < 3 ? (1, [.noWitness]) : nil
    case .snapshotEntries: (2, [20, 50, 200].map { .snapshotEntries($0) })
    case .entriesKept: has(.snapshotEntries) ? (1, [0, 5, 20, 100].map { .entriesKept($0) }) : nil
    case .chunkBytes: (3, [.chunkBytes(2_000), .chunkBytes(20_000)])
    case .inFlight: (4, [1, 2, 8].map { .inFlight($0) })
    case .uncommittedBytes: (6, [.uncommittedBytes(1_000), .uncommittedBytes(10_000)])
    case .transferAfter: (3, [200, 1_000, 60_000].map { .transferAfter(.milliseconds($0)) })
    case .rebalanceAfter: (3, [500, 2_000, 10_000].map { .rebalanceAfter(.milliseconds($0)) })
    case .relaxAfter: (3, [.relaxAfter(nil), .relaxAfter(.milliseconds(200)), .relaxAfter(.seconds(5))])
    case .replicas: (2, [1, 1, 2, 2, 2, 4, 5, 6].map { .replicas($0) })
    case .agents: (6, [.agents])
    case .jobs: (6, (1...4).map { .jobs($0) })
    case .volume: (3, [.volume])
    case .probe: (4, [.probe])
    case .network: (4, [.network])
    case .cron: (6, CronOverlap.allCases.map { .cron($0) })
    case .events: (10, [.events])
    case .commands: (10, [.commands])
    case .dependent: has(.commands) ? (2, [.dependent]) : nil
    case .awaited: has(.dependent) ? (2, [.awaited]) : nil
    case .certificate: (12, [.certificate(.seconds(30))])
    // The certificate's proxy publishes port 443.
    case .routes: has(.network) && !has(.certificate) ? (2, [.routes]) : nil
    case .stacks: (4, [.stacks(stacks)])
    case .ingress: (4, [.ingress])
    case .proxy: has(.ingress) ? (2, [.proxy]) : nil
    case .provider: has(.proxy) ? (3, [.provider(.seconds(1)), .provider(.seconds(6))]) : nil
    case .addressInUse: has(.ingress) ? (6, [.addressInUse(.seconds(2))]) : nil
    case .mortalGuards: has(.ingress) ? (5, [.mortalGuards]) : nil
    case .tolerance: (1, Self.tolerances.map { .tolerance(.milliseconds($0)) })
    case .rehearsal: (12, [.rehearsal])
    case .ploneCheck: (12, [.ploneCheck])
    // Only a site with routes can protect one.
    case .deployers: (has(.routes) ? 2 : 6, [.deployers])
    case .tightMemory: (8, [.tightMemory])
    case .latePorts: has(.network) ? (2, [.latePorts]) : nil
    case .scheduler: (5, SchedulerKind.allCases.map { .scheduler($0) })
    case .anonymousVolumes: (4, [.kept, .kept, .kept, .disposable].map { .anonymousVolumes($0) })
    case .purger: has(.network) ? (3, [.purger]) : nil
    // See `addSharing`.
    case .sharing: nil
    }
  }

  /// More than half of these stacks have their primary in another zone than the example's.
  private var stacks: [SiteStack] {
    SiteStack.Name.allCases.prefix(dice.isOne(in: 5, "all stacks") ? .max : 1).map { name in
      let own = dice.own(name.rawValue)
      return SiteStack(
        name, zones: own.isOne(in: 2, "reversed") ? .reversed : own.pick(SiteStack.Zones.allCases, "zones"),
        isSingle: own.isOne(in: 4, "single"))
    }
  }

  var links: [Scenario.LinkRule] {
    let pairs: [[(String, String)]] = [[], [("c", "a"), ("c", "b")], [("b", "a")]]
    return pairs[dice.weighted([60, 20, 20], "links")].filter { zones.contains($0.0) }.map { from, to in
      let own = dice.own("link to \(to)")
      let quality = LinkQuality(
        delay: .milliseconds(own.pick([1, 2, 10, 30], "delay")),
        jitter: .milliseconds(own.pick([0, 1, 10], "jitter")), lost: own.pick([0, 0, 1_000, 10_000], "loss"),
        duplicated: own.pick([0, 0, 10_000], "duplication"),
        reordered: own.pick([0, 0, 10_000], "reordering"))
      return Scenario.LinkRule(from: .named(from), to: .named(to), direction: .bothWays, quality: quality)
    }
  }

  func load(until end: Duration) -> Scenario.Load {
    var load = Scenario.Load()
    load.clients = 2 + dice.below(7, "clients")
    load.requestsPerSecond = [2, 5, 10, 20, 60][dice.weighted([30, 40, 20, 7, 3], "rate")]
    load.mix = Scenario.Load.Kind.allCases.compactMap { kind in
      let weights: [UInt64] =
        switch kind {
        case .insert: [20, 60, 100]
        case .purge: [5, 20, 60]
        case .read: [0, 5, 15]
        // These requests stop containers and move primaries, which would excuse the harm of any fault.
        case _ where hasShortFaults: [0]
        case .scale: [0, 0, 2, 8]
        case .deploy: [0, 0, 0, 0, 1, 3]
        case .promote, .drain, .forget: [0, 0, 0, 0, 0, 0, 0, 1]
        }
      let weight = dice.pick(weights, "weight of \(kind.rawValue)")
      return weight > 0 ? Scenario.Load.Share(kind: kind, weight: weight) : nil
    }
    load.until = end
    return load
  }
}
