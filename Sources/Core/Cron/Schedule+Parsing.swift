internal import Timing

extension Schedule.Pattern {
  private static let descriptors: [(name: String, fields: String)] = [
    ("@yearly", "0 0 1 1 *"), ("@annually", "0 0 1 1 *"), ("@monthly", "0 0 1 * *"), ("@weekly", "0 0 * * 0"),
    ("@daily", "0 0 * * *"), ("@midnight", "0 0 * * *"), ("@hourly", "0 * * * *"),
  ]

  init(_ words: [Substring]) throws(ScheduleError) {
    guard let first = words.first else {
      throw ScheduleError("the schedule is empty", remedy: "write one such as `0 4 * * *` or `@daily`")
    }
    if first == "@every" {
      self = .every(seconds: try Self.interval(words.dropFirst().joined(separator: " ")))
    } else if first.hasPrefix("@") {
      guard words.count == 1, let descriptor = Self.descriptors.first(where: { $0.name == first }) else {
        throw ScheduleError(
          "unknown descriptor `\(words.joined(separator: " "))`",
          remedy: "write @yearly, @monthly, @weekly, @daily, @hourly or `@every 1h30m`")
      }
      self = .calendar(try CronFields(descriptor.fields.split(separator: " ")))
    } else {
      self = .calendar(try CronFields(words))
    }
  }

  /// A duration in Go's syntax. As in robfig/cron, fractions of a second are dropped and the minimum is one second.
  private static func interval(_ text: String) throws(ScheduleError) -> Int64 {
    let malformed = ScheduleError(
      "`@every` needs a duration, not `\(text)`",
      remedy: "write one such as `@every 1h30m`; the units are h, m and s")
    guard !text.hasPrefix("+"), let terms = try? GoDuration.terms(text) else { throw malformed }
    // A stored schedule is parsed again when it is read, so this sum must keep its rounding.
    var seconds = 0.0
    for term in terms {
      guard let value = Double(term.number) else { throw malformed }
      seconds += value * (Double(term.unit.nanoseconds) / 1e9)
    }
    guard seconds > 0, seconds <= 87_840 * 3600 else {
      throw ScheduleError("the interval `\(text)` must be more than zero and at most ten years")
    }
    // The microsecond makes up for binary fractions: 1.1h is 3960 s.
    return max(1, Int64(seconds + 1e-6))
  }
}

/// The fields of a cron expression, as sets of bits.
struct CronFields: Hashable, Sendable {
  private let seconds, minutes, hours, days, months, weekdays: UInt64
  /// Both the day of the month and the day of the week are restricted, so a day needs to match only one of them.
  private let matchesEitherDay: Bool
  /// Neither the hour nor the minute starts with a wildcard.
  let hasFixedTime: Bool

  init(_ words: [Substring]) throws(ScheduleError) {
    guard words.count == 5 || words.count == 6 else {
      throw ScheduleError(
        "a schedule has 5 or 6 fields, but `\(words.joined(separator: " "))` has \(words.count)",
        remedy: "write `[SECOND] MINUTE HOUR DAY MONTH WEEKDAY`, such as `0 4 * * *`")
    }
    let words = words.count == 5 ? ["0"] + words : words
    seconds = try Field("second", 0...59).parse(words[0]).bits
    minutes = try Field("minute", 0...59).parse(words[1]).bits
    hours = try Field("hour", 0...23).parse(words[2]).bits
    let day = try Field("day of the month", 1...31).parse(words[3])
    months = try Field("month", 1...12, "jan feb mar apr may jun jul aug sep oct nov dec").parse(words[4])
      .bits
    let weekday = try Field("day of the week", 0...6, "sun mon tue wed thu fri sat").parse(words[5])
    days = day.bits
    weekdays = weekday.bits
    matchesEitherDay = !day.isWildcard && !weekday.isWildcard
    hasFixedTime = !words[1...2].contains { $0.hasPrefix("*") || $0.hasPrefix("?") }
    guard first(from: 0) != nil else {
      throw ScheduleError("the schedule is never due: month `\(words[4])` has no day `\(words[3])`")
    }
  }

  /// The first matching reading of a local clock that is not before `local`, both in seconds since 1970.
  func first(from local: Int64) -> Int64? {
    let today = CivilDate.day(containing: local)
    for day in today...today + 9 * 366 where matches(day: day) {
      let midnight = day * CivilDate.secondsPerDay
      if let second = firstSecond(from: max(0, local - midnight)) { return midnight + second }
    }
    return nil
  }

  private func matches(day: Int64) -> Bool {
    let date = CivilDate(day: day)
    guard months >> date.month & 1 == 1 else { return false }
    let byDate = days >> date.day & 1 == 1
    let byWeekday = weekdays >> CivilDate.weekday(of: day) & 1 == 1
    return matchesEitherDay ? byDate || byWeekday : byDate && byWeekday
  }

  /// The first matching second of a day that is not before `start`.
  private func firstSecond(from start: Int64) -> Int64? {
    var time = start
    while time < CivilDate.secondsPerDay {
      if hours >> (time / 3600) & 1 == 0 {
        time += 3600 - time % 3600
      } else if minutes >> (time / 60 % 60) & 1 == 0 || seconds >> (time % 60) == 0 {
        time += 60 - time % 60
      } else {
        return time + Int64((seconds >> (time % 60)).trailingZeroBitCount)
      }
    }
    return nil
  }

  private struct Field {
    let name: String
    let range: ClosedRange<Int>
    let names: [Substring]

    init(_ name: String, _ range: ClosedRange<Int>, _ names: String = "") {
      self.name = name
      self.range = range
      self.names = names.split(separator: " ")
    }

    /// A list of `*`, `?`, `N` or `N-M`, each with an optional `/STEP`. `*/2` does not count as a wildcard.
    func parse(_ text: Substring) throws(ScheduleError) -> (bits: UInt64, isWildcard: Bool) {
      var result = (bits: 0 as UInt64, isWildcard: false)
      for item in text.split(separator: ",") {
        let parts = item.split(separator: "/", omittingEmptySubsequences: false)
        let ends = parts[0].split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count <= 2, ends.count <= 2 else { throw invalid(item) }
        guard let step = parts.count == 2 ? Int(parts[1]) : 1, step > 0 else {
          throw ScheduleError("the step in the \(name) `\(item)` is not a positive number")
        }
        var low = range.lowerBound
        var high = range.upperBound
        if parts[0] == "*" || parts[0] == "?" {
          if step == 1 { result.isWildcard = true }
        } else {
          low = try value(ends[0], in: item)
          // `N/STEP` runs to the end of the range.
          if ends.count == 2 { high = try value(ends[1], in: item) } else if parts.count == 1 { high = low }
        }
        guard low <= high else {
          throw ScheduleError("the \(name) range `\(item)` ends before it starts", remedy: "write two ranges")
        }
        for value in stride(from: low, through: high, by: min(step, 64)) { result.bits |= 1 << value }
      }
      guard result.bits != 0 else { throw invalid(text) }
      return result
    }

    private func value(_ text: Substring, in item: Substring) throws(ScheduleError) -> Int {
      if let index = names.firstIndex(of: text.lowercased()[...]) { return range.lowerBound + index }
      guard let value = Int(text), range.contains(value) else { throw invalid(item) }
      return value
    }

    private func invalid(_ item: Substring) -> ScheduleError {
      let words = names.isEmpty ? "" : " or \(names[0]) to \(names[names.count - 1])"
      return ScheduleError(
        "`\(item)` is not a valid \(name)", remedy: "use \(range.lowerBound) to \(range.upperBound)\(words)")
    }
  }
}
