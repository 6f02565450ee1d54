/// Exact readings of decimal numbers. Nothing is rounded but parts of the smallest unit.
package enum DecimalNumber {
  /// A fraction such as `0.5` or `1/2` in parts of one: nanos for processors, thousandths for ratios.
  package static func fraction(_ text: String, partsOfOne: Int64, dropsRemainder: Bool = false)
    throws(MalformedQuantity)
    -> Int64
  {
    let halves = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    let parts = try scaled(halves[0], by: partsOfOne, dropsRemainder: dropsRemainder, what: text)
    guard halves.count == 2 else { return parts }
    guard let divisor = Int64(halves[1]), divisor > 0, dropsRemainder || parts.isMultiple(of: divisor) else {
      throw MalformedQuantity(message: "`\(text)` is not an exact decimal number")
    }
    return parts / divisor
  }

  /// Writes `+1.5e3` as `1500`, and any other text as it is.
  private static func plainDecimal(_ text: Substring) -> Substring {
    let number = text.dropFirst(text.hasPrefix("+") ? 1 : 0)
    let halves = number.split(omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
    guard halves.count == 2, !halves[0].isEmpty, let exponent = Int8(halves[1]) else { return number }
    let zeros = String(repeating: "0", count: abs(Int(exponent)))
    var digits = zeros + halves[0].replacing(".", with: "", maxReplacements: 1) + zeros
    let point = zeros.count + halves[0].prefix { $0 != "." }.count + Int(exponent)
    digits.insert(".", at: digits.index(digits.startIndex, offsetBy: point))
    return digits[...]
  }

  /// A decimal number times a factor, when that is a whole number or the remainder does not matter.
  /// - Parameter text: The whole value that the number is part of, for an error's message.
  package static func scaled(
    _ number: Substring, by factor: Int64, dropsRemainder: Bool = false, what text: String
  ) throws(MalformedQuantity) -> Int64 {
    let parts = plainDecimal(number).split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    let fraction = parts.count == 2 ? parts[1] : ""
    guard !number.isEmpty, parts.allSatisfy({ $0.utf8.allSatisfy { (0x30...0x39).contains($0) } }),
      !(parts[0].isEmpty && fraction.isEmpty)
    else { throw MalformedQuantity(message: "`\(text)` is not a number") }
    var digits = fraction
    while digits.last == "0" { digits = digits.dropLast() }
    if dropsRemainder { digits = digits.prefix(18) }
    guard digits.count <= 18, let whole = Int64(parts[0].isEmpty ? "0" : parts[0]) else {
      throw MalformedQuantity(message: "`\(text)` has too many digits")
    }
    let divisor = (0..<digits.count).reduce(Int64(1)) { power, _ in power * 10 }
    let (part, remainder) = divisor.dividingFullWidth((Int64(digits) ?? 0).multipliedFullWidth(by: factor))
    guard remainder == 0 || dropsRemainder else {
      throw MalformedQuantity(message: "`\(text)` has too many decimal places")
    }
    let (product, overflow) = whole.multipliedReportingOverflow(by: factor)
    let (sum, overflowed) = product.addingReportingOverflow(part)
    guard !overflow, !overflowed else { throw MalformedQuantity(message: "`\(text)` is too large") }
    return sum
  }
}
