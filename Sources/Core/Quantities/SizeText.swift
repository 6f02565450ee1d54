// Quantities: sizes and decimal numbers as text. It uses integers throughout.

/// A size for people to read: `512 B`, `29.1 MiB`, `256 GiB`. It is rounded, and nothing parses it.
package struct SizeText: CustomStringConvertible, Sendable {
  private static let units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]

  private let bytes: Int128

  package init(bytes: some BinaryInteger) { self.bytes = Int128(bytes) }

  /// Uses the largest unit that the rounded size fills. A number under 100 has one decimal, unless that is zero.
  package var description: String {
    var power = 0
    while power + 1 < Self.units.count, rounded(toPower: power, parts: 1) >= 1_024 { power += 1 }
    let tenths = rounded(toPower: power, parts: 10)
    let hasDecimal = tenths < 1_000 && !tenths.isMultiple(of: 10)
    let number = hasDecimal ? "\(tenths / 10).\(tenths % 10)" : "\(rounded(toPower: power, parts: 1))"
    return "\(bytes < 0 ? "-" : "")\(number) \(Self.units[power])"
  }

  /// The size in units of 1024 to the `power`, each divided into `parts`.
  private func rounded(toPower power: Int, parts: UInt128) -> UInt128 {
    let unit: UInt128 = 1 << (10 * power)
    return (bytes.magnitude * parts + unit / 2) / unit
  }
}
