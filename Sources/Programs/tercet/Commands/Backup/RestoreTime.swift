import ArgumentParser
import Foundation

/// Reads the time of `--to` for a restore or a copy.
enum RestoreTime {
  /// - Throws: `ValidationError` unless it is missing, `backup` or a time in the past.
  static func check(_ text: String?) throws {
    guard let text, text != "backup" else { return }
    guard let time = milliseconds(text) else {
      throw ValidationError(
        "'\(text)' is not a time; write one such as '2026-01-05 14:30:00' or 2026-01-05T13:30:00Z")
    }
    guard Double(time) / 1_000 <= Date().timeIntervalSince1970 else {
      throw ValidationError(
        "'\(text)' is in the future; without an offset it is read in this machine's time zone")
    }
  }

  /// Takes `2026-01-05 14:30`, with optional seconds and fraction, `T` for the space, and `Z` or an offset. Without one
  /// it is in this machine's time zone.
  ///
  /// - Returns: milliseconds since 1970, rounded down; nil if the text is no such time.
  static func milliseconds(_ text: String) -> Int64? {
    let pattern =
      #/(\d{4})-(\d\d)-(\d\d)[ T](\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?/#
    guard text.allSatisfy(\.isASCII), let match = text.wholeMatch(of: pattern) else { return nil }
    let numbers = [match.1, match.2, match.3, match.4, match.5, match.6 ?? "0"].map { Int32($0) ?? 0 }
    var parts = tm()
    (parts.tm_year, parts.tm_mon, parts.tm_mday) = (numbers[0] - 1_900, numbers[1] - 1, numbers[2])
    (parts.tm_hour, parts.tm_min, parts.tm_sec, parts.tm_isdst) = (numbers[3], numbers[4], numbers[5], -1)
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
