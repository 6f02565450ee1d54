internal import Cluster
internal import Glibc

/// Reads the time at the start of an entry, as `%m` and `%t` of `log_line_prefix` write it: `2027-01-02 09:02:29.545 UTC `.
struct ServerLogTime: Sendable {
  /// The rules of `log_timezone`. An abbreviation such as `CST` does not tell the offset.
  private let zone: TimeZoneRules?

  init(timeZone name: String?) {
    guard let name, !name.contains("."), let bytes = try? DurableFile.read("/usr/share/zoneinfo/" + name)
    else {
      zone = nil
      return
    }
    zone = TimeZoneRules(name: name, tzif: bytes)
  }

  /// The time since 1970, and the index of the text after it. Nil if the line does not start with a time.
  func read(_ line: [UInt8]) -> (milliseconds: Int64, end: Int)? {
    guard let year = Self.number(line, 0..<4), let month = Self.number(line, 5..<7),
      let day = Self.number(line, 8..<10), let hour = Self.number(line, 11..<13),
      let minute = Self.number(line, 14..<16), let second = Self.number(line, 17..<19)
    else { return nil }
    let fraction = Self.number(line, 20..<23).flatMap { line[19] == UInt8(ascii: ".") ? $0 : nil }
    let zoneStart = fraction == nil ? 20 : 24
    guard zoneStart < line.count, let zoneEnd = line[zoneStart...].firstIndex(of: UInt8(ascii: " ")) else {
      return nil
    }
    var parts = tm()
    parts.tm_year = year - 1_900
    parts.tm_mon = month - 1
    parts.tm_mday = day
    parts.tm_hour = hour
    parts.tm_min = minute
    parts.tm_sec = second
    let local = Int64(timegm(&parts))
    guard let offset = offset(of: Array(line[zoneStart..<zoneEnd]), atLocal: local) else { return nil }
    return ((local - offset) * 1_000 + Int64(fraction ?? 0), zoneEnd + 1)
  }

  /// Seconds east of UTC for a name such as `UTC`, `CET`, `-03` or `+0545`.
  private func offset(of name: [UInt8], atLocal time: Int64) -> Int64? {
    if name.elementsEqual("UTC".utf8) || name.elementsEqual("GMT".utf8) { return 0 }
    if let hours = Self.number(name, 1..<3) {
      let seconds = Int64(hours * 60 + (Self.number(name, 3..<5) ?? 0)) * 60
      return name[0] == UInt8(ascii: "-") ? -seconds : seconds
    }
    return zone.map { $0.offset(at: time - $0.offset(at: time)) }
  }

  private static func number(_ bytes: [UInt8], _ places: Range<Int>) -> Int32? {
    guard places.upperBound <= bytes.count else { return nil }
    var value: Int32 = 0
    for place in places {
      let digit = bytes[place] &- UInt8(ascii: "0")
      guard digit <= 9 else { return nil }
      value = value * 10 + Int32(digit)
    }
    return value
  }
}
