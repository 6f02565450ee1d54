import Cluster
import Timing

// MARK: Lost managers and lost data

extension EpisodeDrawing {
  /// Of two managers only one votes, and its loss is a `recovery`.
  private var outlivesAManager: Bool { site.nodes.count >= 3 }

  /// A disk is replaced or its log is damaged, and some time later a new manager is set up there.
  func diskLoss(_ loss: Incident, on machine: Target) -> Episode? {
    guard outlivesAManager else { return nil }
    let start = dice.below(3_000, "time without a disk")
    return Episode(.loss, weight: 2, .kill(machine), loss).at(start, .start(machine))
      .at(start + 100 + dice.below(anyOf: [1_000, 10_000], "replacement"), ask: .replace(machine))
  }

  /// The previous release could not come back once all managers that are left have the current one.
  func removal(of machine: Target) -> Episode? {
    guard outlivesAManager, !site.hasUpgrade else { return nil }
    return Episode(.loss, weight: 6, .operate(.remove(machine), via: nil))
      .at(100 + dice.below(anyOf: [3_000, 15_000], "addition"), ask: .add(machine))
  }

  /// All managers but one are lost for good. For some seeds the survivor was cut off first, so entries that only the
  /// others had are lost too. A database that never relaxes could wait for a secondary whose WAL has diverged.
  func recovery(from survivor: Target) -> Episode? {
    guard site.nodes.count > 1, !site.hasUpgrade, !site.settings.contains(.relaxAfter(nil)) else {
      return nil
    }
    let lag = dice.pick([1, 1, 300, 3_000, 9_000], "lag")
    var episode = Episode(.loss, weight: 3, .kill(.all), .recover(survivor), .heal(survivor), .start(.all))
      .at(-lag, .isolate(survivor))
    if hasVolumes { episode = episode.at(-lag - dice.below(3_000, "lost move"), ask: request(.move)) }
    return site.nodes.dropFirst().reduce(episode) {
      $0.at(1_000 + dice.own($1.name).below(8_000, "replacement"), ask: .replace(.lost))
    }
  }

  /// A machine returns from a snapshot, often while the other copy is off too, and they return in either order.
  func revert(of machine: Target, _ scope: RevertScope) -> Episode? {
    guard scope == .database || outlivesAManager else { return nil }
    let absences = [500, 3_000, 12_000]
    let episode = Episode(.loss, weight: 4, .revert(machine, scope))
      .at(-100 - dice.below(anyOf: [100, 1_000, 4_000, 15_000], "age"), .snapshot(machine))
      .at(100 + dice.below(anyOf: absences, "absence"), .start(machine))
    guard let other = firstMachines.first(where: { $0 != machine }), !dice.isOne(in: 3, "the other stays")
    else { return episode }
    return episode.at(0, .powerOff(other)).at(
      100 + dice.below(anyOf: absences, "other absence"), .start(other))
  }

  /// The primary is lost after it went on alone, and an operator chooses the older copy.
  func takeover(by successor: Target) -> Episode? {
    guard outlivesAManager, !site.settings.contains(.relaxAfter(nil))
    else { return nil }
    var episode = Episode(.loss, weight: 5, .operate(.takeOver(successor), via: nil))
      .at(-9_000 - 2 * site.extraMilliseconds, .isolate(successor)).at(
        -4_500 - site.extraMilliseconds, .powerOff(firstMachines[0]), .heal(successor)
      )
      .at(length, .start(firstMachines[0]))
    episode.needsCalm = true
    return episode
  }
}
