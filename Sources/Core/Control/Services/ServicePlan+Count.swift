import Cluster
import Timing

extension ServicePlan {
  mutating func adjustCount(_ pass: inout ControllerPass) {
    switch service.specification.mode {
    case .replicated(let desired):
      removeSurplus(beyond: desired)
      if places.count < desired { addMissing(desired - places.count, &pass) }
    case .global:
      for (index, place) in places.enumerated()
      where places[..<index].contains(where: { $0.node == place.node }) {
        for entry in place.tasks where !remove.contains(entry.task.id) { drop(entry.task) }
      }
      for node in input.state.eligibleNodes(for: service.specification)
      where !places.contains(where: { $0.node == node }) {
        if awaitsOrphan(inSlot: 1, on: node) { continue }
        _ = start(slot: 1, on: node, revision: revisionOfNewPlaces, &pass)
      }
    }
  }

  /// Removes places in this order: lowest contribution, not busy, leaving, fullest zone, old revision, highest slot.
  private mutating func removeSurplus(beyond desired: Int) {
    let survivor = survivingSlot
    while places.count > desired {
      let surplus = places.indices.filter { places[$0].slot != survivor }
      guard let least = surplus.map({ ($0, surplusRank(places[$0])) }).max(by: { $0.1 < $1.1 })?.0 else {
        return
      }
      let place = places.remove(at: least)
      guard canSpare(place, keeping: desired) else {
        places.insert(place, at: least)
        return
      }
      // Discard this pass's assignments to the slot.
      add.removeAll { $0.slot == place.slot }
      for entry in place.tasks where !remove.contains(entry.task.id) { drop(entry.task) }
    }
  }

  /// A place that takes requests, or may by the time of the commit, is needed until enough others do at least as well.
  private func canSpare(_ place: Place, keeping desired: Int) -> Bool {
    guard contribution(of: place) == .nothing else {
      return places.count { contribution(of: $0) == .serves } >= desired
    }
    return !isBusy(place) || places.count { contribution(of: $0) == .serves || isBusy($0) } >= desired
  }

  /// Whether the place does not serve, but has a task that fails its check and still answers as the last resort.
  private func isBusy(_ place: Place) -> Bool {
    contribution(of: place) != .serves
      && place.tasks.contains { $0.mayRecover && !$0.isHung && !remove.contains($0.task.id) }
  }

  /// Places with a higher rank are removed first.
  private func surplusRank(_ place: Place) -> (Int, Int, Int, Int, Int, Int) {
    func zone(_ place: Place) -> String? {
      place.tasks.last.flatMap { input.state.nodes[$0.task.node]?.zone }
    }
    let newest = place.tasks.last
    let own = zone(place)
    return (
      -contribution(of: place).rawValue, isBusy(place) ? 0 : 1, newest?.standing == .leaving ? 1 : 0,
      places.count { zone($0) == own }, newest?.task.revision == service.revision ? 0 : 1, place.slot
    )
  }

  /// The most tasks of one service that a pass starts. It keeps passes short when hundreds are missing.
  static let startsAtOnce = 50

  private mutating func addMissing(_ missing: Int, _ pass: inout ControllerPass) {
    // Without a fallback, use the previous revision only while one of its tasks remains.
    let preferred = revisionOfNewPlaces
    let isKept = places.contains { $0.tasks.contains { $0.task.revision == preferred } }
    let revision = fallback ?? (isKept ? preferred : service.revision)
    for slot in emptySlots(min(missing, Self.startsAtOnce)) {
      if awaitsOrphan(inSlot: slot), !mayLeaveOrphans(inSlot: slot, revision: revision) { continue }
      guard start(slot: slot, on: nil, revision: revision, &pass) else { return }
    }
  }

  /// The slots to fill next: those whose anonymous volumes wait for a task, and then the lowest.
  private func emptySlots(_ count: Int) -> [Int] {
    var slots = Array(slotsWithWaitingVolumes.prefix(count))
    var slot = 0
    while slots.count < count {
      slot += 1
      if !slots.contains(slot), !places.contains(where: { $0.slot == slot }) { slots.append(slot) }
    }
    return slots
  }
}
