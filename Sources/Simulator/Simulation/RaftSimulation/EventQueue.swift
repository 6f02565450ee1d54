import Timing

/// Pending events, ordered by time and then by insertion.
///
/// A sorted array is faster than a heap here: there are few events, and most new ones are due before nearly all others.
struct EventQueue<Event: Sendable>: Sendable {
  private struct Slot {
    let time: Instant
    /// The index in `events`. Slots move often, and an event may be large.
    let place: Int
  }
  /// The earliest comes last.
  private var slots: [Slot] = []
  private var events: [Event?] = []
  private var freePlaces: [Int] = []
  /// The number of events that were ever added.
  private(set) var added: UInt64 = 0

  var nextTime: Instant { slots.last?.time ?? .never }

  mutating func add(_ event: consuming Event, at time: Instant) {
    added += 1
    let slot = Slot(time: time, place: freePlaces.popLast() ?? events.count)
    if slot.place == events.count { events.append(nil) }
    events[slot.place] = consume event
    var hole = slots.count
    slots.append(slot)
    var sorted = slots.mutableSpan
    while hole > 0, sorted[hole - 1].time <= time {
      sorted[hole] = sorted[hole - 1]
      hole -= 1
    }
    sorted[hole] = slot
  }

  mutating func next() -> Event? {
    guard !slots.isEmpty else { return nil }
    let first = slots.removeLast()
    freePlaces.append(first.place)
    return events[first.place].take()
  }
}
