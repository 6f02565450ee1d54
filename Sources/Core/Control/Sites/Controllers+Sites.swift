import Cluster
import Raft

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

  /// By then every manager has reported a silence.
  private var silenceReportedWithin: Duration { settings.nodeHeardWithin + .milliseconds(750) }

  mutating func findCut(_ input: ControllerInput, _ pass: inout ControllerPass) -> ZoneCut? {
    let isSuspected = input.reports.values.contains {
      $0.unheard?.contains { input.state.nodes[$0]?.health == .ready } == true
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

  /// The choice that a cut between two nodes' zones would lead to for a database's site.
  func choice(for database: Database, between one: String, and other: String, _ input: ControllerInput)
    -> SiteChoice?
  {
    choices(between: one, and: other, input).first { $0.stacks.contains(database.stack) }
  }

  func choices(between one: String, and other: String, _ input: ControllerInput) -> [SiteChoice] {
    guard let first = input.state.nodes[one]?.zone, let second = input.state.nodes[other]?.zone else {
      return []
    }
    return SiteChoice.all(between: first, and: second, input, settings)
  }

  /// Chooses the copy that goes on alone when a primary in `sync` has waited long enough for its secondary. That cannot be
  /// taken back while the zones are cut.
  mutating func survivor(
    of copies: DatabaseCopies, _ primary: String, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let (database, missing) = (copies.database, Condition.secondaryMissing(database: copies.name))
    if awaitsMediator(database, toReach: secondary, input, &pass)
      || awaitsMediator(database, toReach: primary, input, &pass)
    {
      return nil
    }
    guard
      choice(for: database, between: primary, and: secondary, input)?.chosen.promotions[copies.name]
        == secondary,
      !timers.hasHeld(.siteElsewhere(database: copies.name), for: settings.databaseRestartWithin, &pass)
    else { return .solo(primary: primary) }
    guard input.cut != nil else {
      return timers.hasHeld(missing, for: silenceReportedWithin, &pass) ? .solo(primary: primary) : nil
    }
    return input.site(of: database.stack)?.chosen.promotions[copies.name] == secondary
      && input.isInTouch(with: secondary, settings) && canTakeOver(copies, on: secondary, input, &pass)
      ? .promoting(primary: secondary, from: primary) : nil
  }
}

extension ControllerInput {
  /// Nil without a confirmed cut.
  func site(of stack: String) -> SiteChoice? {
    guard let cut, cut.isConfirmed else { return nil }
    return cut.sites.first { $0.stacks.contains(stack) }
  }

  /// It takes the promotions of a cut for done, so that no ingress moves to a primary that is about to be replaced.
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
