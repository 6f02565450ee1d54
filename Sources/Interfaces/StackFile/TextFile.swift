/// Decodes text files, allowing for byte-order marks and all line endings.
package enum TextFile {
  /// The text, without a byte-order mark; nil when it is not UTF-8, or has zeros: Latin letters in UTF-16
  /// would pass otherwise.
  package static func text(of bytes: [UInt8]) -> String? {
    let mark: [UInt8] = [0xef, 0xbb, 0xbf]
    guard !bytes.contains(0) else { return nil }
    return String(validating: bytes.starts(with: mark) ? bytes.dropFirst(3) : bytes[...], as: UTF8.self)
  }

  /// Gives a file that has only CR an LF instead, for formats in which only LF ends a line.
  static func withLineFeeds(_ text: String) -> String {
    text.utf8.contains(UInt8(ascii: "\n")) ? text : lines(of: text).joined(separator: "\n")
  }

  /// Lines end with LF, CRLF or CR. Other Unicode line separators are content.
  package static func lines(of text: String) -> [Substring] {
    text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
  }
}
