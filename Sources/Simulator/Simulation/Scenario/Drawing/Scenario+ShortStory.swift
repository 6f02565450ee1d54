import Cluster
import Timing

extension Scenario {
  /// A random scenario of two to four requests and faults of one resource, close together, on a settled cluster.
  ///
  /// A long scenario spreads its episodes over all resources, so it seldom puts three of one resource side by side.
  ///
  /// - Parameter sharesVolumes: chooses the topic of shared volumes, which one seed in twelve has anyway.
  public static func shortStory(seed: UInt64, sharesVolumes: Bool = false) -> Scenario {
    let dice = Dice(chance: Chance(seed), domain: .scenario).own("story")
    let topic =
      sharesVolumes || dice.isOne(in: 12, "sharing")
      ? .sharedVolumes : StoryTopic.allCases[dice.weighted(StoryTopic.allCases.map(\.weight), "topic")]
    let tolerance = dice.pick([Tolerance.shortest, .standard], "tolerance")
    var site = topic.site(seed: seed, tolerance: tolerance)
    if topic == .sharedVolumes { site.addSharing(mayBeFromStart: true) }
    let story = StoryDrawing(topic: topic, site: site)
    var scenario = Scenario(name: "story-\(seed)")
    scenario.nodes = site.nodes
    scenario.allowsMisses = true
    scenario.settings = site.settings
    scenario.load = site.load(until: .milliseconds(story.end))
    // The story's requests are the only ones that change the cluster.
    scenario.load.mix.removeAll { ![.insert, .purge, .read].contains($0.kind) }
    scenario.load.requestsPerSecond = min(scenario.load.requestsPerSecond, 5)
    scenario.steps = Episode.schedule(story.steps, faultsEndAt: story.end, nodes: site.nodes)
    scenario.eventually = Eventually(within: .seconds(60), goals: Goal.allCases)
    scenario.expect = [.linearizable]
    return scenario
  }
}

extension StoryTopic {
  /// The first of the seed's sites that has the resource and the tolerance.
  fileprivate func site(seed: UInt64, tolerance: Tolerance) -> SiteDrawing {
    let limits = Scenario.Limits(setting: { uses($0) }, incident: { concerns($0) })
    var variant = 0
    while true {
      let site = SiteDrawing(seed: seed, variant: variant, limits: limits)
      if isPresent(on: site), site.toleranceMilliseconds == tolerance.duration.milliseconds { return site }
      variant += 1
    }
  }
}

/// Draws the episodes of a short story. Times are in milliseconds.
private struct StoryDrawing {
  private(set) var steps: [Episode.Step] = []
  /// The time at which all faults end.
  private(set) var end = 0

  init(topic: StoryTopic, site: SiteDrawing) {
    let dice = site.dice.own("story")
    let episodes = Self.episodes(of: topic, EpisodeDrawing(site: site, dice: dice))
    var time = site.layout == nil ? 0 : 2_000
    time += episodes.map(\.lead).max() ?? 0
    steps = site.layoutDeployment?.steps(from: 0) ?? []
    for (number, episode) in episodes.enumerated() {
      let own = dice.own("timing", number)
      if number > 0 { time += own.below(anyOf: [100, 1_500, 1_500, 6_000], "gap") }
      // Half of the faults last until the end, so that they overlap for longer than any timer.
      let lasts = episode.role == .fault && own.isOne(in: 2, "lasts")
      steps += episode.steps(from: time).filter { !lasts || !$0.onlyEndsFaults || $0.time <= time }
    }
    let lastFault = steps.filter { $0.incidents.contains(where: \.isFault) }.map(\.time).max() ?? 0
    end = max(time, lastFault) + dice.pick([2_000, 8_000, 8_000], "end") + site.extraMilliseconds
  }

  /// All episodes are about the same machine and database.
  private static func episodes(of topic: StoryTopic, _ drawing: EpisodeDrawing) -> [Episode] {
    let kinds = Verb.allCases.flatMap { verb in
      drawing.incidents(of: verb).enumerated()
        .filter { topic.concerns($0.element) && drawing.episode(around: $0.element) != nil }
        .map { (verb: verb, place: $0.offset) }
    }
    // Most stories of shared volumes need a fill or a second stack to meet.
    let first: SharingRequest = drawing.site.settings.contains(.sharing(.later)) ? .share : .attach
    var episodes = [drawing.episode(around: first)].compactMap(\.self)
    for number in 0..<drawing.dice.pick([2, 3, 3, 4, 4], "episodes") {
      var own = drawing
      own.dice = drawing.dice.own("episode", number)
      // Equal odds, because the rare kinds are those that long scenarios miss.
      let kind = own.dice.pick(kinds, "kind")
      guard let episode = own.episode(around: own.incidents(of: kind.verb)[kind.place]),
        episode.role != .loss || !episodes.contains(where: { $0.role == .loss })
      else { continue }
      episodes.append(episode)
    }
    return episodes
  }
}

extension Episode.Step {
  fileprivate var onlyEndsFaults: Bool { !incidents.contains { $0.isFault || $0.isRequest } }
}
