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

    var next: Element { batch[index] }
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
    // The time of each cursor's next element. The search for the oldest reads only these numbers.
    var times: [Int64] = []
    var merged: [Element] = []
    while !waiting.isEmpty || !cursors.isEmpty {
      let oldest = times.indices.min { times[$0] < times[$1] }
      guard let place = oldest, times[place] < waiting.first?.earliest ?? .max || waiting.isEmpty else {
        let due = waiting.prefix { $0.earliest == waiting.first?.earliest }
        waiting = waiting.dropFirst(due.count)
        // All start before the first is awaited.
        for stream in due.map({ $0.open() }) {
          guard let cursor = try await Self.advance(stream.makeAsyncIterator()) else { continue }
          cursors.append(cursor)
          times.append(time(cursor.next))
        }
        continue
      }
      if cursors.count == 1, waiting.isEmpty {
        merged += cursors[place].batch[cursors[place].index...]
        cursors[place].index = cursors[place].batch.count
      } else {
        merged.append(cursors[place].next)
        cursors[place].index += 1
      }
      guard cursors[place].index == cursors[place].batch.count else {
        times[place] = time(cursors[place].next)
        continue
      }
      try await deliver(merged)
      merged = []
      if let cursor = try await Self.advance(cursors[place].batches) {
        cursors[place] = cursor
        times[place] = time(cursor.next)
      } else {
        cursors.remove(at: place)
        times.remove(at: place)
      }
    }
  }

  /// The advanced cursor, or nil at the stream's end.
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
