import Cluster
import Timing

/// Draws the episodes of a scenario, and when they happen. Times are in milliseconds.
///
/// Each seed enables a random subset of the kinds of incidents, so that those few meet each other often, and none is
/// always masked by another (Groce et al., "Swarm Testing", 2012).
struct ScheduleDrawing: Sendable {
  /// A kind of incident that the site and the limits allow.
  private struct Kind {
    var verb: Verb
    /// The position among the verb's incidents.
    var place: Int
    var role: Episode.Role
    var weight: UInt64
    var disrupts: Bool
    var isPassing: Bool
    var isEnabled: Bool
  }

  private let site: SiteDrawing
  private let limits: Scenario.Limits
  private let dice: Dice
  private let kinds: [Kind]
  /// The end of the `shortFaults`; zero without them.
  private let openingStart: Int
  /// The end of the `opening`.
  private let start: Int
  /// The other episodes begin within this time after it.
  private let span: Int

  init(site: SiteDrawing, limits: Scenario.Limits) {
    let dice = site.dice.own("schedule")
    self.site = site
    self.limits = limits
    self.dice = dice
    // A site of several parts has more ways to fall apart.
    let hasOpening = site.nodes.count > 2 && dice.below(12, "opening") < (site.has(.stacks) ? 7 : 1)
    openingStart = site.hasShortFaults ? site.endOfShortFaults(rounds: 2) : 0
    start = openingStart + (hasOpening ? (28_000 + site.extraMilliseconds) / limits.pace : 0)
    span = dice.isOne(in: 20, "long") ? 80_000 : hasOpening ? 8_000 : 20_000
    let sample = EpisodeDrawing(site: site, dice: dice)
    let share = dice.pick([2, 3, 6], "share")
    kinds = Verb.allCases.flatMap { verb in
      sample.incidents(of: verb).enumerated().compactMap { place, incident -> Kind? in
        guard limits.allowsIncident(incident), let episode = sample.episode(around: incident) else {
          return nil
        }
        return Kind(
          verb: verb, place: place, role: episode.role, weight: episode.weight,
          disrupts: episode.role == .fault && !incident.disrupted.isEmpty,
          isPassing: episode.role == .fault && [.passing, .slowness].contains(incident.severity),
          // The heaviest kinds are left out less often.
          isEnabled: episode.role == .loss
            || dice.below(8, verb.rawValue, UInt64(place)) < min(7, share + Int(episode.weight / 12)))
      }
    }
  }

  var length: Duration { duration(start + span + 3_000) }

  private var hasLoss: Bool { dice.isOne(in: 2, "loss") }

  private func duration(_ time: Int) -> Duration { .milliseconds(time * limits.pace) }

  func steps(after featured: Episode?) -> [Scenario.Step] {
    // Few faults let long operations finish; few requests leave the time to the faults.
    let (faults, requests) = dice.pick([(0, 6), (1, 5), (1, 5), (3, 3), (7, 1)], "mix")
    let scale = max(1, span / 25_000)
    let roles: [Episode.Role] =
      (featured?.role != .loss && hasLoss ? [.loss] : [])
      + Array(repeating: .fault, count: faults * scale)
      + Array(repeating: .request, count: requests * scale - (featured == nil ? 0 : 1))
    var timed =
      shortFaults(rounds: 2) + opening + (site.layoutDeployment?.steps(from: start) ?? []) + upgrades
    // No further episode has a step before this time.
    var calm = featured.map { $0.lead + (site.layout == nil ? 500 : 2_000) } ?? 0
    timed += featured?.steps(from: start + calm) ?? []
    timed += sharingSteps(from: start + calm)
    for (number, role) in roles.enumerated() {
      let drawing = EpisodeDrawing(site: site, dice: dice.own("episode", number))
      guard var episode = draw("first", drawing, { $0.role == role }) else { continue }
      episode.steps += overlap(with: episode, drawing) + interruption(of: episode, drawing)
      // In some runs the episodes come in pairs.
      let own = dice.own("beginning", dice.isOne(in: 3, "pairs") ? number / 2 : number)
      let earliest = calm + 1_000 + episode.lead
      let time = earliest + own.below(max(1, span - earliest), "time") + drawing.dice.below(500, "offset")
      timed += episode.steps(from: start + (episode.needsCalm ? earliest : time))
      if episode.needsCalm { calm = earliest }
    }
    return ended(timed)
  }

  private func sharingSteps(from earliest: Int) -> [Episode.Step] {
    var drawing = EpisodeDrawing(site: site, dice: dice.own("sharing"), isOfExample: true)
    return drawing.sharingEpisodes.enumerated().flatMap { number, episode -> [Episode.Step] in
      drawing.dice = dice.own("sharing episode", number)
      var episode = episode
      episode.steps += overlap(with: episode, drawing) + interruption(of: episode, drawing)
      return episode.steps(from: earliest + 1_000 + episode.lead + drawing.dice.below(12_000, "time"))
    }
  }

