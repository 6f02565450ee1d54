public import Foundation
import SwiftASN1
import X509

extension Credentials {
  /// One of the three files.
  public enum Part: Sendable {
    case authority
    case certificate
    case key
  }

  /// The first part that cannot be used with the others, and why.
  ///
  /// With the wrong key TLS does not start. With the wrong authority it starts and then rejects every peer.
  /// Both must be detected before a manager runs.
  ///
  /// - Returns: nil if the key matches the certificate and the authority issued it.
  public func misfit() -> (part: Part, reason: AuthorityError)? {
    do {
      let certificate = try read(.certificate) { try Certificate(pemEncoded: certificatePEM) }
      let key = try read(.key) { try Certificate.PrivateKey(pemEncoded: keyPEM) }
      guard key.publicKey == certificate.publicKey else { return (.key, .keyDoesNotMatch) }
      let authorities = try read(.authority) {
        try PEMDocument.parseMultiple(pemString: authorityPEM).map { try Certificate(pemDocument: $0) }
      }
      guard !authorities.isEmpty else {
        return (.authority, .unreadable(what: "authority", reason: "it holds no certificate in PEM"))
      }
      let isIssued = authorities.contains {
        $0.publicKey.isValidSignature(certificate.signature, for: certificate)
      }
      return isIssued ? nil : (.authority, .foreignAuthority)
    } catch {
      return (error.part, error.reason)
    }
  }

  /// Why the certificate, or all authorities, cannot be used at a moment; nil while they can. Peers refuse it then.
  ///
  /// - Returns: also nil for unreadable files, which `misfit` reports.
  public func expiry(at moment: Date = Date()) -> (part: Part, reason: AuthorityError)? {
    guard let certificate = try? Certificate(pemEncoded: certificatePEM),
      let authorities = try? PEMDocument.parseMultiple(pemString: authorityPEM).map(
        Certificate.init(pemDocument:))
    else { return nil }
    if let expired = certificate.expiry(at: moment) { return (.certificate, expired) }
    let expired = authorities.map { $0.expiry(at: moment) }
    return expired.contains { $0 == nil } ? nil : expired.first.flatMap { $0 }.map { (.authority, $0) }
  }

  private struct Unreadable: Error {
    let part: Part
    let reason: AuthorityError
  }

  private func read<Value>(_ part: Part, _ body: () throws -> Value) throws(Unreadable) -> Value {
    do {
      return try body()
    } catch {
      throw Unreadable(part: part, reason: .unreadable(what: "\(part)", reason: "\(error)"))
    }
  }
}

extension Certificate {
  fileprivate func expiry(at moment: Date) -> AuthorityError? {
    moment >= notValidBefore && moment <= notValidAfter
      ? nil : .outOfDate(from: notValidBefore, until: notValidAfter, at: moment)
  }
}

/// Completes "its certificate …" if one of the authorities has issued it and it is not valid at the moment; otherwise nil.
public func outOfDate(certificateDER: [UInt8], authorityPEM: String, at moment: Date = Date()) -> String? {
  guard let certificate = try? Certificate(derEncoded: certificateDER), certificate.expiry(at: moment) != nil,
    let authorities = try? PEMDocument.parseMultiple(pemString: authorityPEM).map(
      Certificate.init(pemDocument:)),
    authorities.contains(where: { $0.publicKey.isValidSignature(certificate.signature, for: certificate) })
  else { return nil }
  return moment > certificate.notValidAfter
    ? "expired at \(certificate.notValidAfter.ISO8601Format())"
    : "is not valid before \(certificate.notValidBefore.ISO8601Format())"
}
