/// Writes the times of a log's lines. Formatting a date is slow, and most lines share their minute with the line before.
package struct LogClock: Sendable {
  private let format: @Sendable (Int64) -> String
  private var minute: Int64?
  private var minuteText: [UInt8] = []

  /// - Parameter format: turns the milliseconds of a full minute into the text before the seconds, such as
  ///   `2026-01-31 23:59:`.
  package init(minute format: @escaping @Sendable (Int64) -> String) { self.format = format }

  /// Appends the minute's text, and the seconds as in `59.123`. A time before 1970 counts as the start of that year.
  package mutating func append(_ milliseconds: Int64, to bytes: inout [UInt8]) {
    let (minute, rest) = max(0, milliseconds).quotientAndRemainder(dividingBy: 60_000)
    if minute != self.minute {
      self.minute = minute
      minuteText = Array(format(minute * 60_000).utf8)
    }
    func digit(_ unit: Int64) -> UInt8 { UInt8(ascii: "0") + UInt8(rest / unit % 10) }
    bytes += minuteText
    bytes.append(digit(10_000))
    bytes.append(digit(1_000))
    bytes.append(UInt8(ascii: "."))
    bytes.append(digit(100))
    bytes.append(digit(10))
    bytes.append(digit(1))
  }
}
