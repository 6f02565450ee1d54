import Cluster
import Foundation
import TestTraits
import Testing

@testable import LegoClient

@Suite("Orders from Pebble", .serialized, .long, .timeLimit(.minutes(5)), .timed(.servers))
struct PebbleTests {
  @Test("twelve first orders at once open one account")
  func oneAccount() async throws {
    try await TestIssuer.with { issuer in
      let lego = try issuer.lego()
      try await withThrowingTaskGroup(of: CertificateBundle.self) { group in
        for number in 1...12 {
          group.addTask { try await issuer.order(issuer.certificate(["site\(number).test"]), with: lego) }
        }
        try await group.waitForAll()
      }
      let log = issuer.lines(of: "pebble.log")
      #expect(log.count(where: { $0.contains("accounts in memory") }) == 1)
      #expect(log.count(where: { $0.contains("Issued certificate serial") }) == 12)
      #expect(try FileManager.default.contentsOfDirectory(atPath: "\(issuer.directory)/orders") == [])
    }
  }

  @Test("a route's certificate needs no email address")
  func withoutContact() async throws {
    try await TestIssuer.with { issuer in
      var certificate = try issuer.certificate(["a.test"])
      certificate.specification.isForRoute = true
      certificate.specification.email = ""
      #expect(try await issuer.order(certificate, with: issuer.lego()).leaf.domains == ["a.test"])
    }
  }

  @Test("a failure names the domains at fault, and an order without them succeeds")
  func failingDomain() async throws {
    try await TestIssuer.with { issuer in
      let lego = try issuer.lego()
      var certificate = try issuer.certificate(["gone.a.test", "a.test"])
      let rejection = await issuer.rejection(of: certificate, with: lego)
      #expect(rejection?.domains == ["gone.a.test"] && rejection?.closedAccount == nil)
      #expect(rejection?.reason.encoded.escapingControls.hasPrefix("[gone.a.test] ") == true)
      certificate.order = CertificateState.Order(id: 1, node: "a")
      certificate.order?.omittedDomains = ["gone.a.test"]
      #expect(try await issuer.order(certificate, with: lego).leaf.domains == ["a.test"])
      let blocked = try issuer.certificate(["b.test", "blocked.test"])
      #expect(await issuer.rejection(of: blocked, with: lego)?.domains == ["blocked.test"])
    }
  }

  @Test("a name that is too long for a common name can be the first and only one")
  func longName() async throws {
    let name = [63, 63].map { String(repeating: "a", count: $0) }.joined(separator: ".") + ".test"
    try await TestIssuer.with { issuer in
      let bundle = try await issuer.order(issuer.certificate([name]), with: issuer.lego())
      #expect(bundle.leaf.domains.map(\.count) == [132])
    }
  }

  @Test("no order profits from an earlier validation, even one that an interrupted order has left")
  func cachedAuthorizations() async throws {
    try await TestIssuer.with { issuer in
      let certificate = try issuer.certificate(["a.test"])
      let leaving = #"exec /usr/bin/lego "${@/authorizations=true/authorizations=false}""#
      for script in [nil, leaving] {
        try issuer.write(issuer.account.thumbprint, to: "thumbprint")
        _ = try await issuer.order(certificate, with: issuer.lego(script: script))
        try issuer.write("another", to: "thumbprint")
        #expect(try await issuer.rejection(of: certificate, with: issuer.lego())?.domains == ["a.test"])
      }
    }
  }

  @Test("a refusal carries the issuer's Retry-After", arguments: ["/sign-me-up", "/order-plz"])
  func retryAfter(path: String) async throws {
    try await TestIssuer.with { issuer in
      // Short, because newer versions of lego sleep that long themselves.
      try issuer.write("\(path) 2", to: "throttled")
      let rejection = try await issuer.rejection(of: issuer.certificate(["a.test"]), with: issuer.lego())
      #expect(rejection?.retryAfterMilliseconds == 2_000, "\(rejection?.reason.encoded ?? "")")
      #expect(rejection?.domains == [] && rejection?.closedAccount == nil)
    }
  }

  @Test("only the issuer can say that an account is closed")
  func deactivatedAccount() async throws {
    try await TestIssuer.with { issuer in
      let certificate = try issuer.certificate(["a.test"])
      let lying = "echo --domains; echo 'urn:ietf:params:acme:error:unauthorized :: deactivated' >&2; exit 1"
      let claimed = try await issuer.rejection(of: certificate, with: issuer.lego(script: lying))
      #expect(claimed != nil && claimed?.closedAccount == nil)
      let directory = try #require(certificate.specification.directory)
      try await Issuer.with(directory: directory, authority: issuer.authority, environment: [:]) {
        let url = try await $0.register(issuer.account, email: "a@a.test")
        _ = try await $0.post(
          ["status": "deactivated"], to: url, in: $0.directory(), issuer.account, account: url)
      }
      let rejection = try await issuer.rejection(of: certificate, with: issuer.lego())
      #expect(rejection?.closedAccount == issuer.account.thumbprint)
    }
  }

  @Test("orders and renewal information go through the daemon's proxy, and a revocation is noticed")
  func proxyAndRevocation() async throws {
    try await TestIssuer.with { issuer in
      let certificate = try issuer.certificate(["a.test"], host: "issuer.test")
      let lego = try issuer.lego(["https_proxy": "http://ana:p%40ssword@127.0.0.1:\(issuer.ports[1])"])
      let bundle = try await issuer.order(certificate, with: lego)
      func information() async throws -> RenewalInformation {
        try await lego.renewalInformation(for: certificate) {
          $0.kind == .config ? issuer.authority : bundle.chain
        }
      }
      let before = try await information()
      #expect(try #require(before.window).lowerBound > bundle.leaf.issuedMilliseconds)
      #expect(before.validity == .seconds(60))
      try issuer.write(String(try #require(issuer.lines(of: "requests").last).dropFirst(5)), to: "revoked")
      let after = try await information()
      #expect(try #require(after.window).upperBound < bundle.leaf.issuedMilliseconds)

      let wrong = try issuer.lego(["HTTPS_PROXY": "http://ana:mistaken@127.0.0.1:\(issuer.ports[1])"])
      #expect(
        await issuer.rejection(of: certificate, with: wrong)?.reason.encoded.contains("mistaken") == false)
    }
  }

  @Test("lego 5 finds its account registered, and its log is understood")
  func versionFive() async throws {
    // The paths and the log's format are those in the source of 5.3.1.
    let script = #"""
      [[ $2 == run ]] || exit 0
      grep -q accountURL accounts/*/a@a.test/account.json && test -s accounts/*/a@a.test/a@a.test.key || exit 1
      echo '{"level":"INFO","msg":"Deactivating authorization."}'
      echo '{"level":"ERROR","msg":"Error","error":"resolver: one or more domains had a problem: [b.test: no]"}'
      exit 1
      """#
    try await TestIssuer.with { issuer in
      let rejection = try await issuer.rejection(
        of: issuer.certificate(["a.test", "b.test"]), with: issuer.lego(script: script))
      #expect(rejection?.domains == ["b.test"] && rejection?.reason == "\(quoting: "[b.test: no]")")
      #expect(issuer.text(of: "pebble.log").contains("1 accounts in memory"))
    }
  }
}
