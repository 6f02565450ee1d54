import Raft

/// Pending events, ordered by time and then by insertion: a binary heap.
struct EventQueue<Event: Sendable>: Sendable {
  private struct Slot {
    let time: Instant
    let number: UInt64
    /// The index in `events`. Slots move often, and an event may be large.
    let place: Int

    func isBefore(_ other: Slot) -> Bool { time < other.time || time == other.time && number < other.number }
  }
  private var slots: [Slot] = []
  private var events: [Event?] = []
  private var freePlaces: [Int] = []
  /// The number of events that were ever added.
  private(set) var added: UInt64 = 0

  var nextTime: Instant { slots.first?.time ?? .never }

  mutating func add(_ event: consuming Event, at time: Instant) {
    added += 1
    let slot = Slot(time: time, number: added, place: freePlaces.popLast() ?? events.count)
    if slot.place == events.count { events.append(nil) }
    events[slot.place] = consume event
    var hole = slots.count
    slots.append(slot)
    while hole > 0, slot.isBefore(slots[(hole - 1) / 2]) {
      slots[hole] = slots[(hole - 1) / 2]
      hole = (hole - 1) / 2
    }
    slots[hole] = slot
  }

  mutating func next() -> Event? {
    guard let first = slots.first else { return nil }
    let last = slots.removeLast()
    var hole = 0
    while case var child = 2 * hole + 1, child < slots.count {
      if child + 1 < slots.count, slots[child + 1].isBefore(slots[child]) { child += 1 }
      guard slots[child].isBefore(last) else { break }
      slots[hole] = slots[child]
      hole = child
    }
    if !slots.isEmpty { slots[hole] = last }
    freePlaces.append(first.place)
    return events[first.place].take()
  }
}
