import Cluster
import Foundation
import Testing
import WireFormat

@Suite("Schedules")
struct ScheduleTests {
  private static func zone(_ name: String) -> TimeZoneRules? {
    FileManager.default.contents(atPath: "/usr/share/zoneinfo/\(name)").flatMap {
      TimeZoneRules(name: name, tzif: Array($0))
    }
  }

  private static func time(_ text: String) throws -> Int64 {
    Int64(try Date(text + "Z", strategy: .iso8601).timeIntervalSince1970)
  }

  @Test(
    "the next due times, in UTC",
    arguments: [
      ("0 4 * * *", "2027-01-01T04:00:00", "2027-01-02T04:00:00 2027-01-03T04:00:00"),
      ("*/20 * * * * *", "2027-01-01T23:59:30", "2027-01-01T23:59:40 2027-01-02T00:00:00"),
      ("50/5 9-10 * * ?", "2027-01-01T09:51:00", "2027-01-01T09:55:00 2027-01-01T10:50:00"),
      ("0 0 * FEB,mar Mon-tue", "2027-01-01T00:00:00", "2027-02-01T00:00:00 2027-02-02T00:00:00"),
      // Either day field suffices if both are restricted, and a step is a restriction.
      ("0 0 13 * fri", "2027-01-08T00:00:00", "2027-01-13T00:00:00 2027-01-15T00:00:00"),
      ("0 0 */10 * sun", "2027-01-04T00:00:00", "2027-01-10T00:00:00 2027-01-11T00:00:00"),
      ("0 0 */1 * sun", "2027-01-04T00:00:00", "2027-01-10T00:00:00 2027-01-17T00:00:00"),
      ("0 0 29 2 *", "2096-03-01T00:00:00", "2104-02-29T00:00:00 2108-02-29T00:00:00"),
      ("@yearly", "2027-06-01T00:00:00", "2028-01-01T00:00:00"),
      ("@monthly", "2027-01-31T00:00:00", "2027-02-01T00:00:00"),
      ("@weekly", "2027-01-01T00:00:00", "2027-01-03T00:00:00"),
      ("@hourly", "2027-01-01T00:00:01", "2027-01-01T01:00:00"),
      ("@every 1h30m", "2027-01-01T00:00:00", "2027-01-01T01:30:00 2027-01-01T03:00:00"),
      ("@every 10ms", "2027-01-01T00:00:00", "2027-01-01T00:00:01"),
      ("TZ=Asia/Kolkata @daily", "2027-01-01T00:00:00", "2027-01-01T18:30:00"),
      // Berlin skips 02:00 to 03:00 on March 28, and repeats that hour on October 31.
      (
        "CRON_TZ=Europe/Berlin 30 2 * * *", "2027-03-27T00:00:00",
        "2027-03-27T01:30:00 2027-03-28T01:00:00 2027-03-29T00:30:00"
      ),
      ("CRON_TZ=Europe/Berlin 30 2 * * *", "2027-10-31T00:00:00", "2027-10-31T00:30:00 2027-11-01T01:30:00"),
      (
        "CRON_TZ=Europe/Berlin 30 * * * *", "2027-10-31T00:00:00",
        "2027-10-31T00:30:00 2027-10-31T01:30:00 2027-10-31T02:30:00"
      ),
      ("CRON_TZ=Europe/Berlin 0 2,3 * * *", "2027-03-28T00:00:00", "2027-03-28T01:00:00 2027-03-29T00:00:00"),
      (
        "CRON_TZ=Australia/Sydney 0 9 1 1,7 *", "2027-01-02T00:00:00",
        "2027-06-30T23:00:00 2027-12-31T22:00:00"
      ),
    ])
  func next(text: String, after: String, expected: String) throws {
    let schedule = try Schedule(text, zoneNamed: Self.zone)
    let times = try expected.split(separator: " ").map { try Self.time(String($0)) }
    let start = try Self.time(after)
    #expect(schedule.dueTimes(after: start, through: .max, limit: times.count) == times)
    #expect(schedule.latest(after: start, through: times.last!) == times.last)
    #expect(schedule.latest(after: start, through: times.last! - 1) == times.dropLast().last)
  }

