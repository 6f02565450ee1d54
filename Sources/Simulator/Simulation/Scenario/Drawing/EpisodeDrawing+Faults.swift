import Cluster
import Timing

extension EpisodeDrawing {
  /// The episode, or nil if the site rules the incident out, or if it is only a part of other episodes, as
  /// the end of a fault is.
  func episode(around incident: Incident) -> Episode? {
    func once(_ weight: UInt64) -> Episode { Episode(.fault, weight: weight, incident) }
    func lasting(_ weight: UInt64, until end: Incident) -> Episode { once(weight).at(length, end) }
    let hasLinks = site.nodes.count > 1
    let failover = modes(.promoting, .promoting, .promoting, .solo, .syncing)
    let detection = 3_000 + site.extraMilliseconds

    switch incident {
    case .operate(let operation, _): return episode(around: operation)
    case .heal, .healLink, .start, .resume, .thaw, .restore, .snapshot, .install: return nil

    case .cut(let from, let to, _): return hasLinks ? lasting(24, until: .healLink(from, to)) : nil
    case .isolate where !hasLinks: return nil
    case .isolate where dice.isOne(in: 4, "swizzle"): return lasting(30, until: .heal(.all)).adding(swizzle)
    case .isolate: return lasting(30, until: .heal(.all)).passing(failover, within: detection)
    case .link(let from, _, _, _): return hasLinks ? lasting(8, until: .heal(from)) : nil
    case .clog, .flap: return hasLinks ? once(9) : nil
    case .internet(let zone, .down):
      return site.has(.probe) ? once(40).at(3_000 + length, .internet(zone, .up)) : nil
    case .internet(_, .up): return nil

    case .kill(.leader) where dice.isOne(in: 3, "transfer"):
      // Leadership returns to the zone without data.
      let transfer = Scenario.Bound(.transferring(.all), .atLeast, 1)
      return Episode(.fault, weight: 26, .start(.all)).at(-1_000, incident).passing(
        [.bound(transfer)], within: 7_000)
    case .kill: return lasting(26, until: .start(.all))
    case .stop: return lasting(5, until: .start(.all))
    case .pause: return lasting(12, until: .resume(.all))
    case .freeze: return lasting(26, until: .thaw(.all))
    case .reboot: return once(16).adding(dice.isOne(in: 6, "rolling") ? rollingReboot : [])
    case .shutDown(let host):
      guard hasLinks else { return nil }
      return lasting(6, until: .reboot(host, down: .seconds(1)))
    case .powerOff: return lasting(12, until: .start(.all)).passing(failover, within: detection)
    case .wipe(let machine), .disk(let machine, .corrupt): return diskLoss(incident, on: machine)
    case .revert(let machine, let scope): return revert(of: machine, scope)
    case .recover(let survivor): return recovery(from: survivor)

    case .disk(_, .stall), .disk(_, .slow): return lasting(5, until: .disk(.all, .release))
    case .diskLatency: return once(12).at(3_000 + length, .disk(.all, .release))
    case .disk(_, .fill): return once(4).at(length, .disk(.all, .free), .start(.all))
    case .disk(_, .loseUnsynced), .disk(_, .tearTail): return lasting(6, until: .start(.all))
    case .disk(_, .release), .disk(_, .free): return nil
    case .clockJump, .wallClock: return once(3)
    case .clockDrift: return lasting(3, until: .clockDrift(.all, partsPerMillion: 0))

    case .docker(_, .down): return lasting(4, until: .docker(.all, .up))
    case .spike: return once(14)
    case .docker(_, .slowStart):
      // The fault shows only when tasks are replaced.
      let slow = once(12).at(8_000 + length, .docker(.all, .healthy))
      guard hasLinks, dice.isOne(in: 2, "silence") else { return slow.at(0, .spike(.all, .seconds(7))) }
      return slow.at(0, .isolate(machine)).at(detection + 1_000, .heal(machine))
    case .docker(_, .slow), .docker(_, .failing), .docker(_, .halfDone), .docker(_, .answersTwice),
      .docker(_, .full):
      return lasting(3, until: .docker(.all, .healthy))
    case .docker(_, .noLogin), .docker(_, .stalledPulls):
      // The fault shows only with a new image.
      return once(4).at(0, ask: deployment).at(5_000 + length, .docker(.all, .healthy))
    case .container(_, .rowLock), .container(_, .startLock):
      // The faults end long before the Plone example's check and grace period.
      guard !site.has(.ploneCheck) else { return nil }
      return dice.isOne(in: 3, "update") ? once(6).at(length, ask: deployment) : once(6)
    case .container(_, .schedulerHangs):
      return site.has(.scheduler) ? Episode(.fault, weight: 20, .container(.all, .schedulerHangs)) : nil
    case .container(_, .largeHangs): return site.has(.tightMemory) ? once(20) : nil
    case .container(_, .hang) where dice.isOne(in: 3, "update"): return once(3).at(length, ask: deployment)
    case .docker(_, .prune), .container: return once(3)
    case .docker(_, .up), .docker(_, .healthy), .image(_, .healthy): return nil
    case .image(let image, let nature): return badDeployment(of: image, nature, after: once(6))
    case .postgres(let server, let fault): return episode(around: fault, on: server)

    case .varnish(_, .restart): return once(3)
    case .varnish(let host, .unreachable): return lasting(3, until: .varnish(host, .reachable))
    case .varnish(_, .reachable), .varnish(_, .healthy): return nil
    case .varnish(let host, _): return lasting(3, until: .varnish(host, .healthy))
    case .haproxy(let host, .down): return lasting(3, until: .haproxy(host, .up))
    case .haproxy(_, .up), .haproxy(_, .healthy): return nil
    case .haproxy(let host, _): return lasting(3, until: .haproxy(host, .healthy))
    case .firewall(_, .healthy), .clients(_, .healthy), .file(_, .present), .repository(.up): return nil
    case .firewall(let host, _):
      return site.has(.network) ? lasting(10, until: .firewall(host, .healthy)) : nil
    case .clients: return lasting(4, until: .clients(.all, .healthy))
    case .file(let host, .missing):
      guard let member = site.layout?.members.first(where: \.bindsFile) else { return nil }
      return once(30).at(500, ask: .volume(.move, of: member.name)).at(4_000 + length, .file(host, .present))
    case .mount(let host, let fault): return episode(around: fault, on: host)
    case .repository(.down): return lasting(6, until: .repository(.up))
    case .repository(.hang):
      let episode = once(3).at(0, ask: .database(.protect)).at(1_000, ask: .database(.backup))
      let other =
        site.hasStore ? episode.at(0, ask: .volume(.protect)).at(2_000, ask: .volume(.backup)) : episode
      return other.at(3_000 + length, .repository(.up))
    }
  }

