import Timing

extension Scenario {
  private static let roundsOfToleratedFaults = 6

  /// A random scenario made for `Invariant.shortFaultsDoNoHarm`: a settled cluster meets only faults that end in time.
  ///
  /// The requests and long faults of other scenarios excuse harm for most of their time.
  ///
  /// - Parameter sharesVolumes: gives it shared volumes, which one seed in eight has anyway.
  public static func toleratedFaults(seed: UInt64, sharesVolumes: Bool = false) -> Scenario {
    let dice = Dice(chance: Chance(seed), domain: .scenario).own("tolerated faults")
    // An upgrade of the managers and the deploy of the stack `files` would stop processes. In a rehearsal no machine
    // holds the ingress, so the cluster is never calm.
    let limits = Limits(setting: { ![.program, .rehearsal].contains($0.key) }, incident: { !$0.isRequest })
    let site = SiteDrawing.withShortFaults(
      seed: seed, limits: limits, sharesVolumes: sharesVolumes || dice.isOne(in: 8, "sharing"))
    let faults = ScheduleDrawing(site: site, limits: Limits()).shortFaults(rounds: roundsOfToleratedFaults)
    let end = site.endOfShortFaults(rounds: roundsOfToleratedFaults)
    var scenario = Scenario(name: "tolerated-\(seed)")
    scenario.nodes = site.nodes
    scenario.allowsMisses = true
    scenario.settings = site.settings
    scenario.links = site.links
    scenario.load = site.load(until: .milliseconds(end))
    scenario.steps = Episode.schedule(faults, faultsEndAt: end, nodes: site.nodes, within: limits)
    scenario.eventually = Eventually(within: .seconds(60), goals: Goal.allCases)
    scenario.expect = [.linearizable]
    return scenario
  }
}

extension SiteDrawing {
  /// The first of the seed's sites whose tolerance and load suit short faults.
  fileprivate static func withShortFaults(seed: UInt64, limits: Scenario.Limits, sharesVolumes: Bool)
    -> SiteDrawing
  {
    var variant = 0
    while true {
      var site = SiteDrawing(seed: seed, variant: variant, limits: limits)
      if sharesVolumes { site.addSharing(mayBeFromStart: true) }
      // A volume that is shared later needs a request.
      if site.hasShortFaults, !site.settings.contains(.sharing(.later)) { return site }
      variant += 1
    }
  }
}
