import Foundation

/// Compares each read of a database or a volume, both called a store, with the writes and restores before it.
///
/// A read must have every acknowledged write that no restore has given up, and none that one has. Moves, backups and
/// failovers change nothing.
struct DataChecks {
  /// Rows or a file. Their numbers are unique across all stores.
  struct Write: Codable, Sendable {
    var store: String
    var items: ClosedRange<Int>
    /// Tells which data it went to: when a row was sent, or when a file's task was placed.
    var session: Double
    var sent: Double
    /// Nil if it may be lost.
    var acknowledged: Double?
  }

  struct Read: Codable, Sendable {
    var store: String
    /// For messages.
    var reader: String
    /// It shows the store at some moment of this time.
    var time: ClosedRange<Double>
    var items: IndexSet
  }

  /// A restore, a copy or a release.
  struct Replacement {
    var store: String
    /// A session that begins in this time may have the old data or the new.
    var time: ClosedRange<Double>
    /// The new data is this store's at some moment of `point`. Nil if the data is given up, but may stay.
    var source: (store: String, point: ClosedRange<Double>)?
    /// It may have left the old data.
    var hasFailed = false
  }

  private struct Content {
    var certain = IndexSet()
    var possible = IndexSet()

    func or(_ other: Content) -> Content {
      Content(certain: certain.intersection(other.certain), possible: possible.union(other.possible))
    }
  }

  var writes: [Write]
  var replacements: [Replacement]

  func finding(in read: Read) -> Finding? {
    let expected = content(of: read.store, during: read.time)
    let isVolume = read.store.contains("/")
    let noun = isVolume ? "files" : "rows"
    let place = "at \(read.time.upperBound.tenths) s, \(read.reader)"
    func times(_ items: IndexSet) -> String {
      let times = writes.filter { items.intersects(integersIn: $0.items) }.map(\.sent)
      return "written from \((times.min() ?? 0).tenths) s to \((times.max() ?? 0).tenths) s"
    }
    if case let lost = expected.certain.subtracting(read.items), !lost.isEmpty {
      return Finding(
        isVolume ? .noLostFile : .noLostRow,
        "\(place) lacks \(lost.count) acknowledged \(noun) of \(read.store), \(times(lost))")
    }
    let surplus = read.items.subtracting(expected.possible)
    guard !surplus.isEmpty else { return nil }
    return Finding(
      .restoreIsExact,
      "\(place) has \(surplus.count) \(noun) in \(read.store) that a restore had given up, \(times(surplus))")
  }

  private func content(of store: String, during time: ClosedRange<Double>) -> Content {
    let begun = replacements.filter { $0.store == store && $0.time.lowerBound <= time.upperBound }
      .sorted { $0.time.lowerBound < $1.time.lowerBound }
    let last = begun.lastIndex { $0.time.upperBound <= time.lowerBound }
    var content = last.map { self.content(after: begun[$0]) } ?? Content()
    let start = last.map { begun[$0].time } ?? -.infinity ... -.infinity
    for write in writes where write.store == store && write.session >= start.lowerBound {
      if write.sent <= time.upperBound { content.possible.insert(integersIn: write.items) }
      if write.session >= start.upperBound, write.acknowledged ?? .infinity <= time.lowerBound {
        content.certain.insert(integersIn: write.items)
      }
    }
    return begun.dropFirst(last.map { $0 + 1 } ?? 0).reduce(content) { $0.or(self.content(after: $1)) }
  }

  private func content(after replacement: Replacement) -> Content {
    if let (store, point) = replacement.source {
      let new = content(of: store, during: point)
      let before = replacement.time.lowerBound.nextDown
      return replacement.hasFailed ? new.or(content(of: replacement.store, during: before...before)) : new
    }
    var content = Content()
    for write in writes where write.store == replacement.store {
      content.possible.insert(integersIn: write.items)
    }
    return content
  }
}
