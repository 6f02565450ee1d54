import APIDocuments
import Cluster
import Support

/// Formats the lines of a log, so that their text can neither control a terminal nor forge a line.
struct LogText {
  /// Leaves the text as it was written, for a script that reads it.
  var keepsControls = false
  private var clock = LogClock { String(ClockTime.text($0).dropLast("00.000".count)) }
  /// The line that is being formatted. All lines use the same memory.
  private var bytes: [UInt8] = []

  init(keepsControls: Bool = false) { self.keepsControls = keepsControls }

  mutating func line(_ text: String, of line: some TimedLine, from source: String) -> String {
    bytes.removeAll(keepingCapacity: true)
    clock.append(line.wallClockMilliseconds, to: &bytes)
    append(column: source)
    append(column: keepsControls ? text : Self.harmless(text))
    return String(decoding: bytes, as: UTF8.self)
  }

  private mutating func append(column: String) {
    var column = column
    bytes.append(contentsOf: repeatElement(UInt8(ascii: " "), count: 2))
    column.withUTF8 { bytes.append(contentsOf: $0) }
  }

  /// A document, with the control characters escaped that JSON allows.
  static func json(_ document: some Collection<UInt8>) -> String {
    let text = String(decoding: document, as: UTF8.self)
    return isPlain(text) ? text : text.escapingControls(keeping: [], preservingJSON: true)
  }

  /// The text without colours, which many programs write, and with all other control characters but tabs
  /// escaped.
  static func harmless(_ text: String) -> String {
    guard !isPlain(text) else { return text }
    var text = text
    let uncoloured = text.withUTF8 { withoutColours($0) }
    return isPlain(uncoloured) ? uncoloured : uncoloured.escapingControls(keeping: ["\t"])
  }

  /// The text without the sequences of the form `ESC [ 1;31 m`.
  private static func withoutColours(_ text: UnsafeBufferPointer<UInt8>) -> String {
    var kept: [UInt8] = []
    kept.reserveCapacity(text.count)
    var rest = text[...]
    while let escape = rest.firstIndex(of: 0x1b) {
      let sequence = text[(escape + 1)...]
      let ending = sequence.dropFirst().drop { (UInt8(ascii: "0")...UInt8(ascii: ";")).contains($0) }
      let isColour = sequence.first == UInt8(ascii: "[") && ending.first == UInt8(ascii: "m")
      kept += UnsafeBufferPointer(rebasing: isColour ? rest[..<escape] : rest[...escape])
      rest = isColour ? ending.dropFirst() : sequence
    }
    kept += UnsafeBufferPointer(rebasing: rest)
    return String(decoding: kept, as: UTF8.self)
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
