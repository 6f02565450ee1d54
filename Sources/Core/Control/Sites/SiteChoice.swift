import Cluster
import Timing

/// The one of two zones that serves a site while they are cut from each other.
///
/// The log does not store it. Each step towards the chosen zone only improves that zone's prospect, and the first primary
/// that goes on alone there is lacking in the other. So every later pass and every later leader chooses the same zone.
struct SiteChoice: Sendable {
  let stacks: [String]
  let chosen: ZoneProspect
  let other: ZoneProspect

  /// Whether the other zone would serve less of the site, and not merely need more moves.
  var isForced: Bool { chosen.flaws.lexicographicallyPrecedes(other.flaws) }

  /// Why neither zone can serve the whole site; nil unless each lacks something that the other has.
  var split: String? {
    guard let first = chosen.lacks.first(where: { !other.lacks.contains($0) }),
      let second = other.lacks.first(where: { !chosen.lacks.contains($0) })
    else { return nil }
    return "\(chosen.zone) lacks \(first), and \(other.zone) lacks \(second)"
  }

  /// The choice for each site, whether or not the zones are cut now.
  static func all(
    between one: String, and another: String, _ input: ControllerInput, _ settings: ControlSettings
  )
    -> [SiteChoice]
  {
    let state = input.state
    // A lone database has nothing to stay with.
    guard one != another, !state.services.isEmpty || state.databases.count > 1 else { return [] }
    let first = min(one, another)
    let second = max(one, another)
    let sites = state.sites.map {
      SiteChoice(
        stacks: $0, chosen: ZoneProspect(of: $0, in: first, without: second, input, settings),
        other: ZoneProspect(of: $0, in: second, without: first, input, settings))
    }
    // One answer of `/serving` leads the visitors of all these sites, so they stay together where they can.
    let balanced = sites.filter { site in
      !site.stacks.contains { state.ingresses.has($0) }
        && site.stacks.contains { !state.publishers(ofStack: $0).isEmpty }
    }
    return sites.map { site in
      let group = balanced.contains { $0.stacks == site.stacks } ? balanced : [site]
      func rank(_ side: (SiteChoice) -> ZoneProspect) -> [Int] {
        let costs = group.map { side($0).flaws + side($0).moves }
        return side(site).flaws + costs[0].indices.map { place in costs.reduce(0) { $0 + $1[place] } }
      }
      return rank(\.other).lexicographicallyPrecedes(rank(\.chosen))
        ? SiteChoice(stacks: site.stacks, chosen: site.other, other: site.chosen) : site
    }
  }
}
