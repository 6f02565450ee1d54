/// A length of time for people to read: `600 ms`, `1.5 s`, `90 s`, `2 min 30 s`, `3 days`. Nothing parses it.
///
/// The text is exact to the microsecond, which suits a configured limit. A measured time is usually `rounded()` first.
package struct DurationText: CustomStringConvertible, Sendable {
  private struct Unit {
    let name: String
    let letters: String
    let microseconds: Int128
    /// Shorter times use a smaller unit, so that rounding takes less than a third from a time of minutes or more.
    let shortest: Int128
  }

  private static let second: Int128 = 1_000_000
  private static let millisecond = Unit(name: "ms", letters: "ms", microseconds: 1_000, shortest: 1)
  private static let seconds = Unit(name: "s", letters: "s", microseconds: second, shortest: second)
  private static let units = [
    Unit(name: "days", letters: "d", microseconds: 86_400 * second, shortest: 172_800 * second),
    Unit(name: "h", letters: "h", microseconds: 3_600 * second, shortest: 7_200 * second),
    Unit(name: "min", letters: "m", microseconds: 60 * second, shortest: 120 * second), seconds, millisecond,
  ]

  /// The count is wider than `Duration`, because a certificate can last longer than 292 years.
  private var microseconds: Int128

  package init(microseconds: some BinaryInteger) { self.microseconds = Int128(microseconds) }
  package init(milliseconds: some BinaryInteger) { microseconds = Int128(milliseconds) * 1_000 }
  package init(seconds: some BinaryInteger) { microseconds = Int128(seconds) * Self.second }
  package init(_ duration: Duration) { self.init(microseconds: duration.nanoseconds / 1_000) }
  package init(_ duration: Swift.Duration) { microseconds = duration.attoseconds / 1_000_000_000_000 }

  /// Rounds towards zero, to a whole number of the largest unit: `2 min 30 s` becomes `2 min`.
  /// - Parameter toTenths: Keeps one decimal of seconds or milliseconds.
  package func rounded(toTenths: Bool = false) -> DurationText {
    let unit = largestUnit.microseconds
    let step = toTenths && unit <= Self.second ? unit / 10 : unit
    return DurationText(microseconds: microseconds / step * step)
  }

  package var description: String {
    sign + terms.map { "\($0.number) \($0.unit.name)" }.joined(separator: " ")
  }

  /// The duration as one word, for a narrow column: `37s`, `2m`, `3d`.
  package var compact: String { sign + terms.map { $0.number + $0.unit.letters }.joined() }

  private var sign: String { microseconds < 0 ? "-" : "" }

  private var largestUnit: Unit { Self.units.first { abs(microseconds) >= $0.shortest } ?? Self.seconds }

  /// Whole days, hours and minutes, and then the rest as a decimal number.
  private var terms: [(number: String, unit: Unit)] {
    let largest = largestUnit
    var rest = abs(microseconds)
    var terms: [(number: String, unit: Unit)] = []
    for unit in Self.units where unit.microseconds > Self.second && unit.microseconds <= largest.microseconds
    {
      if rest >= unit.microseconds { terms.append(("\(rest / unit.microseconds)", unit)) }
      rest %= unit.microseconds
    }
    guard rest > 0 || terms.isEmpty else { return terms }
    let last = terms.isEmpty ? largest : Self.seconds
    // Adding the unit keeps the fraction's leading zeros.
    var fraction = String(last.microseconds + rest % last.microseconds).dropFirst()
    while fraction.last == "0" { fraction.removeLast() }
    return terms + [("\(rest / last.microseconds)" + (fraction.isEmpty ? "" : ".\(fraction)"), last)]
  }
}
