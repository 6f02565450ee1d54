import Cluster

/// A chain with its key, as HAProxy reads them.
struct CertificateFile: Sendable {
  struct Refusal: Error { var reason: FailureText }

  /// Only PEM blocks. An empty line would end a command's payload, and make commands of the lines after it.
  let text: String
  /// Follows from the content, so HAProxy's list of names tells what it has loaded.
  let name: String

  init(_ certificate: Balancing.Certificate) {
    // OpenSSL 3.0 tries its key decoders on each block that comes before the key.
    text =
      (PEMBlock.key(in: certificate.key)?.text ?? "")
      + PEMBlock.certificates(in: certificate.chain).map(\.text).joined()
    name = "\(fingerprint(text)).pem"
  }
}
