/// Sizes in Docker's syntax, which stack files use. Every unit is a power of 1024.
package enum DockerSize {
  /// Reads `512m`, `1gb`, `1.5GiB` or `65536`.
  package static func bytes(_ text: String) throws(MalformedQuantity) -> Int64 {
    let lowered = text.lowercased()
    let number = lowered.prefix { $0.isASCII && $0.isNumber || ".+e".contains($0) }
    var unit = lowered.dropFirst(number.count).drop { $0 == " " }
    if unit.hasSuffix("ib") {
      unit = unit.dropLast(2)
    } else if unit.count == 2, unit.last == "b" {
      unit = unit.dropLast()
    }
    let shifts: [Substring: Int64] = ["": 0, "b": 0, "k": 10, "m": 20, "g": 30, "t": 40, "p": 50]
    guard !number.isEmpty, let shift = shifts[unit] else {
      throw MalformedQuantity(message: "`\(text)` is not a size such as 512m or 1gb")
    }
    // 1.2g is not a whole number of bytes.
    return try DecimalNumber.scaled(number, by: 1 << shift, dropsRemainder: true, what: text)
  }

  /// Writes the size exactly, in the largest unit up to `G` that divides it: `512M`.
  package static func text(_ bytes: Int64) -> String {
    for (size, unit) in [(Int64(1) << 30, "G"), (1 << 20, "M"), (1 << 10, "K")] where bytes % size == 0 {
      return "\(bytes / size)\(unit)"
    }
    return "\(bytes)"
  }
}
