import Cluster
import Timing

// Gathers each site in one zone while the data zones are cut from each other. The controllers of databases, services and
// ingresses all follow the same `SiteChoice`. It only selects among the moves that `Database.Mode.maySucceed` allows, so a
// wrong choice can cause a needless failover, but never a lost commit.

/// Two data zones that both run, and do not hear each other.
struct ZoneCut: Sendable {
  let sites: [SiteChoice]
  /// A zone that returns looks cut off until the other has reported again.
  let isConfirmed: Bool
}

extension Controllers {
  private var cutConfirmedAfter: Duration { settings.tolerance.extending(.seconds(1)) }

  mutating func findCut(_ input: ControllerInput, _ pass: inout ControllerPass) -> ZoneCut? {
    // A manager that has not listened for long enough reports no silence, and so no cut.
    let isSuspected = input.reports.values.contains { report in
      (report.unheard ?? []).contains { input.state.nodes[$0]?.health == .ready }
    }
    guard isSuspected else { return nil }
    let dataZones = input.state.nodes.values.filter { !$0.description.isWitness }.map(\.zone)
    for (one, other) in input.servingJudge(settings, ingress: nil).cuts {
      let zones = [one, other].compactMap { input.state.nodes[$0]?.zone }.filter(dataZones.contains).sorted()
      guard zones.count == 2, zones[0] != zones[1] else { continue }
      let cut = ZoneCut(
        sites: SiteChoice.all(between: zones[0], and: zones[1], input, settings),
        isConfirmed: timers.hasHeld(.zonesCut(zones[0], zones[1]), for: cutConfirmedAfter, &pass))
      for site in cut.sites where cut.isConfirmed {
        guard let split = site.split else { continue }
        pass.note(
          .siteSplit,
          "no zone can serve all of \(site.stacks.joined(separator: ", ")) while \(zones[0]) is cut from \(zones[1]): \(split)",
          subject: site.stacks.first)
      }
      return cut
    }
    return nil
  }
}

extension ControllerInput {
  /// The choices that a cut between two nodes' zones would lead to.
  func siteChoices(between one: String, and other: String, _ settings: ControlSettings) -> [SiteChoice] {
    guard let first = state.nodes[one]?.zone, let second = state.nodes[other]?.zone else { return [] }
    return SiteChoice.all(between: first, and: second, self, settings)
  }

  /// The site's choice of a zone, or nil without a confirmed cut.
  func site(of stack: String) -> SiteChoice? {
    guard let cut, cut.isConfirmed else { return nil }
    return cut.sites.first { $0.stacks.contains(stack) }
  }

  /// The judge takes the promotions of a cut for done, so that no ingress moves to a primary that is about to
  /// be replaced.
  func servingJudge(_ settings: ControlSettings, ingress: String?) -> ServingJudge {
    let evidence = reports.filter { node, _ in hasHeard(node) }.map {
      ServingJudge.Evidence($1, silence: silence(of: $0))
    }
    var judge = ServingJudge(state, evidence, maximumAge: settings.nodeLostAfter, ingress: ingress)
    for site in cut?.sites ?? [] {
      for (database, node) in site.chosen.promotions { judge.plannedPrimaries[database] = node }
    }
    return judge
  }
}
