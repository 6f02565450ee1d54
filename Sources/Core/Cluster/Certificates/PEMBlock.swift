/// A certificate or a private key in a PEM file. The check of a pair and HAProxy's file use only these blocks, so both
/// see the same.
package struct PEMBlock: Sendable {
  /// For a chain and its key together. They have to fit into HAProxy's buffer, with their command.
  package static let maximumPairBytes = 64 << 10

  private let label: String
  /// Base64, and none is empty.
  package let lines: [String]

  package var text: String {
    "-----BEGIN \(label)-----\n\(lines.joined(separator: "\n"))\n-----END \(label)-----\n"
  }

  package static func certificates(in bytes: [UInt8]) -> [Self] { blocks(in: bytes, labels: ["CERTIFICATE"]) }

  /// The first key without a passphrase.
  package static func key(in bytes: [UInt8]) -> Self? {
    blocks(in: bytes, labels: ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"]).first
  }

  private static func blocks(in bytes: [UInt8], labels: [String]) -> [Self] {
    // The pieces alternate between markers and the text between them.
    let pieces = bytes.split(separator: UInt8(ascii: "-"))
    return pieces.indices.dropLast(2).compactMap { index in
      guard let label = labels.first(where: { pieces[index].elementsEqual("BEGIN \($0)".utf8) }),
        pieces[index + 2].elementsEqual("END \(label)".utf8)
      else { return nil }
      let lines = pieces[index + 1].split { $0 <= UInt8(ascii: " ") }
      guard !lines.isEmpty, lines.joined().allSatisfy({ $0.isWordCharacter || "+/=".utf8.contains($0) })
      else {
        return nil
      }
      return Self(label: label, lines: lines.map { String(decoding: $0, as: UTF8.self) })
    }
  }
}