  @Test("@every counts from its anchor")
  func anchor() throws {
    let schedule = try Schedule("@every 1.1h")
    #expect(schedule.dueTimes(after: 1_000, through: 9_000, limit: 5, anchor: 1_000) == [4_960, 8_920])
  }

  @Test("no time makes a schedule trap", arguments: [Int64.min, -1, 0, Schedule.endOfTime - 1, .max])
  func extremes(time: Int64) throws {
    for text in ["CRON_TZ=Europe/Berlin 30 2 * * *", "@every 7s"] {
      let next = try Schedule(text, zoneNamed: Self.zone).next(after: time, anchor: time)
      #expect((next != nil) == (time <= 0) || text.hasPrefix("@"))
      #expect(next.map { $0 > time && $0 <= Schedule.endOfTime } ?? true)
    }
  }

  @Test(
    "a bad schedule names its fault",
    arguments: [
      ("", "is empty"), ("* * * *", "5 or 6 fields"),
      ("60 * * * *", "`60` is not a valid minute; use 0 to 59"),
      ("0 0 * * 7", "use 0 to 6 or sun to sat"), ("0 0 0 * *", "day of the month"),
      ("0 22-2 * * *", "ends before"),
      ("*/0 * * * *", "step"), ("1-2-3 * * * *", "not a valid minute"), (", * * * *", "not a valid minute"),
      ("0 0 30 2 *", "never due"), ("@reboot", "unknown descriptor"), ("@every", "needs a duration"),
      ("@every 1d", "needs a duration"), ("@every 0s", "more than zero"), ("CRON_TZ=UTC", "is empty"),
      ("CRON_TZ=Mars/Olympus @daily", "unknown time zone `Mars/Olympus`"),
      ("TZ=zone.tab @daily", "unknown time"),
    ])
  func errors(text: String, expected: String) {
    let error = #expect(throws: ScheduleError.self) { try Schedule(text, zoneNamed: Self.zone) }
    #expect(error?.description.contains(expected) == true, "\(String(describing: error))")
  }

  @Test(
    "the rules of a zone give the C library's offsets, and survive both encodings",
    arguments: [
      "Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Santiago", "America/Nuuk",
      "America/Sao_Paulo",
      "Africa/Casablanca", "Africa/Cairo", "Asia/Gaza", "Asia/Kathmandu", "Australia/Lord_Howe", "Etc/UTC",
    ])
  func offsets(name: String) throws {
    let zone = try #require(Self.zone(name))
    // `zdump` lists the second before each change and the change, with `gmtoff=` last.
    let process = Process()
    let pipe = Pipe()
    process.executableURL = URL(filePath: "/usr/bin/zdump")
    process.arguments = ["-V", "-c", "2026,2100", name]
    process.standardOutput = pipe
    try process.run()
    let lines = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    process.waitUntilExit()
    let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
    for words in lines.split(separator: "\n").map({ $0.split(separator: " ") }) {
      let month = try #require(months.firstIndex(of: words[2])) + 101
      let day = try #require(Int(words[3])) + 100
      let time = try Self.time(
        "\(words[5])-\(String(month).dropFirst())-\(String(day).dropFirst())T\(words[4])")
      #expect("gmtoff=\(zone.offset(at: time))" == words[words.count - 1], "\(words)")
    }
    let schedule = try Schedule("@daily", defaultZone: zone)
    #expect(try Schedule(decoding: schedule.encoded()) == schedule)
    #expect(try JSONDecoder().decode(Schedule.self, from: JSONEncoder().encode(schedule)) == schedule)
  }

  @Test("a zone with a yearly rule takes a few bytes, and a truncated file is refused")
  func files() throws {
    #expect(try #require(Self.zone("Europe/Berlin")).encoded().count < 50)
    let bytes = Array(try #require(FileManager.default.contents(atPath: "/usr/share/zoneinfo/Asia/Tokyo")))
    for count in 0..<bytes.count - 2 {
      #expect(TimeZoneRules(name: "x", tzif: Array(bytes[..<count])) == nil)
    }
  }
}
