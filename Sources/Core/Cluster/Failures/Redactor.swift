/// Replaces known secrets in text that leaves the cluster. One pass over the text finds all of them.
package final class Redactor: Sendable {
  /// Shorter values would match ordinary text.
  package static let minimumBytes = 4

  /// By their first four bytes, the longest first.
  private let secrets: [UInt32: [[UInt8]]]
  /// One bit for each pair of bytes with which a secret begins.
  private let beginnings: [UInt64]

  /// Each line of a secret counts by itself, because logs are forwarded line by line.
  package init(_ values: [String]) {
    var secrets: [UInt32: [[UInt8]]] = [:]
    var beginnings = [UInt64](repeating: 0, count: 1_024)
    let lines = values.flatMap { $0.utf8.split { $0 == 10 || $0 == 13 } }.map { line in
      Array(line.drop { $0 <= 32 }.reversed().drop { $0 <= 32 }.reversed())
    }
    for line in Set(lines).sorted(by: { $0.count > $1.count }) where line.count >= Self.minimumBytes {
      let key = line.withUnsafeBufferPointer { Self.key($0, at: 0) }
      secrets[key, default: []].append(line)
      beginnings[Int(key >> 22)] |= 1 << UInt64(key >> 16 & 63)
    }
    self.secrets = secrets
    self.beginnings = beginnings
  }

  /// - Parameter isWhole: otherwise the text may have been shortened within a secret, whose beginning is then hidden.
  package func apply(to text: String, isWhole: Bool = false) -> String {
    var copy = text
    return copy.withUTF8 { bytes in
      var result: [UInt8] = []
      // Secrets may overlap: the bytes before this index are copied or hidden already.
      var done = 0
      for index in 0..<max(0, bytes.count - Self.minimumBytes + 1) {
        let key = Self.key(bytes, at: index)
        guard beginnings[Int(key >> 22)] & 1 << UInt64(key >> 16 & 63) != 0,
          let secret = secrets[key]?.first(where: { Self.matches($0, bytes[index...], isWhole: isWhole) })
        else { continue }
        if index >= done { result += Array(bytes[done..<index]) + "***".utf8 }
        done = min(bytes.count, max(done, index + secret.count))
      }
      return done == 0 ? text : String(decoding: result + bytes[done...], as: UTF8.self)
    }
  }

  private static func matches(_ secret: [UInt8], _ rest: Slice<UnsafeBufferPointer<UInt8>>, isWhole: Bool)
    -> Bool
  {
    rest.starts(with: secret) || !isWhole && rest.count >= 8 && secret.starts(with: rest)
  }

  private static func key(_ bytes: UnsafeBufferPointer<UInt8>, at index: Int) -> UInt32 {
    bytes[index..<index + 4].reduce(0) { $0 << 8 | UInt32($1) }
  }
}
