import APIDocuments
import Cluster
import Testing

@testable import tercet

@Suite("The lines of a log")
struct LogTextTests {
  @Test(
    "colours are dropped, and other control characters are escaped",
    arguments: [
      ("plain\tgrüß", "plain\tgrüß"), ("\u{1b}[1;31mred\u{1b}[m", "red"),
      ("\u{1b}[2J\r\u{9b}\u{1b}", #"\x1b[2J\r\x9b\x1b"#),
      ("\u{1b}\u{1b}[0m]0;title\u{7}", #"\x1b]0;title\x07"#),
    ])
  func harmless(text: String, shown: String) { #expect(LogText.harmless(text) == shown) }

  @Test("each line has its own time, also across minutes and out of order")
  func times() {
    var format = LogText()
    for time: Int64 in [0, 7, 59_999, 60_000, 59_040, 1_795_443_394_120] {
      let line = DatabaseLogLine(node: "a", wallClockMilliseconds: time, text: "text")
      let text = format.line(line.text, of: line, from: line.node)
      #expect(text == "\(ClockTime.text(time))  a  text")
    }
  }

  @Test("a task's ending follows its last line, also one that the engine has stamped after the exit")
  func endings() {
    func line(task: UInt64, at time: Int64, _ text: String) -> LogLine {
      LogLine(
        task: TaskID(task), slot: 1, node: "a", stream: .output, wallClockMilliseconds: time, text: text)
    }
    var endings = TaskEndings([line(task: 1, at: 100, "ended"), line(task: 2, at: 9_000, "ended too")])
    #expect(
      endings.add([line(task: 1, at: 90, "early"), line(task: 2, at: 101, "other")]).map(\.text) == ["early"])
    let later = endings.add([line(task: 1, at: 102, "late"), line(task: 2, at: 2_000, "next")])
    #expect(later.map(\.text) == ["other", "late", "ended", "next"])
    #expect(endings.finish().map(\.text) == ["ended too"])
  }
}
