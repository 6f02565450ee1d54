import ClusterAuthority
import Subprocess
import TestTraits
import Testing

/// The certificates are for Postgres, curl and others too: OpenSSL is the judge.
@Suite("certificates in the eyes of OpenSSL", .needs("OpenSSL"), .timed(.servers))
struct OpenSSLTests {
  @Test(
    "a manager's certificate is valid as server and as client under all of its names",
    arguments: [
      ["-purpose", "sslserver"], ["-purpose", "sslclient"],
      ["-verify_hostname", "zone-a"], ["-verify_hostname", "zone-a.portal.tercet"],
      ["-verify_ip", "10.0.0.1"],
      ["-verify_ip", "fd00::1"],
    ])
  func manager(check: [String]) async throws {
    let files = try Files()
    #expect(try await files.verify(files.manager, check))
  }

  @Test("a manager's certificate is not valid under another name")
  func managerUnderAnotherName() async throws {
    let files = try Files()
    #expect(try await !files.verify(files.manager, ["-verify_hostname", "zone-b"]))
    #expect(try await !files.verify(files.manager, ["-verify_ip", "10.0.0.2"]))
  }

  @Test(
    "a Postgres certificate is valid as server and as client, with the node's name and addresses as host names",
    arguments: [
      ["-purpose", "sslserver"], ["-purpose", "sslclient"], ["-verify_hostname", "zone-a"],
      ["-verify_hostname", "10.0.0.1"], ["-verify_hostname", "fd00:0::1"], ["-verify_hostname", "fd00::1"],
      ["-verify_hostname", "db.example.org"],
    ])
  func postgres(check: [String]) async throws {
    let files = try Files()
    #expect(try await files.verify(files.postgres, check))
  }

  @Test(
    "a Postgres certificate has none of the names by which `tercet` recognizes a manager",
    arguments: [
      ["-verify_hostname", "zone-a.portal.tercet"], ["-verify_ip", "10.0.0.1"], ["-verify_ip", "fd00::1"],
    ])
  func postgresIsNoManager(check: [String]) async throws {
    let files = try Files()
    #expect(try await !files.verify(files.postgres, check))
  }

  @Test("an operator's certificate is valid as client and not as server")
  func operatorIsClientOnly() async throws {
    let files = try Files()
    #expect(try await files.verify(files.operator, ["-purpose", "sslclient"]))
    #expect(try await !files.verify(files.operator, ["-purpose", "sslserver"]))
  }

  @Test("another cluster's authority does not vouch for the certificate")
  func foreignAuthority() async throws {
    let files = try Files()
    #expect(try await !files.verify(files.manager, [], authority: files.foreign))
  }

  @Test("the common names are the ones that pg_ident.conf maps")
  func commonNames() async throws {
    let files = try Files()
    #expect(try await files.subject(files.manager) == "subject=CN = tercet-manager-zone-a\n")
    #expect(try await files.subject(files.postgres) == "subject=CN = tercet-postgres-zone-a\n")
    #expect(try await files.subject(files.operator) == "subject=CN = tercet-operator-jane\n")
    #expect(try await files.subject(files.authority) == "subject=CN = Tercet authority portal\n")
  }

  @Test("the key that is written belongs to the certificate")
  func keyBelongs() async throws {
    let files = try Files()
    let ofCertificate = try await openssl(["x509", "-in", files.manager, "-noout", "-pubkey"])
    let ofKey = try await openssl(["pkey", "-in", files.managerKey, "-pubout"])
    #expect(ofCertificate.output == ofKey.output)
    #expect(ofKey.output.hasPrefix("-----BEGIN PUBLIC KEY-----"))
  }
}

/// One authority, a certificate of each kind, and a foreign authority, on disk.
private struct Files {
  private let directory: TemporaryDirectory
  var authority: String { directory.file("authority.pem") }
  var foreign: String { directory.file("foreign.pem") }
  var manager: String { directory.file("manager.pem") }
  var managerKey: String { directory.file("manager-key.pem") }
  var postgres: String { directory.file("postgres.pem") }
  var `operator`: String { directory.file("operator.pem") }

  init() throws {
    directory = try TemporaryDirectory()
    let made = try Authority.create(cluster: "portal")
    let zoneA = try made.issueManager(name: "zone-a", id: 1, addresses: ["10.0.0.1", "fd00::1"])
    try SecretFile.write(made.certificatePEM, to: authority)
    try SecretFile.write(zoneA.certificatePEM, to: manager)
    try SecretFile.write(zoneA.keyPEM, to: managerKey)
    let addresses = ["10.0.0.1", "fd00:0::1", "db.example.org"]
    try SecretFile.write(
      made.issuePostgres(node: "zone-a", addresses: addresses).certificatePEM, to: postgres)
    try SecretFile.write(made.issueOperator(name: "jane").certificatePEM, to: `operator`)
    try SecretFile.write(Authority.create(cluster: "portal").certificatePEM, to: foreign)
  }

  func verify(_ certificate: String, _ checks: [String], authority: String? = nil) async throws -> Bool {
    try await openssl(
      ["verify", "-x509_strict", "-CAfile", authority ?? self.authority] + checks + [certificate]
    ).succeeded
  }

  func subject(_ certificate: String) async throws -> String {
    try await openssl(["x509", "-in", certificate, "-noout", "-subject"]).output
  }
}

private func openssl(_ arguments: [String]) async throws -> (succeeded: Bool, output: String) {
  let result = try await run(
    .name("openssl"), arguments: Arguments(arguments), output: .string(limit: 1 << 16),
    error: .string(limit: 1 << 16))
  return (result.terminationStatus.isSuccess, result.standardOutput)
}
