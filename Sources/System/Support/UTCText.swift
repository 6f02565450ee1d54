import Glibc

/// The time as text, such as `2026-01-31 23:59:59.123+00`, as Postgres and `tercet backup restore --to` read
/// it.
package func utcText(milliseconds: Int64) -> String {
  var seconds = time_t(milliseconds / 1_000)
  var parts = tm()
  gmtime_r(&seconds, &parts)
  func digits(_ number: Int32, _ count: Int = 2) -> String {
    String(repeating: "0", count: max(0, count - String(number).count)) + String(number)
  }
  let day = "\(digits(parts.tm_year + 1_900, 4))-\(digits(parts.tm_mon + 1))-\(digits(parts.tm_mday))"
  let time = "\(digits(parts.tm_hour)):\(digits(parts.tm_min)):\(digits(parts.tm_sec))"
  return "\(day) \(time).\(digits(Int32(milliseconds % 1_000), 3))+00"
}
