/// The regular expressions allowed in bans: a subset of PCRE that every Varnish accepts and matches quickly
/// on any input.
///
/// A ban that Varnish refuses would be an acknowledged purge that no cache applies. An accepted one is
/// matched against URLs that any visitor can choose. Varnish 7.1 matches bans without PCRE's JIT compiler and
/// without the limits in its parameters, and panics, losing its cache, once a match exceeds PCRE's own
/// 10,000,000 steps from one start position: `^/.*a.*a=` does so on a URL of 4,500 bytes. So
/// `RegularExpressionWork` bounds the steps on the longest URL, summed over all start positions.
struct RegularExpression {
  /// An error in an expression, with its position.
  struct Flaw: Error, Hashable, CustomStringConvertible {
    /// The character's position, from 1.
    var place: Int
    var reason: String

    var description: String { "its regular expression, at character \(place): \(reason)" }
  }

  /// The largest compiled size allowed; PCRE's limit is 65,536 bytes.
  private static let maximumSize = 30_000
  /// PCRE saves every capture at each backtracking point.
  private static let maximumCaptures = 30

  static func check(_ text: String) throws(Flaw) {
    var reader = RegularExpressionReader(text)
    let whole = try reader.readWhole()
    if whole.size > maximumSize { throw Flaw(place: 1, reason: "it is too large with all that it repeats") }
    if reader.captures > maximumCaptures {
      throw Flaw(
        place: 1, reason: "more than \(maximumCaptures) groups are not supported; (?: ) does not count")
    }
    try RegularExpressionWork.check(whole)
  }
}

/// The properties of a part of an expression.
struct RegularExpressionPart {
  /// Its possible first bytes; all bytes if it can match the empty end of a text.
  var first: ByteSet
  var canBeEmpty = false
  /// An upper bound on its compiled size in bytes.
  var size: Int
  /// It matches only at the start of a text.
  var isAnchored = false
  /// It is one byte.
  var isSingle = false
  /// A zero-width assertion: `^`, `$`, `\b`, `(?=…)` and the like.
  var isAssertion = false
  /// It is `$`.
  var isEnd = false
  /// Of a group.
  var alternatives: [[RegularExpressionItem]] = []

  static func assertion(isEnd: Bool = false, isAnchored: Bool = false) -> RegularExpressionPart {
    RegularExpressionPart(
      first: .all, canBeEmpty: true, size: 4, isAnchored: isAnchored, isAssertion: true, isEnd: isEnd)
  }

  static func single(_ set: ByteSet, size: Int = 4) -> RegularExpressionPart {
    RegularExpressionPart(first: set, size: size, isSingle: true)
  }
}

/// A part with its quantifier.
struct RegularExpressionItem {
  var part: RegularExpressionPart
  var least = 1
  /// Nil without a bound.
  var most: Int? = 1
  /// A lazy quantifier, such as `+?`.
  var isLazy = false
  /// The position of the repeated part, from 0.
  var place: Int

  var isRepeat: Bool { least != 1 || most != 1 }
  var canBeEmpty: Bool { part.canBeEmpty || least == 0 }

  /// `^`, or a leading `.*`, which PCRE treats as an anchor.
  var isAnchor: Bool {
    isRepeat
      ? most == nil && least == 0 && part.isSingle && part.first == RegularExpressionReader.any
      : part.isAnchored
  }

  /// PCRE expands counted repeats.
  var size: Int { isRepeat ? limited((part.size + 6) * (most ?? least + 2)) : part.size }
}

/// Sizes grow by products: beyond this they are too large in any case.
func limited(_ number: Int) -> Int { min(number, 1 << 20) }
