import Timing

extension Instant {
  /// Whether periodic work is due at this instant. Work that has never been done is due at once.
  func isDue(every interval: Duration, last: Instant?) -> Bool {
    guard let last else { return true }
    return self - last >= interval
  }
}
