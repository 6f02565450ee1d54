import Cluster

/// A chain with its key, as HAProxy reads them.
struct CertificateFile: Sendable {
  struct Refusal: Error { var reason: FailureText }

  /// It has to fit into HAProxy's buffer, with its command.
  private static let mostBytes = 64 << 10

  /// Only PEM blocks. An empty line would end a command's payload, and make commands of the lines after it.
  let text: String
  /// Follows from the content, so HAProxy's list of names tells what it has loaded.
  let name: String

  init(_ certificate: Balancing.Certificate) throws(Refusal) {
    let chain = Self.blocks(in: certificate.chain, labels: ["CERTIFICATE"])
    let keys = Self.blocks(in: certificate.key, labels: ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"])
    guard !chain.isEmpty else { throw Refusal(reason: "the chain has no certificate in PEM format") }
    guard let key = keys.first else {
      throw Refusal(reason: "the key is not in PEM format, or has a passphrase")
    }
    // OpenSSL 3.0 tries its key decoders on each block that comes before the key.
    text = key + chain.joined()
    guard text.utf8.count <= Self.mostBytes else { throw Refusal(reason: "the chain is larger than 64 KiB") }
    name = "\(fingerprint(text)).pem"
  }

  private static func blocks(in bytes: [UInt8], labels: [String]) -> [String] {
    // The pieces alternate between markers and what lies between them.
    let pieces = bytes.split(separator: UInt8(ascii: "-"))
    return pieces.indices.dropLast(2).compactMap { index in
      guard let label = labels.first(where: { pieces[index].elementsEqual("BEGIN \($0)".utf8) }),
        pieces[index + 2].elementsEqual("END \(label)".utf8)
      else { return nil }
      let lines = pieces[index + 1].split { $0 <= UInt8(ascii: " ") }
      guard !lines.isEmpty, lines.joined().allSatisfy({ isPlain($0) || "+/=".utf8.contains($0) }) else {
        return nil
      }
      let body = lines.map { String(decoding: $0, as: UTF8.self) + "\n" }.joined()
      return "-----BEGIN \(label)-----\n\(body)-----END \(label)-----\n"
    }
  }
}
