import Cluster
import Timing

// MARK: Shared volumes

extension EpisodeDrawing {
  private var sharesLater: Bool { site.settings.contains(.sharing(.later)) }
  private var filling: [Scenario.Condition] { [.operation(ClusterOperation.Kind.volumeSharing.rawValue)] }

  func episode(around request: SharingRequest) -> Episode? {
    guard site.has(.sharing) else { return nil }
    func ask(_ weight: UInt64) -> Episode {
      Episode(.request, weight: weight, .operate(.shared(request), via: nil))
    }
    let attached = -5_000 - dice.below(4_000, "attachment")
    switch request {
    case .share: return sharesLater ? ask(10).passing(filling, within: 5_000) : nil
    case .attach: return ask(10).passing(filling, within: 5_000)
    case .detach:
      let episode = ask(4).at(attached, ask: .shared(.attach))
      return dice.isOne(in: 2, "returns") ? episode.at(length, ask: .shared(.attach)) : episode
    case .delete:
      let episode = ask(10).at(attached - 4_000, ask: .shared(.attach)).at(-4_000, ask: .shared(.detach))
      return dice.isOne(in: 2, "returns") ? episode.at(length, ask: .shared(.attach)) : episode
    case .restoreBefore:
      guard sharesLater else { return nil }
      return ask(10).at(-16_000, ask: .database(.protect)).at(-15_000, ask: .database(.backup))
        .at(-11_000, ask: .shared(.share))
    }
  }

  func episode(around fault: MountFault, on host: Target) -> Episode? {
    guard site.has(.sharing), fault != .healthy else { return nil }
    let episode = Episode(.fault, weight: 12, .mount(host, fault))
    guard fault.isLasting else { return episode }
    // These faults show only with a new mount or a fill.
    let lasting = episode.at(3_000 + length, .mount(.all, .healthy))
    if fault == .fillFails { return lasting.at(0, ask: .shared(sharesLater ? .share : .attach)) }
    return dice.isOne(in: 3, "new volume")
      ? lasting.at(0, ask: .shared(.attach)) : lasting.at(dice.below(1_000, "crash"), .mount(host, .crash))
  }

  /// The episodes that every run with shared volumes has, besides those that it draws like any other.
  var sharingEpisodes: [Episode] {
    guard site.has(.sharing) else { return [] }
    // A restore to before the sharing includes the sharing, and needs many steps to succeed.
    let weighted: [SharingRequest] = [.share, .restoreBefore, .restoreBefore, .restoreBefore]
    let conversions = sharesLater ? [dice.pick(weighted, "conversion")] : []
    let requests = conversions + [dice.pick([.attach, .attach, .delete, .delete, .detach], "second volume")]
    let asked = requests.compactMap { request -> Episode? in
      guard !dice.isOne(in: 3, "undisturbed \(request.rawValue)") else { return episode(around: request) }
      let time = 100 + dice.below(1_500, "leader's death")
      return episode(around: request)?.at(time, .kill(.leader)).at(time + 300, .start(.lastKilled))
    }
    let replacements: [DatabaseOperation] = [
      .restore, .restoreToTime, .restoreToTime, .copy, .upgrade, .promote,
    ]
    let others: [Incident] = [
      .mount(dice.pick([machine, machine, .all], "mounts"), dice.pick(MountFault.allCases, "mount fault")),
      .operate(.database(dice.pick(replacements, "replacement"), of: database), via: nil),
    ]
    return asked + others.compactMap { episode(around: $0) }
  }
}
