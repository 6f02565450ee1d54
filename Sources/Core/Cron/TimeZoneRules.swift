/// The UTC offsets of a time zone, as data. The command reads them from its machine's tzdata at deploy time.
public struct TimeZoneRules: Hashable, Sendable {
  /// Such as `Europe/Berlin`.
  public let name: String
  /// The periods before `rule` takes effect, oldest first. Most zones have none.
  let exceptions: [Exception]
  /// A POSIX `TZ` value, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
  let ruleText: String
  private let rule: PosixTimeZone

  /// An offset that holds until a given time.
  struct Exception: Hashable, Sendable, Codable {
    var until: Int64
    var offset: Int64
  }

  /// A stretch of time with one offset, in seconds east of UTC. `end` is not part of it.
  struct Period: Hashable {
    var start = Int64.min
    var end = Int64.max
    var offset: Int64
  }

  public static let utc = TimeZoneRules()

  private init() {
    name = "UTC"
    exceptions = []
    ruleText = "UTC0"
    rule = PosixTimeZone(standardOffset: 0)
  }

  /// A zone that follows a POSIX `TZ` value; nil if that is malformed.
  public init?(name: String, rule: String) { self.init(name: name, rule: rule, exceptions: []) }

  init?(name: String, rule text: String, exceptions: [Exception]) {
    guard let rule = PosixTimeZone(text), name.utf8.count <= 128, exceptions.count <= 1000,
      exceptions.allSatisfy({ (1...Schedule.endOfTime).contains($0.until) && $0.offset.magnitude < 100_000 }),
      zip(exceptions, exceptions.dropFirst()).allSatisfy({ $0.until < $1.until })
    else { return nil }
    self.name = name
    self.exceptions = exceptions
    ruleText = text
    self.rule = rule
  }

  /// Seconds east of UTC at a Unix time.
  public func offset(at time: Int64) -> Int64 { period(at: min(max(time, 0), Schedule.endOfTime)).offset }

  func period(at time: Int64) -> Period {
    if let index = exceptions.firstIndex(where: { time < $0.until }) {
      return Period(
        start: index == 0 ? .min : exceptions[index - 1].until, end: exceptions[index].until,
        offset: exceptions[index].offset)
    }
    var period = rule.period(at: time)
    period.start = max(period.start, exceptions.last?.until ?? .min)
    return period
  }
}

extension TimeZoneRules {
  /// 2025-01-01. Earlier changes are left out. The date is fixed so that two deploys give equal rules.
  private static let horizon: Int64 = 1_735_689_600

  /// Reads a file of `/usr/share/zoneinfo` (RFC 8536, version 2 or later); nil if it is anything else.
  public init?(name: String, tzif bytes: [UInt8]) {
    func number(at start: Int, _ size: Int) -> Int64 {
      let unsigned = bytes[start..<start + size].reduce(0 as Int64) { $0 << 8 | Int64($1) }
      return (unsigned << (64 - 8 * size)) >> (64 - 8 * size)
    }
    /// The counts of a header, and where its data ends.
    func block(at start: Int, timeSize: Int) -> (changes: Int, types: Int, end: Int)? {
      guard bytes.count >= start + 44, bytes[start...].starts(with: "TZif".utf8) else { return nil }
      let counts = (0..<6).map { Int(number(at: start + 20 + 4 * $0, 4)) }
      let sizes = [1, 1, timeSize + 4, timeSize + 1, 6, 1]
      let end = start + 44 + zip(counts, sizes).map(*).reduce(0, +)
      guard counts.allSatisfy({ $0 >= 0 }), counts[4] > 0, end <= bytes.count else { return nil }
      return (counts[3], counts[4], end)
    }
    guard let old = block(at: 0, timeSize: 4), let new = block(at: old.end, timeSize: 8) else { return nil }
    let times = old.end + 44
    let indices = times + 8 * new.changes
    let types = indices + new.changes
    let text = String(decoding: bytes[new.end...].filter { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
    guard let rule = PosixTimeZone(text) else { return nil }

    var exceptions: [Exception] = []
    var offset = number(at: types, 4)
    for change in 0..<new.changes {
      let time = number(at: times + 8 * change, 8)
      let type = Int(bytes[indices + change])
      guard type < new.types, time <= Schedule.endOfTime else { return nil }
      if time > Self.horizon { exceptions.append(Exception(until: time, offset: offset)) }
      offset = number(at: types + 6 * type, 4)
    }
    // Some files spell out what the rule says for years ahead.
    while let last = exceptions.last {
      let period = rule.period(at: last.until - 1)
      guard period.offset == last.offset, period.start <= exceptions.dropLast().last?.until ?? Self.horizon
      else { break }
      exceptions.removeLast()
    }
    self.init(name: name, rule: text, exceptions: exceptions)
  }
}
