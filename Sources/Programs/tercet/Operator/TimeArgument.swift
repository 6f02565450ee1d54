import ArgumentParser
import Foundation

/// The one parser of times on the command line. An option has the type `TimeLimit` or `PastTime`, and the value name
/// `time`, which `TimeArgumentTests` checks.
enum TimeArgument: Equatable {
  case duration(seconds: Int64)
  /// Since 1970.
  case date(milliseconds: Int64)

  static let help = """
    A time is a duration, such as 90s, 10m, 1h30m or 2d, or a date, such as 2026-01-05, '2026-01-05 14:30' or \
    2026-01-05T13:30:00Z. A date without Z or an offset is in this machine's time zone. The date of a time limit \
    must be in the future, and that of a restore or a copy needs a time of day.
    """

  static var nowMilliseconds: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

  init?(_ text: String) {
    if let seconds = Self.seconds(ofDuration: text) {
      self = .duration(seconds: seconds)
    } else if let milliseconds = Self.milliseconds(ofDate: text) {
      self = .date(milliseconds: milliseconds)
    } else {
      return nil
    }
  }

  fileprivate static let units: [(name: Character, seconds: Int64)] = [
    ("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1),
  ]
  fileprivate static let maximumCount: Int64 = 100_000

  /// A number alone is a number of seconds.
  private static func seconds(ofDuration text: String) -> Int64? {
    var rest = Substring(Int64(text) == nil ? text : text + "s")
    var total: Int64 = 0
    for unit in units {
      guard let end = rest.firstIndex(of: unit.name) else { continue }
      guard let count = Int64(rest[..<end]), (0...maximumCount).contains(count) else { return nil }
      total += count * unit.seconds
      rest = rest[end...].dropFirst()
    }
    return rest.isEmpty && total > 0 ? total : nil
  }

  /// Takes `2026-01-05` for that day's start, or `2026-01-05 14:30` with optional seconds and fraction, `T` for the
  /// space, and `Z` or an offset.
  private static func milliseconds(ofDate text: String) -> Int64? {
    let pattern =
      #/(\d{4})-(\d\d)-(\d\d)(?:[ T](\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?/#
    guard text.allSatisfy(\.isASCII), let match = text.wholeMatch(of: pattern) else { return nil }
    let fields: [Substring?] = [match.1, match.2, match.3, match.4, match.5, match.6]
    let numbers = fields.map { Int32($0 ?? "") ?? 0 }
    var parts = tm()
    parts.tm_year = numbers[0] - 1_900
    parts.tm_mon = numbers[1] - 1
    parts.tm_mday = numbers[2]
    parts.tm_hour = numbers[3]
    parts.tm_min = numbers[4]
    parts.tm_sec = numbers[5]
    parts.tm_isdst = -1
    var seconds = Int64(match.8 == nil ? mktime(&parts) : timegm(&parts))
    // Both normalize what does not exist, such as February 30.
    let normalized = [
      parts.tm_year + 1_900, parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
    ]
    guard normalized == numbers else { return nil }
    if let zone = match.8, let offset = Int64((zone.filter(\.isNumber) + "00").prefix(4)) {
      guard offset / 100 <= 15, offset % 100 < 60 else { return nil }
      seconds -= (offset / 100 * 3_600 + offset % 100 * 60) * (zone.first == "-" ? -1 : 1)
    }
    return seconds < 0 ? nil : seconds * 1_000 + (Int64(((match.7 ?? "") + "000").prefix(3)) ?? 0)
  }
}

/// A length of time. A date stands for the time from now until then.
struct TimeLimit: ExpressibleByArgument, Equatable, CustomStringConvertible {
  let duration: Duration
  /// Always a duration, so it means the same on another machine.
  let description: String

  static let tenMinutes = TimeLimit(duration: .seconds(600), description: "10m")

  init(duration: Duration, description: String) {
    self.duration = duration
    self.description = description
  }

  init?(argument: String) {
    switch TimeArgument(argument) {
    case .duration(let seconds)?:
      self.init(duration: .seconds(seconds), description: argument)
    case .date(let milliseconds)?:
      let seconds = (milliseconds - TimeArgument.nowMilliseconds + 999) / 1_000
      guard seconds > 0, seconds / 86_400 <= TimeArgument.maximumCount else { return nil }
      var rest = seconds
      var text = ""
      for unit in TimeArgument.units where rest >= unit.seconds {
        text += "\(rest / unit.seconds)\(unit.name)"
        rest %= unit.seconds
      }
      self.init(duration: .seconds(seconds), description: text)
    case nil: return nil
    }
  }

  var defaultValueDescription: String { description }
}

/// A point in time. A duration counts back from now.
struct PastTime: ExpressibleByArgument, Equatable {
  /// Since 1970.
  let milliseconds: Int64
  private let text: String

  init?(argument: String) {
    text = argument
    switch TimeArgument(argument) {
    case .duration(let seconds)?: milliseconds = max(0, TimeArgument.nowMilliseconds - seconds * 1_000)
    case .date(let date)?: milliseconds = date
    case nil: return nil
    }
  }

  /// - Throws: `ValidationError` if it is in the future.
  func check() throws {
    guard milliseconds > TimeArgument.nowMilliseconds else { return }
    throw ValidationError(
      "'\(text)' is in the future; without an offset it is read in this machine's time zone")
  }
}
