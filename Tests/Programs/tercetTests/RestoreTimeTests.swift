import Testing

@testable import tercet

@Suite("The time of a restore")
struct RestoreTimeTests {
  @Test(
    "ISO 8601 and Postgres' own form are read",
    arguments: [
      ("2026-01-01T00:00:00Z", 0), ("2026-01-01 00:00 UTC", 0), ("2026-01-01 01:30:00+01:30", 0),
      ("2025-12-31 19:00:01-0500", 1_000), ("2026-01-01 00:00:00.123987+00", 123),
      ("2026-01-01 00:00:00.5Z", 500),
    ])
  func times(_ text: String, _ offset: Int64) {
    #expect(RestoreTime.milliseconds(text) == 1_767_225_600_000 + offset)
  }

  @Test(
    "an invalid time is refused",
    arguments: [
      "", "yesterday", "2026-01-01", "2026-02-30 10:00Z", "2026-01-01 24:00Z", "2026-01-01 10:00+25",
      "1969-01-01 10:00Z",
    ])
  func mistakes(_ text: String) { #expect(RestoreTime.milliseconds(text) == nil) }
}
