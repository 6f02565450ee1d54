// A failed task's message ends with its last lines of output: `exit code 3: no disk`. The output is only for operators
// who may read the stack's logs, so everything else gets the message without it.

extension ContainerObservation {
  private static let failurePrefix = "exit code "

  /// The message of a container that has ended.
  ///
  /// - Parameters:
  ///   - causes: such as `out of memory`.
  ///   - output: its last lines, with secrets masked; may be empty.
  public static func exitMessage(code: Int, causes: [String], output: String) -> String {
    // The first colon marks the start of the output, and Docker's own errors have colons.
    let summary = (["\(failurePrefix)\(code)"] + causes).joined(separator: ", ")
    let bytes: [UInt8] = summary.utf8.map { $0 == UInt8(ascii: ":") ? UInt8(ascii: ";") : $0 }
    return String(decoding: bytes, as: UTF8.self) + (output.isEmpty ? "" : ": \(output)")
  }

  /// An exit message, or a text that ends with one, without the container's output.
  public static func withoutOutput(_ text: String) -> String {
    let bytes = Array(text.utf8)
    guard let start = bytes.firstRange(of: Array(failurePrefix.utf8))?.upperBound,
      let end = bytes[start...].firstIndex(of: UInt8(ascii: ":"))
    else { return text }
    return String(decoding: bytes[..<end], as: UTF8.self)
  }
}
