import Quantities
import Testing
import Timing

@Suite("Durations as text")
struct DurationTests {
  static let texts: [(milliseconds: Int64, exact: String, rounded: String, compact: String)] = [
    (0, "0 s", "0 s", "0s"), (1, "1 ms", "1 ms", "1ms"), (999, "999 ms", "999 ms", "999ms"),
    (1_000, "1 s", "1 s", "1s"), (1_050, "1.05 s", "1 s", "1s"), (119_999, "119.999 s", "119 s", "119s"),
    (120_000, "2 min", "2 min", "2m"), (120_500, "2 min 0.5 s", "2 min", "2m"),
    (150_000, "2 min 30 s", "2 min", "2m"), (3_600_000, "60 min", "60 min", "60m"),
    (7_199_000, "119 min 59 s", "119 min", "119m"), (7_200_000, "2 h", "2 h", "2h"),
    (7_201_000, "2 h 1 s", "2 h", "2h"), (172_740_000, "47 h 59 min", "47 h", "47h"),
    (172_800_000, "2 days", "2 days", "2d"), (-150_000, "-2 min 30 s", "-2 min", "-2m"),
    (.max, "106751991167 days 7 h 12 min 55.807 s", "106751991167 days", "106751991167d"),
    (.min, "-106751991167 days 7 h 12 min 55.808 s", "-106751991167 days", "-106751991167d"),
  ]

  @Test("a time is exact, or rounded down to its largest unit", arguments: texts)
  func text(row: (milliseconds: Int64, exact: String, rounded: String, compact: String)) {
    let text = DurationText(milliseconds: row.milliseconds)
    #expect(text.description == row.exact)
    #expect(text.rounded().description == row.rounded)
    #expect(text.rounded().compact == row.compact)
  }

  @Test(
    "only seconds and milliseconds keep tenths",
    arguments: [
      (99, "0 s"), (450, "0.4 ms"), (999_999, "999.9 ms"), (2_099_000, "2 s"), (119_999_999, "119.9 s"),
      (150_000_000, "2 min"),
    ])
  func tenths(microseconds: Int, text: String) {
    #expect(DurationText(microseconds: microseconds).rounded(toTenths: true).description == text)
  }

  @Test("both types of duration give the same text")
  func types() {
    #expect(DurationText(Timing.Duration.milliseconds(1_500)).description == "1.5 s")
    #expect(DurationText(Swift.Duration.milliseconds(1_500)).description == "1.5 s")
  }

  static let goDurations: [(String, Int64)] = [
    ("0", 0), ("+0", 0), ("0s", 0), ("1ns", 1), ("0.9ns", 0), ("1us", 1_000), ("1µs", 1_000),
    (".5s", 500_000_000), ("+1m30s", 90_000_000_000), ("1.1h", 3_960_000_000_000),
    ("2562047h47m16.854775807s", .max),
  ]

  @Test("Go's syntax is read exactly", arguments: goDurations)
  func go(text: String, nanoseconds: Int64) throws {
    #expect(try GoDuration.duration(text).nanoseconds == nanoseconds)
  }

  @Test(
    "a malformed duration is refused with the reason",
    arguments: [
      ("", "is not a duration"), ("-1s", "is not a duration"), ("1d", "is not a duration"),
      ("30", "has no unit"), ("s", "is not a number"), ("1.2.3s", "is not a number"),
      ("2562048h", "is too large"), ("2562047h47m16.854775808s", "is too long"),
    ])
  func malformed(text: String, reason: String) {
    let error = #expect(throws: MalformedQuantity.self) { try GoDuration.duration(text) }
    #expect(error?.message.hasPrefix("`\(text)` \(reason)") == true)
  }

  @Test(
    "a duration in Go's syntax reads back",
    arguments: ["0s", "1500ns", "500ms", "1500ms", "59s", "1m", "1m30s", "90m", "9223372036854775807ns"])
  func goText(text: String) throws {
    #expect(GoDuration.text(try GoDuration.duration(text)) == text)
  }
}
