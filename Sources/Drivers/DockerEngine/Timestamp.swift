/// The engine's points in time: RFC 3339 with up to nanoseconds, `2026-11-23T14:16:31.058846881Z`.
package enum Timestamp {
  /// The time in nanoseconds since 1970. Nil for another format, for the engine's zero time, which means
  /// "never", and on overflow (after April 2262).
  package static func nanoseconds(_ text: some StringProtocol) -> Int64? {
    nanoseconds(bytes: ArraySlice(text.utf8))
  }

  static func nanoseconds(bytes: ArraySlice<UInt8>) -> Int64? {
    bytes.withUnsafeBufferPointer { nanoseconds(in: $0) }
  }

  /// Every line of a log has a time, and the slices of a buffer need no reference counting.
  private static func nanoseconds(in bytes: UnsafeBufferPointer<UInt8>) -> Int64? {
    guard let (end, minutesAhead) = zone(bytes), let year = number(bytes[0..<4]),
      let month = number(bytes[5..<7]), let day = number(bytes[8..<10]), let hour = number(bytes[11..<13]),
      let minute = number(bytes[14..<16]), let second = number(bytes[17..<19]), year >= 1970
    else { return nil }
    let fraction = bytes[19..<end].dropFirst()
    guard fraction.count <= 9, let digits = fraction.isEmpty ? 0 : number(fraction) else { return nil }
    let nanoseconds = (fraction.count..<9).reduce(digits) { value, _ in value * 10 }
    let seconds = ((days(year, month, day) * 24 + hour) * 60 + minute - minutesAhead) * 60 + second
    let (whole, tooLate) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
    let (sum, isPastEnd) = whole.addingReportingOverflow(nanoseconds)
    return tooLate || isPastEnd ? nil : sum
  }

  /// The index of the time zone and its offset from UTC: "Z", or "+01:00" in the timestamps of networks.
  private static func zone(_ bytes: UnsafeBufferPointer<UInt8>) -> (start: Int, minutesAhead: Int64)? {
    guard bytes.count >= 20 else { return nil }
    if bytes.last == UInt8(ascii: "Z") { return (bytes.count - 1, 0) }
    let start = bytes.count - 6
    guard start >= 19, [UInt8(ascii: "+"), UInt8(ascii: "-")].contains(bytes[start]),
      bytes[start + 3] == UInt8(ascii: ":"), let hours = number(bytes[(start + 1)..<(start + 3)]),
      let minutes = number(bytes[(start + 4)...])
    else { return nil }
    let distance = hours * 60 + minutes
    return (start, bytes[start] == UInt8(ascii: "-") ? -distance : distance)
  }

  static func milliseconds(_ text: some StringProtocol) -> Int64? { nanoseconds(text).map { $0 / 1_000_000 } }

  /// The result saturates on overflow; no log line is that new.
  package static func nanoseconds(sinceMilliseconds milliseconds: Int64) -> Int64 {
    let (nanoseconds, overflow) = milliseconds.multipliedReportingOverflow(by: 1_000_000)
    guard overflow else { return nanoseconds }
    return milliseconds < 0 ? .min : .max
  }

  /// The time in seconds with nine decimals, as engine queries expect. Times before 1970 become zero.
  package static func seconds(_ nanoseconds: Int64) -> String {
    let nanoseconds = max(0, nanoseconds)
    let fraction = String(1_000_000_000 + nanoseconds % 1_000_000_000).dropFirst()
    return "\(nanoseconds / 1_000_000_000).\(fraction)"
  }

  /// Days since 1970 in the Gregorian calendar, for years from 1970 (Hinnant, "chrono-Compatible Low-Level Date
  /// Algorithms", days_from_civil).
  private static func days(_ year: Int64, _ month: Int64, _ day: Int64) -> Int64 {
    let year = month <= 2 ? year - 1 : year
    let era = year / 400
    let yearOfEra = year - era * 400
    let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
    return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
  }

  private static func number(_ digits: Slice<UnsafeBufferPointer<UInt8>>) -> Int64? {
    var value: Int64 = 0
    for digit in digits {
      guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
      value = value * 10 + Int64(digit - UInt8(ascii: "0"))
    }
    return value
  }
}
