import AsyncAlgorithms

/// An element of a stream that is merged with a periodic tick, by which a reader detects silence.
package enum Beating<Element: Sendable>: Sendable {
  case element(Element)
  case beat
  /// The last part.
  case end
}

extension AsyncSequence where Self: Sendable, Element: Sendable, Failure == any Error {
  /// Ticks only while the reader waits for the next element.
  package func withBeats(every interval: Swift.Duration) -> some AsyncSequence<Beating<Element>, any Error>
    & Sendable
  {
    let parts = chain(map { Beating.element($0) }, [Beating<Element>.end].async)
    return merge(parts, beats(every: interval).map { Beating<Element>.beat })
  }
}

/// Each tick comes one interval after the reader asks for it. `AsyncTimerSequence` would deliver the ticks
/// that a slow or suspended reader has missed all at once, which looks like a long silence.
package func beats(every interval: Swift.Duration) -> AsyncStream<Void> {
  AsyncStream(unfolding: { try? await Task.sleep(for: interval) })
}
