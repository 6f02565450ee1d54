import ClusterAuthority
import Foundation
import TestTraits
import Testing

@Suite("The daemon's Postgres certificate", .timed(.servers), .needs("Postgres and OpenSSL"))
struct PostgresCertificateTests {
  /// Runs `body` with a manager that runs Postgres and has no certificate for it yet.
  ///
  /// - Parameter keys: more keys of the `postgres` section, each after a comma.
  private static func withManager(
    keys: String = "", _ body: (ManagerDirectory, Authority) async throws -> Void
  ) async throws {
    try await ManagerDirectory.with(ManagerDirectory.sound + "postgres: {dataFolder: servers\(keys)}\n") {
      directory in
      let authority = try Authority.create(cluster: "portal")
      try directory.write(try authority.certificatePEM, to: "authority.pem")
      try directory.write(
        try authority.issueManager(name: "a", id: 1, addresses: ["127.0.0.1"]), as: "manager")
      try await body(directory, authority)
    }
  }

  private static func expectRefusal(_ directory: ManagerDirectory, _ message: String) async throws {
    let checked = try await directory.check()
    try #require(checked.code == 78, "\(message): \(checked.errors)")
    for daemon in [checked, try await DaemonProgram.run("--configuration", directory.configuration)] {
      #expect(
        daemon.code == 78 && daemon.errors.hasPrefix("\(directory.configuration):20:"), "\(daemon.errors)")
      #expect(daemon.errors.contains(message), "\(daemon.errors)")
      #expect(daemon.errors.contains("`tercet db certificate a`"))
    }
  }

  @Test("without one the check passes with a warning, which the files beside the manager's end")
  func defaultFiles() async throws {
    try await Self.withManager { directory, authority in
      let shared = try await directory.check()
      #expect(shared.code == 0, "\(shared.errors)")
      #expect(shared.errors.contains("warning: ") && shared.errors.contains("`tercet db certificate a`"))
      try directory.write(try authority.issuePostgres(node: "a", addresses: ["127.0.0.1"]), as: "postgres")
      let own = try await directory.check()
      #expect(own.code == 0 && own.errors.isEmpty, "\(own.errors)")
    }
  }

  @Test("named files must exist, and start from the configuration's directory")
  func namedFiles() async throws {
    try await Self.withManager(keys: ", certificate: db.pem, key: db.key") { directory, authority in
      try await Self.expectRefusal(
        directory, "postgres.certificate: \(directory.path)/db.pem: cannot be read")
      try directory.write(try authority.issuePostgres(node: "a", addresses: ["127.0.0.1"]), as: "db")
      let daemon = try await directory.check()
      #expect(daemon.code == 0 && daemon.errors.isEmpty, "\(daemon.errors)")
    }
  }

  @Test(
    "half a pair is an error, not a return to the manager's key", arguments: ["postgres.pem", "postgres.key"])
  func halfPair(missing: String) async throws {
    try await Self.withManager { directory, authority in
      try directory.write(try authority.issuePostgres(node: "a", addresses: []), as: "postgres")
      try FileManager.default.removeItem(atPath: "\(directory.path)/\(missing)")
      try await Self.expectRefusal(directory, "\(missing): cannot be read")
    }
  }

  @Test("another node's, cluster's or authority's certificate, a manager's, and a wrong key are refused")
  func wrongFiles() async throws {
    try await Self.withManager { directory, authority in
      func issue(_ node: String, _ issuer: Authority) throws -> Credentials {
        try issuer.issuePostgres(node: node, addresses: [])
      }
      for (credentials, message) in [
        (try issue("b", authority), "Postgres on node b of cluster portal"),
        (try issue("a", .create(cluster: "other")), "Postgres on node a of cluster other"),
        (try issue("a", .create(cluster: "portal")), "authority.pem did not issue it"),
        (try authority.issueManager(name: "a", id: 1, addresses: []), "it is not a Postgres certificate"),
      ] {
        try directory.write(credentials, as: "postgres")
        try await Self.expectRefusal(directory, message)
      }
      try directory.write(try issue("a", authority), as: "postgres")
      try directory.write(try issue("a", authority).keyPEM, to: "postgres.key")
      try await Self.expectRefusal(
        directory, "postgres.key: the private key does not belong to the certificate")
      try directory.write("", to: "postgres.key")
      try await Self.expectRefusal(directory, "postgres.key: it is not a private key")
    }
  }

  @Test("the check refuses an expired certificate")
  func expired() async throws {
    try await Self.withManager { directory, authority in
      try directory.write(try authority.issuePostgres(node: "a", addresses: []), as: "postgres")
      try directory.write(authority.keyPEM, to: "authority.key")
      // The authority issues nothing that has ended, so OpenSSL makes one that ends at once.
      let signed = try await DaemonProgram.bash(
        """
        cd '\(directory.path)' && openssl req -new -key postgres.key -subj /CN=tercet-postgres-a \
          -addext subjectAltName=URI:tercet://portal/postgres/a |
          openssl x509 -req -copy_extensions copy -CA authority.pem -CAkey authority.key -days 0 -out postgres.pem
        """)
      try #require(signed.code == 0, "\(signed.errors)")
      let daemon = try await directory.check()
      #expect(
        daemon.code == 78 && daemon.errors.contains("postgres.pem: it is valid from "), "\(daemon.errors)")
    }
  }
}

extension ManagerDirectory {
  fileprivate func write(_ credentials: Credentials, as name: String) throws {
    try write(credentials.certificatePEM, to: "\(name).pem")
    try write(credentials.keyPEM, to: "\(name).key")
  }
}
