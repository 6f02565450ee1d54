import Foundation

/// HTTP's `Retry-After` header (RFC 9110, section 10.2.3).
package enum RetryAfter {
  /// The seconds to wait; nil if the text is neither a number nor a date.
  ///
  /// - Parameter serverDate: the response's `Date`. A date is compared with the server's own clock, if it tells that.
  package static func seconds(_ text: String, serverDate: String?, nowMilliseconds: Int64) -> Double? {
    if let seconds = Double(text) { return seconds >= 0 ? seconds : nil }
    let now = serverDate.flatMap(date) ?? Double(nowMilliseconds) / 1_000
    return date(text).map { $0 - now }
  }

  /// Seconds since 1970, from any of HTTP's three formats.
  private static func date(_ text: String) -> Double? {
    let formatter = DateFormatter()
    formatter.locale = Locale(identifier: "en_US_POSIX")
    formatter.timeZone = TimeZone(secondsFromGMT: 0)
    let spaced = text.split(separator: " ").joined(separator: " ")
    for format in [
      "EEE, dd MMM yyyy HH:mm:ss 'GMT'", "EEEE, dd-MMM-yy HH:mm:ss 'GMT'", "EEE MMM d HH:mm:ss yyyy",
    ] {
      formatter.dateFormat = format
      if let date = formatter.date(from: spaced) { return date.timeIntervalSince1970 }
    }
    return nil
  }
}