  /// A fault that shows only in some operation comes with that operation.
  private func episode(around fault: ServerFault, on server: Target) -> Episode? {
    func once(_ weight: UInt64) -> Episode { Episode(.fault, weight: weight, .postgres(server, fault)) }
    let healing = Incident.postgres(.all, .healthy)
    let soon = dice.below(2_000, "request")
    switch fault {
    case .crash: return once(10)
    case .override: return once(3)
    case .raiseLimit: return once(3).at(soon, ask: .database(.restart, of: database))
    case .freeze, .hang: return once(3).at(length, .postgres(.all, .thaw))
    case .overload, .fill, .failing, .halfDone: return once(3).at(length, healing)
    case .slow:
      let unflushed = Scenario.Bound(.unflushed(server), .atLeast, UInt64(1 + dice.below(3, "records")))
      return once(10).at(2_000 + length, healing).passing([.bound(unflushed)], within: 2_000)
    case .corruptPage:
      return once(3).at(soon, ask: .database(.reinit, of: database)).at(3_000 + length, healing)
    case .stallReplay:
      // A switchover waits only for a backlog that the primary has seen.
      return once(3).at(1_500 + soon, ask: .database(.promote, of: database)).at(4_000 + 2 * length, healing)
    case .unpromotable:
      return once(3).at(soon, ask: .database(.promote, of: database)).at(2_000 + 2 * length, healing)
    case .damage:
      return site.nodes.count > 1 ? Episode(.loss, weight: 2, .postgres(server, fault)) : nil
    case .thaw, .healthy: return nil
    // `ScheduleDrawing.unobservedServer` draws it.
    case .unobserved: return nil
    }
  }

  func modes(_ names: Scenario.ModeName...) -> [Scenario.Condition] {
    names.map { .mode(database: database ?? ExampleStack.database, $0) }
  }

  /// The links of several machines are cut one after another, and healed in another order.
  private var swizzle: [Episode.Step] {
    site.nodes.flatMap { node -> [Episode.Step] in
      let own = dice.own(node.name)
      guard !own.isOne(in: 3, "left out") else { return [] }
      return [
        .init(time: own.below(3_000, "cut"), incidents: [.isolate(.named(node.name))]),
        .init(time: 3_000 + own.below(4_000, "healed"), incidents: [.heal(.named(node.name))]),
      ]
    }
  }

  private var rollingReboot: [Episode.Step] {
    let pause = 500 + dice.below(3_000, "pause")
    return site.nodes.enumerated().map { place, node in
      .init(time: pause * (place + 1), incidents: [.reboot(.named(node.name), down: .milliseconds(pause))])
    }
  }
}
