/// A message whose own words are for everyone, and whose quotes of another program's output are not.
///
/// A driver writes `"restic failed: \(quoting: output)"`. The quote is enclosed in Unicode's annotation characters, so
/// it stays one inside other messages, in the released fields of reports and of the log, and on older managers. Each
/// exit of the daemon takes one of the forms below.
package struct FailureText {
  fileprivate static let opening: Unicode.Scalar = "\u{fff9}"
  fileprivate static let closing: Unicode.Scalar = "\u{fffb}"
  /// UTF-8 without this byte has no quote.
  package static let leadingByte: UInt8 = 0xef

  private let message: String

  package init(_ message: String) { self.message = message }

  /// For everyone.
  package var summary: String { replacingQuotes { _ in "[output hidden]" } }

  /// With the output, masked and escaped, for an operator who may read it.
  ///
  /// A mask confirms a guess. So a deployer's are only for whole secrets of its own stacks.
  package func disclosed(to grant: Grant, in state: State) -> String {
    let isAdmin = grant.role == .admin
    return replacingQuotes {
      Self.clean(
        $0, Redactor(KnownSecrets(state).values(ofStacks: isAdmin ? nil : grant.stacks)), isWhole: !isAdmin)
    }
  }

  /// With the output, masked and escaped, for the daemon's log.
  package func disclosed(maskedBy redactor: Redactor) -> String {
    replacingQuotes { Self.clean($0, redactor, isWhole: false) }
  }

  /// Masked and escaped, for another manager, which decides who reads the output.
  package func relayed(in state: State) -> String {
    replacingQuotes { "\(quoting: Self.clean($0, Redactor(KnownSecrets(state).values()), isWhole: true))" }
  }

  /// Its first characters. A quote that is cut is closed, or it would hide the words that follow.
  package func shortened(to count: Int) -> String {
    let text = String(message.prefix(count))
    return text.unicodeScalars.last(where: Self.isMark) == Self.opening ? text + String(Self.closing) : text
  }

  static func isMark(_ scalar: Unicode.Scalar) -> Bool { scalar == opening || scalar == closing }

  private static func clean(_ output: String, _ redactor: Redactor, isWhole: Bool) -> String {
    Redaction([]).apply(toCommand: [redactor.apply(to: output, isWhole: isWhole)])[0].escapingControls
  }

  /// A shortened message may have lost a mark. Its quote then reaches to that end.
  private func replacingQuotes(_ replacement: (String) -> String) -> String {
    guard message.utf8.contains(Self.leadingByte) else { return message }
    var (result, part, isQuote) = ("", "", false)
    for scalar in message.unicodeScalars {
      if Self.isMark(scalar) {
        result += isQuote || scalar == Self.closing ? replacement(part) : part
        (part, isQuote) = ("", scalar == Self.opening)
      } else {
        part.unicodeScalars.append(scalar)
      }
    }
    return result + (isQuote ? replacement(part) : part)
  }
}

extension DefaultStringInterpolation {
  /// Another program's output: see `FailureText`. It cannot end its own quote.
  package mutating func appendInterpolation(quoting output: some StringProtocol) {
    guard !output.isEmpty else { return }
    let text = String(String.UnicodeScalarView(output.unicodeScalars.filter { !FailureText.isMark($0) }))
    appendLiteral(String(FailureText.opening) + text + String(FailureText.closing))
  }
}
