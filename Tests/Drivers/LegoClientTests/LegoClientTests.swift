import Cluster
import Crypto
import Foundation
import SwiftASN1
import Testing
import X509

@testable import LegoClient

@Suite("Orders with lego")
struct LegoClientTests {
  private let site = CertificateSpecification(
    name: "site", domains: ["a.test", "b.test"], email: "a@a.test", directory: "https://127.0.0.1:14000/dir")
  private let key = P256.Signing.PrivateKey()
  private let authority = P256.Signing.PrivateKey()
  /// A whole second, as certificates state their times.
  private let now = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.down))

  private func signed(
    _ name: String, _ key: P256.Signing.PrivateKey, domains: [String] = ["a.test", "b.test"],
    seconds: TimeInterval = 600
  ) throws -> String {
    let names: [GeneralName] = domains.map { .dnsName($0) }
    return try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(bytes: [1, 171] as [UInt8]),
      publicKey: Certificate.PublicKey(key.publicKey), notValidBefore: now - 3_600,
      notValidAfter: now + seconds, issuer: DistinguishedName { CommonName("issuer") },
      subject: DistinguishedName { CommonName(name) }, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: Certificate.Extensions { SubjectAlternativeNames(names) },
      issuerPrivateKey: Certificate.PrivateKey(authority)
    ).serializeAsPEM().pemString + "\n"
  }

  @Test("only a current chain for all domains that matches its key is accepted")
  func verifies() throws {
    let leaf = try signed("site", key)
    let good = try SiteCertificate.verify(
      chain: leaf + signed("issuer", authority), key: key.pemRepresentation, for: site, at: now)
    #expect(good.leaf.serial == "01ab" && good.error == nil)
    #expect(good.leaf.lifetimeMilliseconds == 600_000)
    let cases: [(String, String)] = try [
      ("", "cannot be read"), (String(leaf.prefix(200)), "cannot be read"),
      (signed("site", authority), "does not match"), (signed("issuer", key), "self-signed"),
      (leaf + signed("issuer", key), "broken chain"),
      (signed("site", key, domains: ["a.test"]), "lacks the domain"),
      (signed("site", key, seconds: -5), "not valid now"),
    ]
    for (chain, text) in cases {
      let error = #expect(throws: OrderFailure.self) {
        try SiteCertificate.verify(chain: chain, key: key.pemRepresentation, for: site)
      }
      #expect(error?.description.contains(text) == true, "\(text)")
    }
  }

  @Test("the thumbprint is that of RFC 9449's example key")
  func thumbprint() throws {
    let parts = [
      "l8tFrhx+34tV3hRICRDY9zCkDlpBhF42UQUfWVAWBFs=", "9VE4jf/Ok/o64zbTTlcuNJajHmt6v9TDVrU0CdvGRDA=",
    ]
    let point = parts.flatMap { Array(Data(base64Encoded: $0) ?? Data()) }
    let thumbprint = SiteCertificate.thumbprint(of: try P256.Signing.PublicKey(rawRepresentation: point))
    #expect(thumbprint == "0ZcOCORZNYy-DWpqq30jZyJGHTN0d2HglBV3uiguA4I")
    #expect(try SiteCertificate.initialKeys(for: site.domains).error == nil)
  }

  @Test("credentials reach lego only in its environment or in files, and without an issuer it does not run")
  func invocation() throws {
    var certificate = CertificateState(site, stack: "shop")
    certificate.accountKey = SecretContent([1])
    var dns = DNSChallenge(provider: "transip")
    dns.secrets = [Setting("TRANSIP_ACCOUNT_NAME", "one"), Setting("TRANSIP_PRIVATE_KEY_PATH", "two")]
    certificate.specification.dns = dns
    let invocation = try LegoInvocation(certificate, in: "/s") {
      SecretContent(Array("hush-\($0.name)\n".utf8))
    }
    #expect(!invocation.arguments.joined().contains("hush"))
    #expect(invocation.environment["TRANSIP_ACCOUNT_NAME"] == "hush-one")
    #expect(invocation.environment["TRANSIP_PRIVATE_KEY_PATH"] == "/s/TRANSIP_PRIVATE_KEY_PATH")
    #expect(invocation.files["TRANSIP_PRIVATE_KEY_PATH"]?.text == "hush-two")
    certificate.specification.directory = nil
    #expect(throws: OrderFailure.self) { try LegoInvocation(certificate, in: "/s") { _ in nil } }
  }

  @Test("an error is one line, without progress, credentials or queries")
  func error() {
    let output = """
      2026/12/26 20:23:04 [INFO] Deactivating auth
      2026/12/26 20:23:04 Could not obtain certificates:
      \terror: one or more domains had a problem:
      [a.test] Get "https://u:p@dns.test/s3%2Fcret/x?token=abc": \u{1b}denied s3/cret
      """
    #expect(
      OrderFailure(output: output, secrets: ["s3/cret"]).description
        == #"[a.test] Get "https://dns.test/(hidden)/x": denied (hidden)"#)
  }
}
