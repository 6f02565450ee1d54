import ClusterAuthority
import Foundation

/// Files that are written together or not at all, and replace nothing. Only their owner can read them.
struct NewFiles {
  private var files: [(path: String, text: String)] = []

  mutating func add(_ text: String, at path: String) { files.append((path, text)) }

  /// Makes the directory, and checks that it can take these files. A token is used only afterwards.
  ///
  /// - Throws: `CommandFailure`.
  static func prepare(_ directory: String, for names: [String], remedy: String) throws {
    if let name = names.first(where: { FileManager.default.fileExists(atPath: "\(directory)/\($0)") }) {
      throw CommandFailure(.error, "nothing was changed: \(directory)/\(name) exists; \(remedy)")
    }
    try? FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    guard access(directory, W_OK) == 0 else {
      let advice = geteuid() == 0 ? "" : "; run the command as root"
      throw CommandFailure(.error, "nothing was changed: cannot write to \(directory)\(advice)")
    }
  }

  /// - Throws: `CommandFailure`.
  func write() throws {
    for (place, file) in files.enumerated() {
      do throws(AuthorityError) {
        try SecretFile.write(file.text, to: file.path)
      } catch {
        for written in files[..<place] { unlink(written.path) }
        throw CommandFailure(.error, error.description)
      }
    }
  }
}

extension NewFiles {
  mutating func add(_ credentials: Credentials, as name: String, in directory: String) {
    add(credentials.authorityPEM, at: "\(directory)/authority.pem")
    add(credentials.keyPEM, at: "\(directory)/\(name).key")
    add(credentials.certificatePEM, at: "\(directory)/\(name).pem")
  }

  mutating func addPostgres(certificate: String, key: String, in directory: String) {
    let names = PostgresCertificateFiles(directory: directory)
    add(key, at: names.key)
    add(certificate, at: names.certificate)
  }
}

extension OperatorHome {
  /// - Throws: `CommandFailure` if it holds an operator already.
  func prepare() throws {
    try NewFiles.prepare(
      path, for: ["operator.yaml", "operator.key", "operator.pem", "authority.pem"],
      remedy: "move that directory away, or name another with --home")
  }
}
