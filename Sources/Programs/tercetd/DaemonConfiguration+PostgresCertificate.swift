import ClusterAuthority
import Foundation

extension DaemonConfiguration {
  /// The files of the certificate that is Postgres' own.
  struct PostgresCertificate: Sendable {
    var certificate: String
    var key: String

    /// The files that the `postgres` section names, by default those beside the manager's certificate.
    ///
    /// Nil only if neither is named and neither exists, as in a cluster made by an earlier release. Half a pair is
    /// an error and no reason to fall back: that would give Postgres the manager's key.
    init?(_ section: Section, beside manager: CertificateFiles, directory: String) {
      let defaultDirectory = URL(fileURLWithPath: manager.certificate).deletingLastPathComponent().path
      func path(_ key: String, default name: String) -> String {
        let text = section.text(key, default: "\(defaultDirectory)/\(name)")
        return text.hasPrefix("/") ? text : "\(directory)/\(text)"
      }
      certificate = path("certificate", default: PostgresIdentity.certificateFileName)
      key = path("key", default: PostgresIdentity.keyFileName)
      // Unlike `fileExists`, it also finds a symbolic link whose target is missing.
      let exists = [certificate, key].contains {
        (try? FileManager.default.attributesOfItem(atPath: $0)) != nil
      }
      guard exists || section.has("certificate") || section.has("key") else { return nil }
    }
  }

  /// The warning of `--check` for a node whose Postgres has no certificate of its own.
  var sharedKeyWarning: String? {
    guard let postgres, postgres.certificate == nil else { return nil }
    return "Postgres has no certificate of its own, so the user \(postgres.user) can read the manager's key; "
      + "once all managers are upgraded, make one with `tercet db certificate \(name)`"
  }

  /// The certificate is this node's, the key is its key, and the cluster's authority issued it.
  ///
  /// - Parameter checksExpiry: false at a start, when the machine's clock may not be set yet.
  func checkPostgresCertificate(_ root: Section, checksExpiry: Bool) {
    guard let files = postgres?.certificate, let section = root.section("postgres") else { return }
    let remedy = "make a new pair with `tercet db certificate \(name)`"
    func report(_ key: String, _ reason: String) {
      section.report(key, "postgres.\(key): \(key == "key" ? files.key : files.certificate): \(reason)")
    }
    func contents(_ key: String, _ file: String) -> String? {
      let text = try? String(contentsOfFile: file, encoding: .utf8)
      if text == nil { report(key, "cannot be read; copy both files of the pair, or \(remedy)") }
      return text
    }
    let texts = (contents("certificate", files.certificate), contents("key", files.key))
    guard let certificate = texts.0, let key = texts.1 else { return }
    guard let identity = PostgresIdentity(certificatePEM: certificate) else {
      return report("certificate", "it is not a Postgres certificate; \(remedy)")
    }
    guard identity == PostgresIdentity(cluster: cluster, node: name) else {
      return report("certificate", "it is the certificate of \(identity); \(remedy)")
    }
    let own = Credentials(authorityPEM: credentials.authorityPEM, certificatePEM: certificate, keyPEM: key)
    switch own.misfit() {
    case (.key, .keyDoesNotMatch)?:
      report("key", "the private key does not belong to the certificate; \(remedy)")
    case (.key, _)?:
      report("key", "it is not a private key in PEM; \(remedy)")
    case (.authority, .foreignAuthority)?:
      report("certificate", "\(certificateFiles.authority) did not issue it; \(remedy)")
    default:
      // An authority that is unreadable or expired is reported with the manager's certificate.
      guard checksExpiry, case (.certificate, let reason)? = own.expiry() else { return }
      report("certificate", "\(reason); set the clock if it is wrong, or \(remedy)")
    }
  }
}
