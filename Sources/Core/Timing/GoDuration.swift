package import Quantities

/// Durations in Go's syntax, which stack files, `@every` and Docker's filters use: `1m30s`, `500ms`, `1.5h`.
package enum GoDuration {
  /// One number with its unit: `1m30s` has two terms.
  package struct Term {
    /// Digits and points, which may not form a number.
    package let number: Substring
    package let unit: Duration
  }

  private static let nanosecondsPerUnit: [Substring: Int64] = [
    "ns": 1, "us": 1_000, "µs": 1_000, "μs": 1_000, "ms": 1_000_000, "s": 1_000_000_000,
    "m": 60_000_000_000, "h": 3_600_000_000_000,
  ]

  /// Reads a duration that is not negative, and drops fractions of a nanosecond. Only `0` needs no unit.
  package static func duration(_ text: String) throws(MalformedQuantity) -> Duration {
    if text == "0" || text == "+0" { return .zero }
    var nanoseconds: Int64 = 0
    for term in try terms(text) {
      let part = try DecimalNumber.scaled(
        term.number, by: term.unit.nanoseconds, dropsRemainder: true, what: text)
      let (sum, overflow) = nanoseconds.addingReportingOverflow(part)
      guard !overflow else { throw MalformedQuantity(message: "`\(text)` is too long") }
      nanoseconds = sum
    }
    return Duration(nanoseconds: nanoseconds)
  }

  /// Splits the text after an optional `+` into at least one term.
  package static func terms(_ text: String) throws(MalformedQuantity) -> [Term] {
    func isNumeric(_ character: Character) -> Bool {
      character.isASCII && character.isNumber || character == "."
    }
    var rest = text.dropFirst(text.hasPrefix("+") ? 1 : 0)
    var terms: [Term] = []
    repeat {
      let number = rest.prefix(while: isNumeric)
      let unit = rest.dropFirst(number.count).prefix { !isNumeric($0) }
      rest = rest.dropFirst(number.count + unit.count)
      guard let nanoseconds = nanosecondsPerUnit[unit] else {
        throw MalformedQuantity(
          message: unit.isEmpty && !number.isEmpty
            ? "`\(text)` has no unit; write \(text)s for seconds"
            : "`\(text)` is not a duration such as 30s, 1m30s or 500ms")
      }
      terms.append(Term(number: number, unit: Duration(nanoseconds: nanoseconds)))
    } while !rest.isEmpty
    return terms
  }

  /// Writes `90m`, `1m30s` or `1500ms`. The text of a duration that is not negative reads back as the same duration.
  package static func text(_ duration: Duration) -> String {
    let nanoseconds = duration.nanoseconds
    guard nanoseconds % 1_000_000 == 0 else { return "\(nanoseconds)ns" }
    guard nanoseconds % 1_000_000_000 == 0 else { return "\(duration.milliseconds)ms" }
    let seconds = nanoseconds / 1_000_000_000
    guard seconds >= 60 else { return "\(seconds)s" }
    return seconds % 60 == 0 ? "\(seconds / 60)m" : "\(seconds / 60)m\(seconds % 60)s"
  }
}
