/// Merges streams that are each in the order of time. It holds one batch of each open stream, however long they are.
package struct TimeMerge<Element: Sendable> {
  package typealias Batches = AsyncThrowingStream<[Element], any Error>

  private struct Source {
    let earliest: Int64
    let open: () -> Batches
  }

  /// An open stream. Its batch has at least one unread element.
  private struct Cursor {
    var batches: Batches.Iterator
    var batch: [Element]
    var index = 0
  }

  private let time: (Element) -> Int64
  private var sources: [Source] = []

  package init(by time: @escaping (Element) -> Int64) { self.time = time }

  /// Among elements of equal time, those of the stream that was opened first come first.
  ///
  /// - Parameter earliest: no element is older. The stream is opened only when the merge reaches that time, so a
  ///   thousand streams that follow each other are not open at once.
  package mutating func add(from earliest: Int64 = .min, _ open: @escaping () -> Batches) {
    sources.append(Source(earliest: earliest, open: open))
  }

  /// - Throws: the first error of a stream or of `deliver`.
  package func run(_ deliver: ([Element]) async throws -> Void) async throws {
    var waiting = sources.sorted { $0.earliest < $1.earliest }[...]
    var cursors: [Cursor] = []
    var merged: [Element] = []
    while !waiting.isEmpty || !cursors.isEmpty {
      let oldest = oldest(of: cursors)
      guard let oldest, oldest.time < waiting.first?.earliest ?? .max || waiting.isEmpty else {
        let due = waiting.prefix { $0.earliest == waiting.first?.earliest }
        waiting = waiting.dropFirst(due.count)
        // All start before the first is awaited.
        for stream in due.map({ $0.open() }) {
          if let cursor = try await Self.advance(stream.makeAsyncIterator()) { cursors.append(cursor) }
        }
        continue
      }
      let place = oldest.place
      if cursors.count == 1, waiting.isEmpty {
        merged += cursors[place].batch[cursors[place].index...]
        cursors[place].index = cursors[place].batch.count
      } else {
        merged.append(cursors[place].batch[cursors[place].index])
        cursors[place].index += 1
      }
      guard cursors[place].index == cursors[place].batch.count else { continue }
      try await deliver(merged)
      merged = []
      if let cursor = try await Self.advance(cursors[place].batches) {
        cursors[place] = cursor
      } else {
        cursors.remove(at: place)
      }
    }
  }

  private func oldest(of cursors: [Cursor]) -> (place: Int, time: Int64)? {
    var found: (place: Int, time: Int64)?
    var place = 0
    while place < cursors.count {
      let next = time(cursors[place].batch[cursors[place].index])
      if found == nil || next < found?.time ?? .max { found = (place, next) }
      place += 1
    }
    return found
  }

  /// Nil at the stream's end.
  private static func advance(_ batches: Batches.Iterator) async throws -> Cursor? {
    var batches = batches
    while let batch = try await batches.next() {
      if !batch.isEmpty { return Cursor(batches: batches, batch: batch) }
    }
    // A cancelled stream ends like a complete one.
    try Task.checkCancellation()
    return nil
  }
}
