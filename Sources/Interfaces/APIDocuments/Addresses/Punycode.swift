import Foundation

/// International host names in ASCII (RFC 3492).
package enum Punycode {
  /// The name as a browser sends it: in lower case, and without a final dot. A label with other characters than letters,
  /// marks and digits stays as it is, and so fails the check of host names.
  ///
  /// - Parameter allowsSymbols: encodes such a label too, as browsers do although few registries allow it.
  package static func host(_ text: String, allowsSymbols: Bool = false) -> String {
    guard text.utf8.count <= 1_024 else { return text }
    var name = text.precomposedStringWithCompatibilityMapping.lowercased()
      .precomposedStringWithCanonicalMapping
    if name.hasSuffix(".") { name.removeLast() }
    return name.split(separator: ".", omittingEmptySubsequences: false).map { label in
      let foreign = label.unicodeScalars.filter { !$0.isASCII }.map(\.properties)
      let isWord = allowsSymbols || foreign.allSatisfy { $0.isIDContinue && !$0.isDefaultIgnorableCodePoint }
      guard !foreign.isEmpty, isWord, label.first != "-", label.last != "-" else { return String(label) }
      return "xn--" + encode(label.unicodeScalars.map { Int($0.value) })
    }.joined(separator: ".")
  }

  /// Section 6.3, with the parameters of section 5.
  private static func encode(_ points: [Int]) -> String {
    let digits = Array("abcdefghijklmnopqrstuvwxyz0123456789".utf8)
    var output = points.filter { $0 < 128 }.map { UInt8($0) }
    let basic = output.count
    if basic > 0 { output.append(UInt8(ascii: "-")) }
    var next = 128
    var delta = 0
    var bias = 72
    var handled = basic
    for point in Set(points).sorted() where point >= 128 {
      delta += (point - next) * (handled + 1)
      for other in points {
        if other < point { delta += 1 }
        guard other == point else { continue }
        var rest = delta
        var position = 36
        while case let threshold = min(max(position - bias, 1), 26), rest >= threshold {
          let (quotient, remainder) = (rest - threshold).quotientAndRemainder(dividingBy: 36 - threshold)
          output.append(digits[threshold + remainder])
          rest = quotient
          position = position + 36
        }
        output.append(digits[rest])
        bias = adaptedBias(delta / (handled == basic ? 700 : 2), count: handled + 1)
        delta = 0
        handled = handled + 1
      }
      delta = delta + 1
      next = point + 1
    }
    return String(decoding: output, as: UTF8.self)
  }

  /// The bias adaptation of section 6.1.
  private static func adaptedBias(_ damped: Int, count: Int) -> Int {
    var delta = damped + damped / count
    var bias = 0
    while delta > 455 {
      delta = delta / 35
      bias = bias + 36
    }
    return bias + 36 * delta / (delta + 38)
  }
}
