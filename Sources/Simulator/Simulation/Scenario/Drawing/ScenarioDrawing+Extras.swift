import Cluster
import Raft

// MARK: Volumes, the cluster network and outside probes

extension ScenarioDrawing {
  private enum NetworkUse { case none, fromTheStart, enabledLater }

  private var networkUse: NetworkUse {
    guard hasExtras else { return .none }
    let use: NetworkUse = dice.pick([.none, .none, .fromTheStart, .enabledLater], "cluster network")
    return beginsOlder && use == .fromTheStart ? .enabledLater : use
  }

  private var hasVolume: Bool { hasExtras && dice.isOne(in: 3, "volume") }

  private var hasCron: Bool { hasExtras && !beginsOlder && dice.isOne(in: 4, "cron") }

  private var hasProbe: Bool { hasExtras && dice.isOne(in: 4, "probe") }

  private var hasIngress: Bool { hasExtras && !beginsOlder && dice.isOne(in: 4, "ingress") }

  var extraSettings: [Scenario.ScenarioSetting] {
    var settings: [Scenario.ScenarioSetting] = hasVolume ? [.volume] : []
    if networkUse == .fromTheStart { settings.append(.network) }
    if hasCron { settings.append(.cron(dice.pick(CronOverlap.allCases, "cron overlap"))) }
    if hasProbe { settings.append(.probe) }
    if hasIngress { settings.append(.ingress) }
    return settings
  }

  var extraEpisodes: [[Scenario.Step]] {
    [releases, moves, layoutEpisode, migration, firewallFault, revert, zoneChange]
      + ["a", "b"].map(internetLoss)
  }

  /// The database is confined to one zone for a while.
  private var zoneChange: [Scenario.Step] {
    guard hasExtras, dice.isOne(in: 6, "zone change") else { return [] }
    let zone = dice.pick([DatabaseOperation.firstZone, .secondZone], "remaining zone")
    let start = Duration.milliseconds(dice.below(40_000, "moment of the zone change"))
    let end = start + .milliseconds(dice.below(20_000, "time in one zone"))
    return [
      .init(.at(start), [.operate(.database(zone), via: nil)]),
      .init(.at(end), [.operate(.database(.bothZones), via: nil)]),
    ]
  }

  private func internetLoss(in zone: String) -> [Scenario.Step] {
    guard hasProbe, !dice.isOne(in: 3, "internet stays in \(zone)") else { return [] }
    let start = Duration.milliseconds(dice.below(40_000, "internet's moment in \(zone)"))
    let end = start + .milliseconds(dice.below(30_000, "internet's length in \(zone)"))
    return [
      .init(.at(start), [.internet(.named(zone), .down)]), .init(.at(end), [.internet(.named(zone), .up)]),
    ]
  }

  private var releases: [Scenario.Step] {
    guard hasVolume else { return [] }
    return (0..<UInt64(dice.below(3, "releases"))).map {
      .init(
        .at(.milliseconds(dice.below(60_000, "moment of the release", $0))), [.operate(.release, via: nil)])
    }
  }

  private var moves: [Scenario.Step] {
    guard hasVolume, !beginsOlder, releases.count < 2 else { return [] }
    return (0..<UInt64(3)).map {
      .init(
        .at(.milliseconds(dice.below(60_000, "moment of the move", $0))), [.operate(.volume(.move), via: nil)]
      )
    }
  }

  /// The network is enabled under running tasks, which join it; the next deployment gives the database its name.
  private var migration: [Scenario.Step] {
    guard networkUse == .enabledLater else { return [] }
    var time = Duration.seconds(beginsOlder ? 50 : 0)
    let operations: [Operation] = [
      .network(.enable), .network(.join), .network(.join), .deploy(image: "shop:1", order: .startFirst),
    ]
    return operations.enumerated().map { number, operation in
      time = time + .milliseconds(dice.below(beginsOlder ? 8_000 : 18_000, "migration", UInt64(number)))
      return .init(.at(time), [.operate(operation, via: nil)])
    }
  }

  private var firewallFault: [Scenario.Step] {
    guard networkUse != .none, dice.isOne(in: 2, "firewall") else { return [] }
    let zone = Target.named(dice.pick(["a", "b"], "firewall's zone"))
    let fault = dice.pick(FirewallFault.allCases.filter { $0 != .healthy }, "firewall's fault")
    let start = Duration.milliseconds(dice.below(50_000, "firewall's moment"))
    let end = start + .milliseconds(dice.below(20_000, "firewall's length"))
    return [.init(.at(start), [.firewall(zone, fault)]), .init(.at(end), [.firewall(zone, .healthy)])]
  }
}
