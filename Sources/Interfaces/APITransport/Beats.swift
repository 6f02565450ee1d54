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
    return merge(
      parts, AsyncTimerSequence(interval: interval, clock: .continuous).map { _ in Beating<Element>.beat })
  }
}
