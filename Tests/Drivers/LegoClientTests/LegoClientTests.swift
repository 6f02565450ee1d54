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
      chain: leaf + signed("issuer", authority), key: key.pemRepresentation, for: site.domains, from: "d",
      at: now)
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
        try SiteCertificate.verify(chain: chain, key: key.pemRepresentation, for: site.domains, from: "d")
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
    let thumbprint = AccountKey.thumbprint(of: try P256.Signing.PublicKey(rawRepresentation: point))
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
    let invocation = try LegoInvocation(certificate, version: .four, in: "/s", proxy: [:]) {
      SecretContent(Array("hush-\($0.name)\n".utf8))
    }
    #expect(!invocation.arguments.joined().contains("hush"))
    #expect(invocation.environment["TRANSIP_ACCOUNT_NAME"] == "hush-one")
    #expect(invocation.environment["TRANSIP_PRIVATE_KEY_PATH"] == "/s/TRANSIP_PRIVATE_KEY_PATH")
    #expect(invocation.files["TRANSIP_PRIVATE_KEY_PATH"]?.text == "hush-two")
    certificate.specification.directory = nil
    #expect(throws: OrderFailure.self) {
      try LegoInvocation(certificate, version: .four, in: "/s", proxy: [:]) { _ in nil }
    }
  }

  @Test(
    "the pause between many domains is shortened, unless they share a record or the stack sets it",
    arguments: [(30, "", "1"), (20, "", nil), (30, "*.n1.test", nil), (30, "set", "7")]
      as [(Int, String, String?)])
  func sequence(count: Int, variant: String, expected: String?) throws {
    var certificate = CertificateState(site, stack: "shop")
    certificate.accountKey = SecretContent([1])
    certificate.specification.domains =
      (1...count).map { "n\($0).test" } + (variant.hasPrefix("*") ? [variant] : [])
    certificate.specification.dns = DNSChallenge(provider: "rfc2136")
    if variant == "set" {
      certificate.specification.dns?.environment = [Setting("RFC2136_SEQUENCE_INTERVAL", "7")]
    }
    let invocation = try LegoInvocation(certificate, version: .four, in: "/s", proxy: [:]) { _ in nil }
    #expect(invocation.environment["RFC2136_SEQUENCE_INTERVAL"] == expected)
    // lego's pause and its wait for the record, for each domain.
    #expect(certificate.specification.orderLimitMilliseconds > Int64(count) * 120_000)
  }

  @Test("the common name is the first domain that fits, if any")
  func commonName() throws {
    let long = String(repeating: "a", count: 60) + ".test"
    for (domains, subject) in [([long, "b.test"], "CN=b.test"), ([long], "")] {
      let pem = try #require(try SiteCertificate.request(for: domains).request.text)
      #expect(try CertificateSigningRequest(pemEncoded: pem).subject.description == subject)
    }
  }

  @Test("a certificate's identifier is that of RFC 9773's example")
  func identifier() throws {
    let authorityKey = ArraySlice(try #require(Data(base64Encoded: "aYhba4dGQEHhs3uEe6CuLN4ByNQ=")))
    let pem = try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(bytes: [0, 0x87, 0x65, 0x43, 0x21] as [UInt8]),
      publicKey: Certificate.PublicKey(key.publicKey), notValidBefore: now, notValidAfter: now + 1,
      issuer: DistinguishedName(), subject: DistinguishedName(), signatureAlgorithm: .ecdsaWithSHA256,
      extensions: Certificate.Extensions { AuthorityKeyIdentifier(keyIdentifier: authorityKey) },
      issuerPrivateKey: Certificate.PrivateKey(authority)
    ).serializeAsPEM().pemString
    #expect(SiteCertificate.identifier(ofChain: pem) == "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE")
    #expect(SiteCertificate.identifier(ofChain: try signed("site", key)) == nil)
    #expect(Issuer.milliseconds("1970-01-01T01:00:02.25+01:00") == 2_000)
  }

  @Test(
    "Let's Encrypt's refusals of a whole order blame only the domains at fault",
    arguments: [
      (#"rejectedIdentifier :: Cannot issue for "www.a.test": forbidden by policy"#, ["www.a.test"]),
      (#"rateLimited :: too many failed authorizations (5) for "a.test" in the last 1h0m0s"#, ["a.test"]),
      (
        "rateLimited :: Your account is temporarily prevented from requesting certificates for a.test and possibly",
        ["a.test"]
      ),
      (#"rateLimited :: too many certificates (50) already issued for "a.test" in the last 168h0m0s"#, []),
    ] as [(String, [String])])
  func blame(text: String, expected: [String]) {
    let output = LegoOutput(
      "acme: error: 429 :: POST :: https://i.test/new :: urn:ietf:params:acme:error:\(text)")
    #expect(output.failed(among: ["a.test", "www.a.test"]) == expected && output.isThrottled)
  }

  @Test("NO_PROXY has Go's meaning")
  func exemptions() {
    let list = "corp.test, .below.test,10.0.0.0/8,port.test:8443"
    let exempt = ["corp.test", "ca.corp.test", "ca.below.test", "10.1.2.3", "localhost", "127.0.0.1"]
    for host in exempt + ["acorp.test", "below.test", "11.0.0.1", "port.test"] {
      #expect(OutboundProxy.isExempt(host, port: 443, by: list) == exempt.contains(host), "\(host)")
    }
    #expect(OutboundProxy.isExempt("port.test", port: 8443, by: list))
    #expect(OutboundProxy.isExempt("a.test", port: 443, by: "*"))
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
      OrderFailure(output: LegoOutput(output).error, secrets: ["s3/cret"]).description.escapingControls
        == #"[a.test] Get "https://dns.test/(hidden)/x": denied (hidden)"#)
  }
}