  /// An episode of an enabled kind, or of any if none of those fits.
  private func draw(_ name: String, _ drawing: EpisodeDrawing, _ fits: (Kind) -> Bool) -> Episode? {
    var fitting = kinds.filter(fits)
    if fitting.contains(where: \.isEnabled) { fitting.removeAll { !$0.isEnabled } }
    for attempt in 0..<4 where !fitting.isEmpty {
      var own = drawing
      own.dice = drawing.dice.own(name, attempt)
      let kind = fitting[own.dice.weighted(fitting.map(\.weight), "kind")]
      let episode = own.episode(around: own.incidents(of: kind.verb)[kind.place])
      if episode?.steps.flatMap(\.incidents).allSatisfy(limits.allowsIncident) == true { return episode }
    }
    return nil
  }

  // MARK: Episodes that meet

  /// Another request while the episode is under way. Half are drains, which concern every operation on their node.
  private func overlap(with episode: Episode, _ drawing: EpisodeDrawing) -> [Episode.Step] {
    guard drawing.dice.isOne(in: episode.role == .request ? 2 : 5, "overlap") else { return [] }
    let drains = drawing.dice.isOne(in: 2, "drains")
    let other = draw("overlap", drawing) {
      $0.role == .request && (!drains || ($0.verb, $0.place) == (.drain, 0))
    }
    return other?.steps(from: drawing.dice.below(anyOf: [500, 3_000], "time of the overlap")) ?? []
  }

  /// A fault in one of the episode's moments, or soon after one of its requests.
  private func interruption(of episode: Episode, _ drawing: EpisodeDrawing) -> [Episode.Step] {
    let dice = drawing.dice
    guard episode.role != .fault || !episode.moments.isEmpty,
      dice.below(4, "interruption") < (episode.role == .request && episode.moments.isEmpty ? 2 : 3),
      let fault = draw("interruption", drawing, \.disrupts)
    else { return [] }
    guard !episode.moments.isEmpty, fault.lead == 0 else {
      let others = episode.steps.filter { $0.time < 15_000 && $0.incidents.contains(where: \.isRequest) }
      let time = dice.pick([0] + others.map(\.time), "interrupted step")
      return fault.steps(from: time + fault.lead + dice.below(anyOf: [30, 500, 2_000, 5_000], "delay"))
    }
    var steps = fault.steps(from: 1_000)
    steps[0].time = 0
    steps[0].wait = dice.pick(episode.moments, "moment")
    return steps
  }

  // MARK: The frame

  /// Rounds of one or two faults, which meet a calm cluster and end a second before the tolerance, or earlier.
  func shortFaults(rounds: Int) -> [Episode.Step] {
    guard site.hasShortFaults else { return [] }
    let longest = site.toleranceMilliseconds - 1_000
    return (0..<rounds).flatMap { round -> [Episode.Step] in
      let drawing = EpisodeDrawing(site: site, dice: dice.own("short faults", round))
      let time = 1_500 + dice.below(500, "first short fault") + round * (longest + 2_500)
      let length = drawing.dice.isOne(in: 3, "shorter") ? 1 + drawing.dice.below(longest, "length") : longest
      let first = draw("first", drawing) { $0.isPassing && (round > 0 || $0.disrupts) }
      let second = drawing.dice.isOne(in: 3, "two") ? draw("second", drawing, \.isPassing) : nil
      let faults = zip(
        [time, time + drawing.dice.below(length, "offset")], [first, second].compactMap(\.self))
      return faults.map { Episode.Step(time: $0, incidents: $1.steps[0].incidents) }
        + [Episode.Step(time: time + length, incidents: [.restore(.all)])]
    }
  }

  /// One fault alone, for long enough that the site must be served in spite of it. Most are cuts, in which all machines
  /// go on and have to agree on one side.
  private var opening: [Episode.Step] {
    guard start > openingStart else { return [] }
    let drawing = EpisodeDrawing(site: site, dice: dice.own("opening"))
    let cuts = !dice.isOne(in: 6, "any opening")
    guard let fault = draw("first", drawing, { cuts ? $0.verb == .cut : $0.disrupts }) else { return [] }
    return [
      .init(time: openingStart + (start - openingStart) / 6, incidents: fault.steps[0].incidents),
      .init(time: start, incidents: [.restore(.all)]),
    ]
  }

  /// The managers get the current program one after another. Before that, one may get it and be taken back.
  private var upgrades: [Episode.Step] {
    guard site.hasUpgrade else { return [] }
    var steps: [Episode.Step] = site.nodes.map {
      .init(
        time: start + 5_000 + dice.own($0.name).below(span - 5_000, "upgrade"),
        incidents: [.install(.named($0.name), .current)])
    }
    guard site.nodes.count > 1, dice.isOne(in: 3, "canary") else { return steps }
    let canary = Target.named(dice.pick(site.nodes, "canary's machine").name)
    steps.append(.init(time: start + 500, incidents: [.install(canary, .current)]))
    steps.append(
      .init(
        time: start + 500 + dice.below(4_000, "canary's end"), incidents: [.install(canary, .previous)]))
    return steps
  }

