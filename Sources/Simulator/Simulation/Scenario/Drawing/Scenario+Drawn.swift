import Timing

extension Scenario {
  /// Confines a random scenario to what a runner can play.
  public struct Limits: Sendable {
    let nodes: [Participant]?
    let pace: Int
    let allowsLastingFaults: Bool
    let allowsSetting: @Sendable (ScenarioSetting) -> Bool
    let allowsIncident: @Sendable (Incident) -> Bool

    /// - Parameters:
    ///   - nodes: nil draws them.
    ///   - pace: multiplies the times of the steps and the length of the load.
    ///   - lastingFaults: whether a run may end without healing a minority.
    ///   - incident: an incident is drawn only if its prerequisites and its end are allowed too.
    public init(
      nodes: [Participant]? = nil, pace: Int = 1, lastingFaults: Bool = true,
      setting: @escaping @Sendable (ScenarioSetting) -> Bool = { _ in true },
      incident: @escaping @Sendable (Incident) -> Bool = { _ in true }
    ) {
      self.nodes = nodes
      self.pace = pace
      allowsLastingFaults = lastingFaults
      allowsSetting = setting
      allowsIncident = incident
    }
  }

  /// A random scenario: a site, its load, overlapping operations and faults, and then a fault-free period in which
  /// the cluster must converge, or else a long one in which a minority stays broken.
  /// The seed determines all of it, identically on every machine.
  ///
  /// - Parameter sharesVolumes: gives it shared volumes if its site allows that. One seed in eight has them anyway.
  public static func drawn(seed: UInt64, within limits: Limits = Limits(), sharesVolumes: Bool = false)
    -> Scenario
  {
    let featured = FeaturedRequest.drawn(seed: seed, limits: limits)
    var site = featured?.site ?? SiteDrawing(seed: seed, limits: limits)
    let requests = featured?.episode.steps.flatMap(\.incidents) ?? []
    // The previous release has no shared volumes, and the featured request must find the site that it was drawn for.
    if sharesVolumes || site.dice.isOne(in: 8, "sharing"), limits.allowsSetting(.sharing(.later)),
      !site.hasUpgrade,
      !requests.contains(.operate(.network(.enable), via: nil))
    {
      site.addSharing(mayBeFromStart: !requests.contains { $0.isRequest && StoryTopic.volumes.concerns($0) })
    }
    let schedule = ScheduleDrawing(site: site, limits: limits)
    var scenario = Scenario(name: "drawn-\(seed)")
    scenario.nodes = site.nodes
    scenario.allowsMisses = true
    scenario.settings = site.settings
    scenario.links = site.links
    scenario.load = site.load(until: schedule.length)
    scenario.steps = schedule.steps(after: featured?.episode)
    if featured?.episode.role != .loss, let steps = schedule.neverHealing(scenario.steps) {
      scenario.steps = steps
    } else {
      if featured?.episode.role != .loss { scenario.steps += schedule.longOutage + schedule.unobservedServer }
      scenario.eventually = Eventually(within: .seconds(60), goals: Goal.allCases)
    }
    scenario.expect = [.linearizable]
    return scenario
  }
}
