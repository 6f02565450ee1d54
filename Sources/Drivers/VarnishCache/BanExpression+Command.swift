package import Cluster

extension BanExpression {
  /// Matches every object; no response has the status 0.
  static let everything = BanExpression(
    conditions: [Condition(field: "obj.status", comparison: "!=", argument: "0")])

  /// Matches objects that were cached without `tercet.vcl` and so cannot be banned by address. `!=` matches a
  /// missing header; `!~` does not.
  static let nameless = BanExpression(
    conditions: [Condition(field: "obj.http.x-tercet-timed", comparison: "!=", argument: "yes")])

  /// The expression for Varnish's command line, which rejects quotes around a field or a comparison.
  package var command: String {
    conditions.map { "\($0.field) \($0.comparison) \(quoted($0.argument))" }.joined(separator: " && ")
  }
}

/// A word of Varnish's command line, in quotes, with everything escaped that is not plain ASCII.
package func quoted(_ word: String) -> String {
  let quote = UInt8(ascii: "\"")
  let backslash = UInt8(ascii: "\\")
  var text = [quote]
  text.reserveCapacity(word.utf8.count + 2)
  for byte in word.utf8 {
    switch byte {
    case quote, backslash: text += [backslash, byte]
    case 0x20..<0x7F: text.append(byte)
    default:
      // Three octal digits.
      text.append(backslash)
      for shift in [6, 3, 0] { text.append(UInt8(ascii: "0") + byte >> UInt8(shift) & 7) }
    }
  }
  text.append(quote)
  return String(decoding: text, as: UTF8.self)
}
