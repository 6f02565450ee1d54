/// A POSIX `TZ` value with the extensions of RFC 8536: a standard offset, and yearly daylight saving.
struct PosixTimeZone: Hashable, Sendable {
  /// Seconds east of UTC.
  var standardOffset: Int64
  private var daylight: Daylight?

  private struct Daylight: Hashable {
    var offset: Int64
    var start: Change
    var end: Change
  }

  private struct Change: Hashable {
    enum Day: Hashable {
      /// `Mm.w.d`; week 5 is the last.
      case weekday(month: Int64, week: Int64, weekday: Int64)
      /// `Jn`, from 1, without February 29.
      case julian(Int64)
      /// `n`, from 0.
      case ordinal(Int64)
    }

    var day: Day
    /// Seconds from midnight, on the clock before the change.
    var time: Int64

    func localTime(in year: Int64) -> Int64 {
      func first(_ month: Int64) -> Int64 { CivilDate(year: year, month: month, day: 1).dayNumber }
      var number: Int64
      switch day {
      case .ordinal(let day): number = first(1) + day
      case .julian(let day): number = day < 60 ? first(1) + day - 1 : first(3) + day - 60
      case .weekday(let month, let week, let weekday):
        number = first(month) + (weekday - CivilDate.weekday(of: first(month)) + 7) % 7 + 7 * (week - 1)
        if number >= first(month + 1) { number -= 7 }
      }
      return number * CivilDate.secondsPerDay + time
    }
  }

  init(standardOffset: Int64) { self.standardOffset = standardOffset }

  init?(_ text: String) {
    var scanner = Scanner(rest: text[...])
    // POSIX counts westwards.
    guard text.utf8.count <= 128, scanner.name(), let west = scanner.time() else { return nil }
    standardOffset = -west
    guard !scanner.rest.isEmpty else { return }
    guard scanner.name(), let daylightWest = scanner.rest.first == "," ? west - 3600 : scanner.time(),
      let start = scanner.change(), let end = scanner.change(), scanner.rest.isEmpty
    else { return nil }
    daylight = Daylight(offset: -daylightWest, start: start, end: end)
  }

  func period(at time: Int64) -> TimeZoneRules.Period {
    var period = TimeZoneRules.Period(offset: standardOffset)
    guard let daylight else { return period }
    let year = CivilDate(day: CivilDate.day(containing: time)).year
    for year in year - 2...year + 2 {
      let changes = [
        (daylight.start.localTime(in: year) - standardOffset, daylight.offset),
        (daylight.end.localTime(in: year) - daylight.offset, standardOffset),
      ]
      for (moment, offset) in changes {
        if moment > time {
          period.end = min(period.end, moment)
        } else if moment >= period.start {
          period.start = moment
          period.offset = offset
        }
      }
    }
    return period
  }

  private struct Scanner {
    var rest: Substring

    mutating func take(_ character: Character) -> Bool {
      guard rest.first == character else { return false }
      rest.removeFirst()
      return true
    }

    mutating func name() -> Bool {
      if take("<") {
        rest = rest.drop { $0 != ">" }
        return take(">")
      }
      let letters = rest.prefix(while: \.isLetter)
      rest = rest[letters.endIndex...]
      return letters.count >= 3
    }

    mutating func number(_ range: ClosedRange<Int64>) -> Int64? {
      let digits = rest.prefix(while: \.isNumber)
      rest = rest[digits.endIndex...]
      return Int64(digits).flatMap { range.contains($0) ? $0 : nil }
    }

    /// `[+-]h[:mm[:ss]]`.
    mutating func time() -> Int64? {
      let sign: Int64 = take("+") || !take("-") ? 1 : -1
      guard let hours = number(0...167), let minutes = take(":") ? number(0...59) : 0,
        let seconds = take(":") ? number(0...59) : 0
      else { return nil }
      return sign * (hours * 3600 + minutes * 60 + seconds)
    }

    mutating func change() -> Change? {
      guard take(","), let day = day(), let time = take("/") ? time() : 7200 else { return nil }
      return Change(day: day, time: time)
    }

    private mutating func day() -> Change.Day? {
      if take("J") { return number(1...365).map(Change.Day.julian) }
      guard take("M") else { return number(0...365).map(Change.Day.ordinal) }
      guard let month = number(1...12), take("."), let week = number(1...5), take("."),
        let weekday = number(0...6)
      else { return nil }
      return .weekday(month: month, week: week, weekday: weekday)
    }
  }
}
