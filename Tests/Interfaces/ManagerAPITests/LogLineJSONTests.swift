import APIDocuments
import Cluster
import Testing

@Suite("The JSON of a log's lines")
struct LogLineJSONTests {
  private static func line(_ text: String, service: String? = nil) -> LogLine {
    var line = LogLine(
      task: TaskID(71), slot: 2, node: "a", stream: .error, wallClockMilliseconds: 1_795_443_394_005,
      text: text)
    line.service = service
    return line
  }

  @Test(
    "a line writes the bytes of Codable, and reads them without it",
    arguments: [
      "", "plain", "\"", #"{"a":"b\\"}\"#, "grüß \u{2028} 😀", String(decoding: 0..<128, as: UTF8.self),
    ])
  func exact(text: String) {
    func check<Line: TimedLine>(_ line: Line) {
      #expect(line.json == Array(JSON.text(line).utf8))
      #expect(Line(exactJSON: line.json) == line)
    }
    check(Self.line(text))
    check(Self.line(text, service: "shop/web"))
    check(DatabaseLogLine(node: "a", wallClockMilliseconds: 0, text: text))
  }

  @Test(
    "a line in another form is read too",
    arguments: [
      #"{"node":"a","text":"\u00fc","wallClockMilliseconds":5}"#,
      #"{"node":"a","text":"ü","wallClockMilliseconds":5,"zone":"b"}"#,
      #"{ "text": "ü", "node": "a", "wallClockMilliseconds": 5 }"#,
    ])
  func otherForms(json: String) throws {
    let line = try DatabaseLogLine(json: Array(json.utf8))
    #expect(line == DatabaseLogLine(node: "a", wallClockMilliseconds: 5, text: "ü"))
  }

  @Test("a line that is cut off anywhere is refused")
  func cut() {
    let json = Self.line("a\"\u{1}", service: "shop/web").json
    for length in json.indices {
      #expect(throws: DecodingError.self) { try LogLine(json: Array(json[..<length])) }
    }
  }
}
