/// Sizes in Postgres' syntax, in which `kB`, `MB` and `GB` are powers of 1024.
package enum PostgresSize {
  /// Reads a whole number with an optional unit in any case: `1048576`, `1MB`. Returns nil for any other text.
  package static func bytes(_ text: String) -> UInt64? {
    let digits = text.prefix(while: \.isNumber)
    let factors: [String: UInt64] = ["": 1, "b": 1, "kb": 1 << 10, "mb": 1 << 20, "gb": 1 << 30]
    guard let number = UInt64(digits), let factor = factors[text.dropFirst(digits.count).lowercased()] else {
      return nil
    }
    let (bytes, overflow) = number.multipliedReportingOverflow(by: factor)
    return overflow ? nil : bytes
  }

  /// Writes `512MB` or `2GB`, rounded down to whole `MB`.
  package static func text(_ bytes: Int64) -> String {
    let megabytes = bytes / (1 << 20)
    return megabytes % 1_024 == 0 ? "\(megabytes / 1_024)GB" : "\(megabytes)MB"
  }
}
