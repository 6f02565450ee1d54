import ClusterAuthority
import Foundation

/// The files of a new cluster: one directory a manager, one for operators, one for the authority.
struct ClusterDirectory {
  /// Must not exist yet.
  let path: String
  let cluster: String
  let managers: [ManagerArgument]
  let operatorName: String
  let dataDirectory: String

  static let authorityName = "authority"
  static let operatorsName = "operator"

  /// Makes the authority, all certificates and configurations. The directory appears whole or not at all.
  ///
  /// - Throws: `CommandFailure`.
  func write() throws {
    guard !FileManager.default.fileExists(atPath: path) else {
      throw CommandFailure(
        .error, "\(path) exists and is not overwritten; name another directory with --output")
    }
    // Beside the target, so that the rename stays in one file system.
    let temporary = "\(path).\(getpid()).new"
    do {
      try writeAll(to: temporary)
      try FileManager.default.moveItem(atPath: temporary, toPath: path)
    } catch {
      try? FileManager.default.removeItem(atPath: temporary)
      if let error = error as? AuthorityError { throw CommandFailure(.error, error.description) }
      throw CommandFailure(.error, "\(path) cannot be made: \(error.localizedDescription)")
    }
  }

  private func writeAll(to root: String) throws {
    let authority = try Authority.create(cluster: cluster)
    try Self.makeDirectory(root)
    try Self.makeDirectory("\(root)/\(Self.authorityName)")
    try Self.write(try authority.certificatePEM, to: "\(root)/\(Self.authorityName)/authority.pem")
    try SecretFile.write(authority.keyPEM, to: "\(root)/\(Self.authorityName)/authority.key")
    for (ordinal, manager) in managers.enumerated() {
      let id = UInt64(ordinal + 1)
      let directory = "\(root)/\(manager.name)"
      try Self.writeCertificates(of: manager, id: id, from: authority, to: directory)
      let configuration = DaemonConfigurationText(
        cluster: cluster, manager: manager, managers: managers, dataDirectory: dataDirectory)
      try Self.write(configuration.text, to: "\(directory)/tercetd.yaml")
    }
    let directory = "\(root)/\(Self.operatorsName)"
    try Self.write(try authority.issueOperator(name: operatorName), as: "operator", to: directory)
    try Self.write(
      OperatorConfigurationText(
        cluster: cluster, operatorName: operatorName, managers: managers.map { .init($0) }
      ).text,
      to: "\(directory)/operator.yaml")
  }

  /// Makes a manager's directory with its own certificate and that of its Postgres.
  static func writeCertificates(
    of manager: ManagerArgument, id: UInt64, from authority: Authority, to directory: String
  ) throws {
    let own = try authority.issueManager(name: manager.name, id: id, addresses: [manager.address])
    let postgres = try authority.issuePostgres(node: manager.name, addresses: [manager.address])
    try write(own, as: "manager", to: directory)
    try PostgresCertificateFiles(directory: directory).write(postgres)
  }

  static func write(_ credentials: Credentials, as name: String, to directory: String) throws {
    try Self.makeDirectory(directory)
    try write(credentials.authorityPEM, to: "\(directory)/authority.pem")
    try write(credentials.certificatePEM, to: "\(directory)/\(name).pem")
    try SecretFile.write(credentials.keyPEM, to: "\(directory)/\(name).key")
  }

  private static func makeDirectory(_ path: String) throws {
    try FileManager.default.createDirectory(
      atPath: path, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
  }

  static func write(_ text: String, to path: String) throws {
    try Data(text.utf8).write(to: URL(fileURLWithPath: path))
  }
}
