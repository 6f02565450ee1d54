import Cluster
import Foundation

/// Judges a chain and key that the cluster has not made: before a commit for `RouteReview`, and later for the status.
struct CertificateCheck {
  /// A reason for browsers to refuse a pair that HAProxy can load.
  enum Fault: CustomStringConvertible {
    case otherNames([String])
    case expired(Int64)
    case notYetValid(Int64)

    var description: String {
      switch self {
      case .otherNames([]): "has no host among its subject alternative names"
      case .otherNames(let names):
        "is for other names (\(String(names.joined(separator: ", ").prefix(200)).escapingControls))"
      case .expired(let time): "expired on \(Self.date(time))"
      case .notYetValid(let time): "is not valid before \(Self.date(time))"
      }
    }

    private static func date(_ milliseconds: Int64) -> String {
      Date(timeIntervalSince1970: Double(milliseconds / 1_000)).ISO8601Format()
    }
  }

  /// The least that the OpenSSL of Debian and Ubuntu loads.
  private static let leastRSABits = 2_048

  private let pair: CertificatePair
  private let blocks: [PEMBlock]
  /// Empty if a certificate is damaged.
  private let chain: [CertificateOutline]

  init(_ pair: CertificatePair) {
    self.pair = pair
    blocks = PEMBlock.certificates(in: pair.chain.bytes)
    let outlines = blocks.compactMap(CertificateOutline.init)
    chain = outlines.count == blocks.count ? outlines : []
  }

  var notAfterMilliseconds: Int64? { chain.first?.notAfterMilliseconds }
  var isSelfSigned: Bool { chain.first?.isSelfSigned ?? false }

  /// Why no handshake is possible with the pair, and the remedy. It completes "the certificate".
  func defect(_ keyMatches: RouteReview.KeyTest) -> String? {
    guard !blocks.isEmpty else { return "is not in PEM format; name the chain first, and then its key" }
    guard let key = PEMBlock.key(in: pair.key.bytes)?.text else {
      return "has a key that is not in PEM format, or has a passphrase; convert it with `openssl pkey`"
    }
    let text = blocks.map(\.text).joined()
    guard text.utf8.count + key.utf8.count <= PEMBlock.maximumPairBytes else {
      return "is larger than 64 KiB with its key; keep only the certificate and its intermediates"
    }
    guard !chain.isEmpty else { return "has a damaged chain; download it again" }
    if let bits = chain.compactMap(\.rsaBits).min(), bits < Self.leastRSABits {
      return "has an RSA key of \(bits) bits in its chain; get one with at least \(Self.leastRSABits)"
    }
    if chain.contains(where: { $0.hasWeakSignature && !$0.isSelfSigned }) {
      return "has a signature with SHA-1 or MD5 in its chain; get one with SHA-256"
    }
    return keyMatches(text, key)
      ? nil
      : "does not match its key; begin the chain with the host's certificate, and change chain and key in one "
        + "step: by `tercet deploy`, under new names, or in a single secret"
  }

  func fault(for host: String, at now: Int64) -> Fault? {
    guard let leaf = chain.first else { return nil }
    if !CertificateRules.domains(leaf.domains, cover: host) { return .otherNames(leaf.domains) }
    if leaf.notAfterMilliseconds <= now { return .expired(leaf.notAfterMilliseconds) }
    return now < leaf.notBeforeMilliseconds ? .notYetValid(leaf.notBeforeMilliseconds) : nil
  }

  /// Whether no unexpired certificate of the chain has issued the first. A private root may have done that itself.
  func lacksIntermediate(at now: Int64) -> Bool {
    guard let leaf = chain.first, !leaf.isSelfSigned else { return false }
    return !chain.contains { $0.subject == leaf.issuer && now < $0.notAfterMilliseconds }
  }
}
