import Foundation
import Simulation
import Timing

extension Faults {
  /// One direction between two zones.
  struct Link: Hashable {
    var from: Zone
    var to: Zone
  }

  struct Flap {
    var links: [Link]
    var began: Double
    var period: Double
    var end: Double
    var isCut = false
  }

  func links(_ from: [Zone], _ to: [Zone], _ direction: Direction) -> [Link] {
    Zone.allCases.flatMap { one in Zone.allCases.map { Link(from: one, to: $0) } }.filter { link in
      let isForward = from.contains(link.from) && to.contains(link.to)
      let isBack = direction == .bothWays && from.contains(link.to) && to.contains(link.from)
      return link.from != link.to && (isForward || isBack)
    }
  }

  /// Sets the scenario's permanent link properties, and starts the wires that its steps will need.
  func prepareLinks(of scenario: Scenario) throws(Finding) {
    var delayed: Set<Link> = []
    for case .link(let from, let to, let direction, _) in scenario.steps.flatMap(\.incidents) {
      // Roles are not known yet.
      let ends = [from, to].map { zones($0).isEmpty ? Zone.allCases : zones($0) }
      delayed.formUnion(links(ends[0], ends[1], direction))
    }
    for link in delayed { try lab.run("link", link.from.rawValue, link.to.rawValue, "--delay", "0") }
    for rule in scenario.links {
      for link in links(zones(rule.from), zones(rule.to), rule.direction) {
        usualQualities[link] = rule.quality
      }
    }
    for (link, quality) in usualQualities { try set(quality, of: link) }
    // A permanent delay is no fault, but open connections have just seen it begin. With BBR they crawl until their
    // earlier round trip has expired, after 10 s.
    if scenario.start == .settled, usualQualities.values.contains(where: { $0.delay.milliseconds > 0 }) {
      _ = Crew().sleep(15)
    }
  }

  /// Resets the links for the next scenario on the same lab.
  func resetLinks() throws(Finding) {
    for link in usualQualities.keys { try set(.usual, of: link) }
  }

  func carryOutOnLinks(_ incident: Incident) throws(Finding) -> Bool {
    let affected: [Link]
    switch incident {
    case .cut(let from, let to, let direction):
      affected = links(zones(from), zones(to), direction)
      try setCut(true, affected)
    case .isolate(let target):
      let inside = zones(target)
      affected = links(inside, Zone.allCases.filter { !inside.contains($0) }, .bothWays)
      try setCut(true, affected)
    case .healLink(let from, let to):
      affected = links(zones(from), zones(to), .bothWays)
      try heal(affected)
    case .heal(let target):
      affected = links(zones(target), Zone.allCases, .bothWays)
      try heal(affected)
    case .link(let from, let to, let direction, let quality):
      affected = links(zones(from), zones(to), direction)
      for link in affected {
        begin(.quality(to: link.to), link.from)
        try set(quality, of: link)
      }
    case .flap(let from, let to, let period, let length):
      affected = links(zones(from), zones(to), .bothWays)
      flaps.append(
        Flap(links: affected, began: uptime, period: period.inSeconds, end: uptime + length.inSeconds))
      try advanceFlaps()
    default: affected = []
    }
    return !affected.isEmpty
  }

  func heal(_ links: [Link]) throws(Finding) {
    let ended = flaps.filter { $0.links.contains(where: links.contains) }
    flaps.removeAll { $0.links.contains(where: links.contains) }
    try setCut(false, links + ended.filter(\.isCut).flatMap(\.links))
    for link in links where end(.quality(to: link.to), link.from) {
      try set(usualQualities[link] ?? .usual, of: link)
    }
  }

  /// Goes by the clock, so a slow machine leaves out turns rather than prolonging the flapping.
  func advanceFlaps() throws(Finding) {
    let now = uptime
    for (place, flap) in flaps.enumerated() {
      let isCut = now < flap.end && Int((now - flap.began) / flap.period) % 2 == 0
      if isCut != flap.isCut { try setCut(isCut, flap.links) }
      flaps[place].isCut = isCut
    }
    flaps.removeAll { now >= $0.end }
  }

  private func setCut(_ isCut: Bool, _ links: [Link]) throws(Finding) {
    let changed = Set(links.filter { has(.cut(to: $0.to), $0.from) != isCut })
    if isCut { for link in changed { begin(.cut(to: link.to), link.from) } }
    try lab.run(together: arguments(naming: changed).map { [isCut ? "cut" : "heal"] + $0 })
    for link in changed {
      if !isCut { end(.cut(to: link.to), link.from) }
      observer.note(isCut ? .cut(to: link.to.index) : .mended(to: link.to.index), in: link.from)
    }
  }

  /// As few commands as possible, because each takes effect at once.
  private func arguments(naming desired: Set<Link>) -> [[String]] {
    var rest = desired
    var commands: [[String]] = []
    for zone in Zone.allCases {
      let own = links([zone], Zone.allCases, .bothWays)
      if rest.isSuperset(of: own) {
        commands.append([zone.rawValue])
        rest.subtract(own)
      }
    }
    while let link = rest.popFirst() {
      let isBothWays = rest.remove(Link(from: link.to, to: link.from)) != nil
      commands.append([link.from.rawValue, link.to.rawValue] + (isBothWays ? [] : ["--one-way"]))
    }
    return commands
  }

  private func set(_ quality: LinkQuality, of link: Link) throws(Finding) {
    func percent(_ perMillion: UInt64) -> String {
      perMillion >= 1_000_000 ? "100" : String(format: "%.4f", Double(perMillion) / 10_000)
    }
    var arguments = ["link", link.from.rawValue, link.to.rawValue]
    if quality.delay.milliseconds > 0 { arguments += ["--delay", "\(quality.delay.milliseconds)"] }
    arguments += ["--jitter", "\(quality.jitter.milliseconds)", "--loss", percent(quality.lost)]
    arguments += ["--duplicate", percent(quality.duplicated), "--reorder", percent(quality.reordered)]
    try lab.run(together: [arguments])
  }
}
