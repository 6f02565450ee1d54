/// Unquoted scalars that Docker's YAML parser takes for numbers: `0644` is 420, `1_000` is 1000, and `1.10` is 1.1.
enum YAMLNumber {
  static func integer(_ text: String) -> Int128? {
    guard let first = text.utf8.first, "+-0123456789".utf8.contains(first) else { return nil }
    var digits = Substring(text.lowercased().filter { $0 != "_" })
    let isNegative = digits.first == "-"
    if isNegative || digits.first == "+" { digits.removeFirst() }
    var radix = digits.first == "0" ? 8 : 10
    if let prefixed = ["0x": 16, "0o": 8, "0b": 2][String(digits.prefix(2))] {
      radix = prefixed
      digits = digits.dropFirst(2)
    }
    guard digits.first?.isHexDigit == true, let magnitude = UInt64(digits, radix: radix),
      !isNegative || magnitude <= 1 << 63
    else { return nil }
    return isNegative ? -Int128(magnitude) : Int128(magnitude)
  }

  /// The number as Docker passes it to a container; nil if the text is not a number.
  static func canonicalText(_ text: String) -> String? {
    if let integer = integer(text) { return String(integer) }
    guard text.first != "_", text.utf8.allSatisfy("+-0123456789._eE".utf8.contains),
      let number = Double(text.filter { $0 != "_" }), number.isFinite
    else { return nil }
    return (number.sign == .minus ? "-" : "") + goText(number.magnitude)
  }

  /// Go's `%v`: the shortest digits, with an exponent below 1e-4 and from 1e6 on.
  private static func goText(_ number: Double) -> String {
    guard number != 0 else { return "0" }
    let shortest = number.description
    guard number >= 1e6, !shortest.contains("e") else {
      return shortest.hasSuffix(".0") ? String(shortest.dropLast(2)) : shortest
    }
    let exponent = shortest.prefix { $0 != "." }.count - 1
    var digits = shortest.filter { $0 != "." }
    while digits.last == "0" { digits.removeLast() }
    let fraction = digits.count > 1 ? ".\(digits.dropFirst())" : ""
    return "\(digits.prefix(1))\(fraction)e+\(exponent < 10 ? "0" : "")\(exponent)"
  }
}
