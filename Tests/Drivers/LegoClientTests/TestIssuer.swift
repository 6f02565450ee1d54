import Cluster
import Eventually
import Foundation
import FreePorts
import Repository

@testable import LegoClient

/// Pebble on the loopback, behind the front that `acme_front.py` describes.
struct TestIssuer: Sendable {
  let directory = "/tmp/tercet-issuer-\(UUID().uuidString)"
  let ports = (0..<6).map { _ in FreePorts.take() }
  let account = AccountKey()

  static func with(_ body: (TestIssuer) async throws -> Void) async throws {
    let issuer = TestIssuer()
    try FileManager.default.createDirectory(atPath: issuer.directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(atPath: issuer.directory) }
    try issuer.write(issuer.account.thumbprint, to: "thumbprint")
    let process = Process()
    process.executableURL = URL(filePath: "/usr/bin/python3")
    process.arguments =
      ["-B", Repository.url("deploy/lab.d/python/acme_front.py").path, issuer.directory]
      + issuer.ports.map { "\($0)" }
    process.standardError = FileHandle.nullDevice
    try process.run()
    // Pebble and its name server end with it.
    defer { kill(process.processIdentifier, SIGKILL) }
    try await eventually("Pebble starts") {
      FileManager.default.fileExists(atPath: "\(issuer.directory)/ready")
    }
    try await body(issuer)
  }

  func write(_ text: String, to name: String) throws {
    try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
  }

  func text(of name: String) -> String {
    (try? String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8)) ?? ""
  }

  func lines(of name: String) -> [String] { text(of: name).split(separator: "\n").map { String($0) } }

  func certificate(_ domains: [String], host: String = "127.0.0.1") throws -> CertificateState {
    var specification = CertificateSpecification(
      name: "site", domains: domains, email: "a@a.test", directory: "https://\(host):\(ports[0])/dir")
    specification.authority = "issuer"
    var certificate = CertificateState(specification, stack: "shop")
    certificate.accountKey = SecretContent(Array(try account.pem().utf8))
    return certificate
  }

  var authority: SecretContent { SecretContent(Array(text(of: "api.pem").utf8)) }

  /// - Parameter script: runs in place of lego.
  func lego(_ variables: [String: String] = [:], script: String? = nil) throws -> Lego {
    var environment = variables
    environment["PATH"] = ProcessInfo.processInfo.environment["PATH"]
    if let script {
      try write("#!/bin/bash\nPATH=/usr/bin\n\(script)\n", to: "lego")
      chmod("\(directory)/lego", 0o755)
      environment["PATH"] = directory
    }
    return Lego(directory: "\(directory)/orders", environment: environment)
  }

  func order(_ certificate: CertificateState, with lego: Lego) async throws(OrderFailure) -> CertificateBundle
  {
    try await lego.order(certificate) { _ in authority }
  }

  /// Nil if the order succeeds.
  func rejection(of certificate: CertificateState, with lego: Lego) async -> OrderRejection? {
    do {
      _ = try await order(certificate, with: lego)
      return nil
    } catch {
      return error.rejection
    }
  }
}
