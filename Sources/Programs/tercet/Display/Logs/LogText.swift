import APIDocuments
import Cluster

/// Formats the lines of a log, so that their text can neither control a terminal nor forge a line.
struct LogText {
  /// Leaves the text as it was written, for a script that reads it.
  var keepsControls = false
  /// Formatting a date is slow, and most lines share their second with the line before.
  private var clock: (second: Int64, text: String)?

  init(keepsControls: Bool = false) { self.keepsControls = keepsControls }

  mutating func line(_ text: String, of line: some TimedLine, from source: String) -> String {
    let (second, fraction) = line.wallClockMilliseconds.quotientAndRemainder(dividingBy: 1_000)
    if clock?.second != second { clock = (second, String(ClockTime.text(second * 1_000).dropLast(3))) }
    let zeros = fraction < 10 ? "00" : fraction < 100 ? "0" : ""
    return "\(clock?.text ?? "")\(zeros)\(fraction)  \(source)  \(keepsControls ? text : Self.harmless(text))"
  }

  static func json(_ document: some Encodable) -> String {
    let text = JSON.text(document)
    return isPlain(text) ? text : text.escapingControls(keeping: [], preservingJSON: true)
  }

  /// Without colours, which many programs write, and with all other control characters but tabs escaped.
  static func harmless(_ text: String) -> String {
    guard !isPlain(text) else { return text }
    let parts = text.utf8.split(separator: 0x1b, omittingEmptySubsequences: false)
    var bytes = Array(parts[0])
    for part in parts.dropFirst() {
      let rest = part.dropFirst().drop { (UInt8(ascii: "0")...UInt8(ascii: ";")).contains($0) }
      if part.first == UInt8(ascii: "["), rest.first == UInt8(ascii: "m") {
        bytes += rest.dropFirst()
      } else {
        bytes.append(0x1b)
        bytes += part
      }
    }
    return String(decoding: bytes, as: UTF8.self).escapingControls(keeping: ["\t"])
  }

  /// Whether the text is printable ASCII, as nearly every line is.
  private static func isPlain(_ text: String) -> Bool {
    var text = text
    return text.withUTF8 { bytes in
      guard var next = bytes.baseAddress else { return true }
      let end = next + bytes.count
      while next != end, next.pointee >= 0x20, next.pointee < 0x7f { next += 1 }
      return next == end
    }
  }
}
