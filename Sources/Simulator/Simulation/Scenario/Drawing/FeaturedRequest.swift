import Cluster

/// The request with which a run begins. Consecutive seeds take all kinds in turn, so that the coverage of rare ones does
/// not depend on luck.
struct FeaturedRequest: Sendable {
  private let verb: Verb
  private let place: Int

  /// Some of so many sites allow any request.
  private static let variants = 0..<64

  /// The requests with an episode of their own.
  private static let all: [FeaturedRequest] = {
    let sites = variants.map { SiteDrawing(seed: 0, variant: $0, limits: .init()) }
    let sample = EpisodeDrawing(site: sites[0], dice: sites[0].dice)
    return Verb.allCases.filter { sample.incidents(of: $0)[0].isRequest }
      .flatMap { verb in sample.incidents(of: verb).indices.map { FeaturedRequest(verb: verb, place: $0) } }
      .filter { request in sites.contains { request.episode(on: $0) != nil } }
  }()

  /// The seed's episode, and the first of its sites that allows it. Nil if the limits rule it out.
  static func drawn(seed: UInt64, limits: Scenario.Limits) -> (site: SiteDrawing, episode: Episode)? {
    let (round, turn) = seed.quotientAndRemainder(dividingBy: UInt64(all.count))
    for variant in variants {
      let site = SiteDrawing(seed: seed, variant: variant, limits: limits)
      guard let plain = all[Int(turn)].episode(on: site) else { continue }
      let episode = killingLeaders(in: plain, atEveryRequest: round % 2 == 1)
      return episode.steps.flatMap(\.incidents).allSatisfy(limits.allowsIncident) ? (site, episode) : nil
    }
    return nil
  }

  private func episode(on site: SiteDrawing) -> Episode? {
    let drawing = EpisodeDrawing(site: site, dice: site.dice.own("featured"))
    return drawing.episode(around: drawing.incidents(of: verb)[place])
  }

  /// The death of the leader hits every operation, and the next leader must complete it.
  private static func killingLeaders(in episode: Episode, atEveryRequest: Bool) -> Episode {
    var result = episode
    for step in episode.steps
    where step.incidents.contains(where: \.isRequest) && (step.time == 0 || atEveryRequest) {
      let moment = step.time == 0 && !atEveryRequest ? episode.moments.first : nil
      result.steps += [
        .init(time: moment == nil ? step.time + 150 : 0, incidents: [.kill(.leader)], wait: moment),
        .init(time: step.time + 400, incidents: [.start(.lastKilled)]),
      ]
    }
    return result
  }
}