  /// Faults of one machine that begin before the others end, and never end themselves. More of them follow, for longer
  /// than any bound of `Invariant.siteIsServed`. Nil for most runs.
  func neverHealing(_ steps: [Scenario.Step]) -> [Scenario.Step]? {
    guard limits.allowsLastingFaults, site.nodes.count > 2, !hasLoss, dice.isOne(in: 3, "never heals"),
      let last = steps.lastIndex(where: { $0.incidents == [.restore(.all)] })
    else { return nil }
    let node = dice.pick(site.nodes + site.dataNodes, "minority")
    let victim = Target.named(node.name)
    let other = site.nodes.last { $0 != node }.map { Target.named($0.name) }
    let lasting: [Incident] = [
      .powerOff(victim), .isolate(victim), .freeze(victim), .kill(victim), .pause(victim),
      .disk(victim, .stall),
      .cut(victim, .all, .oneWay), .cut(.all, victim, .oneWay), .docker(victim, .down),
      .haproxy(victim, .down),
      .postgres(victim, .freeze), .postgres(victim, .fill),
    ]
    let faults = [dice.pick(lasting, "lasting fault"), dice.pick(lasting, "lasting fault", 1)]
    let further =
      faults + [.postgres(victim, .crash), .container(victim, .crash), .varnish(victim, .restart)]
    var steps = steps
    steps[max(0, last - 1)].incidents.append(faults[0])
    steps[last].incidents.append(faults[0])
    // The requests that end drains, pauses and holds cannot wait for the broken machine.
    for place in steps.indices.dropFirst(last + 1) {
      if case .when = steps[place].trigger { steps[place].trigger = .then(.seconds(4)) }
      steps[place].incidents = steps[place].incidents.map {
        if case .operate(let operation, _) = $0 { .operate(operation, via: other) } else { $0 }
      }
    }
    return steps + (0..<9).map { .init(.then(.seconds(10)), [dice.pick(further, "further fault", $0)]) }
  }

  /// A fault in every zone, for so long that `Invariant.statusIsTruthful` demands an alert. Empty for most runs.
  var longOutage: [Scenario.Step] {
    guard limits.allowsLastingFaults, !hasLoss, dice.isOne(in: 3, "long outage") else { return [] }
    let crashes = Array(repeating: Incident.container(.all, .crash), count: 6)
    let outages: [[Incident]] = [
      [.haproxy(.all, .down)], [.postgres(.all, .freeze)], [.postgres(.all, .fill)],
      [.docker(.all, .failing)] + crashes, [.docker(.all, .slowStart(.seconds(70)))] + crashes,
      site.dataNodes.map { .freeze(.named($0.name)) },
    ]
    let outage = dice.pick(outages, "outage")
    guard outage.allSatisfy(limits.allowsIncident) else { return [] }
    return [.init(.then(.seconds(10)), outage), .init(.then(.seconds(65)), [.restore(.all)])]
  }

  /// A database server that its node cannot observe meets another fault or a switchover. Empty for most runs.
  ///
  /// It has its own dice and follows all other steps, so it changes none of them.
  var unobservedServer: [Scenario.Step] {
    let drawing = EpisodeDrawing(site: site, dice: dice.own("unobserved server"))
    guard limits.allowsLastingFaults, !hasLoss, drawing.dice.isOne(in: 5, "drawn"),
      let fault = draw("fault", drawing, \.disrupts)
    else { return [] }
    let unobserved = Incident.postgres(drawing.server, .unobserved)
    let switchover = Incident.operate(.database(.promote, of: drawing.database), via: nil)
    let second = drawing.dice.isOne(in: 3, "switchover") ? [switchover] : fault.steps[0].incidents
    guard ([unobserved] + second).allSatisfy(limits.allowsIncident) else { return [] }
    return [
      .init(.then(.seconds(10)), [unobserved]),
      .init(.then(duration(1 + drawing.dice.below(anyOf: [500, 8_000], "delay"))), second),
      .init(.then(duration(drawing.length)), [.restore(.all)]),
    ]
  }

  /// Ends all faults soon after the last has begun.
  private func ended(_ timed: [Episode.Step]) -> [Scenario.Step] {
    let last = timed.filter { $0.incidents.contains(where: \.isFault) }.map(\.time).max() ?? 0
    let end = max(last + 500 + dice.below(4_000, "end"), start + span)
    return Episode.schedule(timed, faultsEndAt: end, nodes: site.nodes, within: limits)
  }
}
