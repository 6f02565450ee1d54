import APIDocuments
import APITransport
import FoundationEssentials

// An expired certificate fails every connection, which must not be mistaken for unreachable managers.

extension OperatorClient {
  /// The end of the client's own credentials.
  public struct Expiry: Sendable {
    let milliseconds: Int64
    let message: String

    /// - Parameters:
    ///   - milliseconds: since 1970.
    ///   - message: the error of each request from then on.
    public init(milliseconds: Int64, message: String) {
      self.milliseconds = milliseconds
      self.message = message
    }

    public var hasPassed: Bool { Date(milliseconds: milliseconds) < Date() }

    func check() throws(ClientError) {
      if hasPassed { throw .rejected(.forbidden, message: message) }
    }
  }

  /// Like `reason`. TLS does not tell why it rejects a certificate, so a second connection reads it.
  static func examinedReason(_ error: any Error, at manager: Manager) async -> String {
    guard ConnectionTrouble.isRejectedCertificate(error),
      let end = await ServedCertificate.expiry(host: manager.address, port: manager.port).map(
        Date.init(milliseconds:)),
      end < Date()
    else { return reason(error, at: manager) }
    return
      "its certificate expired at \(end.ISO8601Format()); check the clocks, and see `tercet authority renew --help`"
  }
}

extension Date {
  fileprivate init(milliseconds: Int64) { self.init(timeIntervalSince1970: Double(milliseconds) / 1_000) }
}
