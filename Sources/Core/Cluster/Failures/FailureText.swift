public import WireFormat

/// A message whose own words are for everyone, and whose quotes of another program's output are not.
///
/// A driver writes `"restic failed: \(quoting: output)"`. The message can become part of another `FailureText`, but not
/// of a `String`: each exit of the daemon has to choose one of the forms below.
public struct FailureText: Hashable, Sendable {
  private static let opening: Unicode.Scalar = "\u{fff9}"
  private static let closing: Unicode.Scalar = "\u{fffb}"
  /// UTF-8 without this byte has no quote.
  package static let leadingByte: UInt8 = 0xef

  /// The released encoding, with each quote between Unicode's annotation characters. It is not masked, so it is only for
  /// storage and for the exits that decode it again: the daemon's log and the operator API's documents.
  public private(set) var encoded: String

  /// From Tercet's own words, or from an encoding.
  public init(_ encoded: String) { self.encoded = encoded }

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
    replacingQuotes { Self.quote(Self.clean($0, Redactor(KnownSecrets(state).values()), isWhole: true)) }
  }

  /// Its first characters. A quote that is cut is closed, or it would hide the words that follow.
  package func shortened(to count: Int) -> Self {
    let text = prefix(count)
    let isOpen = text.encoded.unicodeScalars.last(where: Self.isMark) == Self.opening
    return isOpen ? "\(text)\(Self.closing)" : text
  }

  /// Its first characters, as the state stores them. A quote that is cut stays open.
  package func prefix(_ count: Int) -> Self { Self(String(encoded.prefix(count))) }

  package var isEmpty: Bool { encoded.isEmpty }

  static func isMark(_ scalar: Unicode.Scalar) -> Bool { scalar == opening || scalar == closing }

  /// The output cannot end its own quote.
  private static func quote(_ output: some StringProtocol) -> String {
    let text = String(String.UnicodeScalarView(output.unicodeScalars.filter { !isMark($0) }))
    return output.isEmpty ? "" : "\(opening)\(text)\(closing)"
  }

  private static func clean(_ output: String, _ redactor: Redactor, isWhole: Bool) -> String {
    Redaction([]).apply(toCommand: [redactor.apply(to: output, isWhole: isWhole)])[0].escapingControls
  }

  /// A shortened message may have lost a mark. Its quote then reaches to that end.
  private func replacingQuotes(_ replacement: (String) -> String) -> String {
    guard encoded.utf8.contains(Self.leadingByte) else { return encoded }
    var result = ""
    var part = ""
    var isQuote = false
    for scalar in encoded.unicodeScalars {
      if Self.isMark(scalar) {
        result += isQuote || scalar == Self.closing ? replacement(part) : part
        part = ""
        isQuote = scalar == Self.opening
      } else {
        part.unicodeScalars.append(scalar)
      }
    }
    return result + (isQuote ? replacement(part) : part)
  }
}

extension FailureText: ExpressibleByStringInterpolation {
  public struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var encoded = ""

    public init(literalCapacity: Int, interpolationCount: Int) {}

    public mutating func appendLiteral(_ words: String) { encoded += words }
    public mutating func appendInterpolation(_ value: some CustomStringConvertible) { encoded += "\(value)" }
    public mutating func appendInterpolation<Value>(_ value: Value) { encoded += "\(value)" }
    /// Another program's output.
    public mutating func appendInterpolation(quoting output: some StringProtocol) { encoded += quote(output) }
  }

  public init(stringLiteral words: String) { encoded = words }
  public init(stringInterpolation: StringInterpolation) { encoded = stringInterpolation.encoded }

  package static func + (first: Self, second: Self) -> Self { Self(first.encoded + second.encoded) }
  package static func += (text: inout Self, more: Self) { text.encoded += more.encoded }
}

extension [FailureText] {
  package func joined(separator: String) -> FailureText { .init(map(\.encoded).joined(separator: separator)) }
}

extension DefaultStringInterpolation {
  /// `throws` makes a use an error. If this were unavailable, the compiler would take the generic overload instead.
  @available(*, deprecated, message: "make the whole text a FailureText, or use `summary` or `disclosed`")
  package mutating func appendInterpolation(_ text: FailureText) throws { appendLiteral(text.summary) }
}

// Generic code prints the encoding, so that a quote is neither lost nor taken for Tercet's own words.
extension FailureText: TextOutputStreamable, CustomDebugStringConvertible {
  public var debugDescription: String { encoded.debugDescription }
  public func write(to target: inout some TextOutputStream) { target.write(encoded) }
}

extension FailureText: WireRepresentable {
  public var stored: String { encoded }
  public static func restoring(_ stored: String) -> Self { Self(stored) }
}

/// A driver's error. Its description is the encoding, so its quotes survive as `any Error`.
public protocol QuotingError: Error, CustomStringConvertible {
  var text: FailureText { get }
}

extension QuotingError {
  public var description: String { text.encoded }
}
