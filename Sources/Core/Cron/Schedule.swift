// Cron: schedules, and the time zone rules that they are evaluated in.

/// The times at which something is due: a cron expression, a descriptor such as `@daily`, or `@every 90s`.
///
/// The syntax is that of robfig/cron 3, which swarm-cronjob uses. A schedule carries the rules of its time zone, so
/// every manager computes the same times whatever tzdata it has. All times are whole Unix seconds.
///
///     let schedule = try Schedule("30 2 * * mon-fri")
///     schedule.next(after: 1_767_225_600)  // 1_767_234_600
public struct Schedule: Hashable, Sendable, CustomStringConvertible {
  /// The text without a time zone prefix, with single spaces between its fields.
  public let expression: String
  public let zone: TimeZoneRules
  let pattern: Pattern

  enum Pattern: Hashable, Sendable {
    case calendar(CronFields)
    case every(seconds: Int64)
  }

  /// The end of the year 9999. Nothing is due later.
  public static let endOfTime: Int64 = 253_402_300_799

  /// Parses a schedule.
  ///
  /// - Parameters:
  ///   - text: five fields, six with seconds first, or a descriptor; `CRON_TZ=NAME` or `TZ=NAME` may come first.
  ///   - defaultZone: the time zone of a text without such a prefix.
  ///   - zoneNamed: finds the rules for the prefix; nil for an unknown name.
  public init(
    _ text: String, defaultZone: TimeZoneRules = .utc, zoneNamed: (String) -> TimeZoneRules? = { _ in nil }
  ) throws(ScheduleError) {
    guard text.utf8.count <= 1024 else { throw ScheduleError("the schedule is longer than 1024 bytes") }
    var words = text.split(whereSeparator: \.isWhitespace)
    if let prefix = words.first, prefix.hasPrefix("TZ=") || prefix.hasPrefix("CRON_TZ=") {
      let name = String(prefix.drop { $0 != "=" }.dropFirst())
      guard let named = name.isEmpty || name == "UTC" ? .utc : zoneNamed(name) else {
        throw .unknownZone(name)
      }
      zone = named
      words.removeFirst()
    } else {
      zone = defaultZone
    }
    expression = words.joined(separator: " ")
    pattern = try Pattern(words)
  }

  /// The text that gives this schedule: the expression, after `CRON_TZ=NAME` unless the zone is UTC.
  public var description: String { zone == .utc ? expression : "CRON_TZ=\(zone.name) \(expression)" }

  /// The first due time that is later than `time`; nil if there is none.
  ///
  /// Daylight saving follows Vixie cron. A schedule with a fixed hour and minute is due once a day: a time that the
  /// clock skips is due at the end of the gap, and a time that it repeats is due the first time only. A schedule whose
  /// hour or minute starts with `*` follows the clock as it is.
  ///
  /// - Parameter anchor: `@every` is due at whole intervals from this time. Other schedules ignore it.
  public func next(after time: Int64, anchor: Int64 = 0) -> Int64? {
    guard time < Self.endOfTime else { return nil }
    let earliest = max(time, -1) + 1
    let due: Int64?
    switch pattern {
    case .every(let interval):
      due = earliest + ((anchor % interval - earliest) % interval + interval) % interval
    case .calendar(let fields):
      due = first(matching: fields, from: earliest)
    }
    return due.flatMap { $0 <= Self.endOfTime ? $0 : nil }
  }

  /// The first `limit` due times that are later than `start` and not later than `end`, oldest first.
  public func dueTimes(after start: Int64, through end: Int64, limit: Int, anchor: Int64 = 0) -> [Int64] {
    var times: [Int64] = []
    while times.count < limit, let due = next(after: times.last ?? start, anchor: anchor), due <= end {
      times.append(due)
    }
    return times
  }

  /// The last due time that is later than `start` and not later than `end`. It takes at most 40 steps.
  public func latest(after start: Int64, through end: Int64, anchor: Int64 = 0) -> Int64? {
    guard var latest = next(after: start, anchor: anchor), latest <= end else { return nil }
    // Nothing is due in (bound, end].
    var bound = min(end, Self.endOfTime)
    while latest < bound {
      let middle = latest + (bound - latest) / 2
      if let due = next(after: middle, anchor: anchor), due <= end { latest = due } else { bound = middle }
    }
    return latest
  }

  /// Searches one period of constant UTC offset after the other.
  private func first(matching fields: CronFields, from earliest: Int64) -> Int64? {
    var time = earliest
    // February 29 may be eight years away.
    while time < earliest + 10 * 366 * CivilDate.secondsPerDay {
      let period = zone.period(at: time)
      var local = time + period.offset
      if fields.hasFixedTime, period.start > 0 {
        // The clock's reading just before it was changed.
        let reached = period.start + zone.period(at: period.start - 1).offset
        if time == period.start, let skipped = fields.first(from: reached), skipped < local { return time }
        local = max(local, reached)
      }
      guard let match = fields.first(from: local) else { return nil }
      if match - period.offset < period.end { return match - period.offset }
      time = period.end
    }
    return nil
  }
}

/// The reason why a text is not a valid schedule.
public struct ScheduleError: Error, Hashable, Sendable, CustomStringConvertible {
  public let message: String
  public let remedy: String?

  init(_ message: String, remedy: String? = nil) {
    self.message = message
    self.remedy = remedy
  }

  public static func unknownZone(_ name: String) -> ScheduleError {
    ScheduleError(
      "unknown time zone `\(name)`",
      remedy: "write a name such as `Europe/Berlin`; the tzdata package must be installed on this machine")
  }

  public var description: String { message + (remedy.map { "; \($0)" } ?? "") }
}
