import Cluster
import ClusterAuthority
import Foundation

/// The configurations and certificates of nodes and operators. They are written together or not at all, and replace
/// nothing.
struct NewFiles {
  private struct File {
    let directory: String
    let name: String
    let text: String
    let isPrivate: Bool

    var path: String { "\(directory)/\(name)" }
  }

  private var files: [File] = []

  private mutating func add(_ text: String, as name: String, in directory: String, isPrivate: Bool = false) {
    files.append(File(directory: directory, name: name, text: text, isPrivate: isPrivate))
  }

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

  /// Writes into directories that exist. Only the owner can read the files.
  ///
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

  /// - Throws: `CommandFailure` if the directory of `--output` exists.
  static func check(output: String) throws {
    guard FileManager.default.fileExists(atPath: output) else { return }
    throw CommandFailure(
      .error, "\(output) exists and is not overwritten; name another directory with --output")
  }

  /// Makes the directory of `--output`, for copying to other machines. The files' directories are relative to it.
  ///
  /// - Throws: `CommandFailure`.
  func write(output: String) throws {
    let target = output.replacing(#/\/+$/#, with: "")
    // Beside the target, so that the rename stays in one file system.
    let draft = "\(target).\(getpid()).new"
    do {
      for directory in Set([""] + files.map(\.directory)).sorted() {
        try FileManager.default.createDirectory(
          atPath: "\(draft)/\(directory)", withIntermediateDirectories: false,
          attributes: [.posixPermissions: 0o700])
      }
      for file in files {
        let path = "\(draft)/\(file.path)"
        try file.isPrivate
          ? SecretFile.write(file.text, to: path) : Data(file.text.utf8).write(to: URL(fileURLWithPath: path))
      }
      try FileManager.default.moveItem(atPath: draft, toPath: target)
    } catch {
      try? FileManager.default.removeItem(atPath: draft)
      throw CommandFailure(expected: error)
        ?? CommandFailure(.error, "\(output) cannot be made: \(error.localizedDescription)")
    }
  }
}

extension NewFiles {
  mutating func addAuthority(_ authority: Authority, in directory: String) throws {
    add(try authority.certificatePEM, as: "authority.pem", in: directory)
    add(authority.keyPEM, as: "authority.key", in: directory, isPrivate: true)
  }

  mutating func addOperator(
    _ configuration: OperatorConfigurationText, _ own: Credentials, in directory: String = ""
  ) {
    add(own, as: "operator", in: directory)
    add(configuration.text, as: "operator.yaml", in: directory)
  }

  /// Add the node last: `tercetd.yaml` marks a machine's setup as complete.
  mutating func addNode(_ configuration: DaemonConfigurationText, _ own: Credentials, in directory: String) {
    add(own, as: configuration.role, in: directory)
    add(configuration.text, as: "tercetd.yaml", in: directory)
  }

  /// Adds a node with new certificates for itself and its Postgres.
  mutating func addManager(
    _ configuration: DaemonConfigurationText, from authority: Authority, validity: Validity = .years(10),
    in directory: String = ""
  ) throws {
    let node = configuration.node
    let own = try authority.issueManager(
      name: node.name, id: node.id, addresses: [node.address], validity: validity)
    let postgres = try authority.issuePostgres(node: node.name, addresses: [node.address])
    addPostgres(certificate: postgres.certificatePEM, key: postgres.keyPEM, in: directory)
    addNode(configuration, own, in: directory)
  }

  mutating func addPostgres(certificate: String, key: String, in directory: String) {
    add(key, as: PostgresIdentity.keyFileName, in: directory, isPrivate: true)
    add(certificate, as: PostgresIdentity.certificateFileName, in: directory, isPrivate: true)
  }

  private mutating func add(_ credentials: Credentials, as name: String, in directory: String) {
    add(credentials.authorityPEM, as: "authority.pem", in: directory)
    add(credentials.keyPEM, as: "\(name).key", in: directory, isPrivate: true)
    add(credentials.certificatePEM, as: "\(name).pem", in: directory)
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
