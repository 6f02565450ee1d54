import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation

struct Bootstrap: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bootstrap",
    abstract: "Generates a new cluster's certificates and configuration files.",
    discussion: """
      Writes one directory for each manager, one for operators, and one for the cluster's certificate \
      authority. Nothing is started or sent anywhere: copy each directory to its machine.

      Example:
        tercet bootstrap --output shop --cluster shop --operator ana \\
          --manager a@a=10.0.1.10 --manager b@b=10.0.2.10 --manager c@c=10.0.3.10
      """)

  @Option(help: ArgumentHelp("The directory to create; it must not exist.", valueName: "directory"))
  var output: String

  @Option(help: "The cluster's name; eight hexadecimal digits are added to make it unique.")
  var cluster: String

  @Option(
    name: .customLong("manager"),
    help: ArgumentHelp(
      "A manager, its zone and its IP address; once for each. Three in three zones survive the loss of one.",
      valueName: "name@zone=address"))
  var managers: [ManagerArgument]

  @Option(name: .customLong("operator"), help: "The name of the first operator, as the history will show it.")
  var operatorName = "admin"

  @Option(help: ArgumentHelp("The managers' data directory.", valueName: "path"))
  var dataDirectory = "/var/lib/tercet"

  @Flag(help: "Print a JSON document.")
  var json = false

  private static let authorityName = "authority"
  private static let operatorsName = "operator"

  func validate() throws {
    guard Set(managers.map(\.name)).count == managers.count else {
      throw ValidationError("two managers have the same name")
    }
    guard Set(managers.map(\.address)).count == managers.count else {
      throw ValidationError("two managers have the same address")
    }
    let taken = [Self.authorityName, Self.operatorsName]
    if let manager = managers.first(where: { taken.contains($0.name) }) {
      throw ValidationError("a manager cannot be named \(manager.name): that directory name is reserved")
    }
    guard dataDirectory.hasPrefix("/"), !dataDirectory.contains(where: \.isWhitespace) else {
      throw ValidationError("--data-directory must be an absolute path without spaces")
    }
  }

  @concurrent
  func run() async throws {
    let identity = "\(cluster)-\(randomSecret().prefix(8))"
    let path = output.count > 1 && output.hasSuffix("/") ? String(output.dropLast()) : output
    try NewFiles.check(output: path)
    try files(of: identity).write(output: path)
    let report = BootstrapReport(cluster: identity, directory: path, managers: managers.map(\.name))
    Terminal.standardOutput.line(json ? JSON.text(report) : instructions(for: identity, in: path))
  }

  private func files(of identity: String) throws -> NewFiles {
    let authority = try Authority.create(cluster: identity)
    let members = zip(managers, UInt64(1)...).map { $0.member(id: $1) }
    var files = NewFiles()
    try files.addAuthority(authority, in: Self.authorityName)
    for member in members {
      let configuration = DaemonConfigurationText(
        cluster: identity, node: member, membership: .foundingManager, managers: members,
        dataDirectory: dataDirectory)
      try files.addManager(configuration, from: authority, in: member.name)
    }
    files.addOperator(
      .init(cluster: identity, operatorName: operatorName, managers: members.map(\.operatorsEndpoint)),
      try authority.issueOperator(name: operatorName), in: Self.operatorsName)
    return files
  }

  private func instructions(for identity: String, in path: String) -> String {
    var table = TextTable(["copy", "to", "as"])
    for manager in managers {
      table.add(["\(path)/\(manager.name)/", manager.address, "/etc/tercet/"])
    }
    table.add(["\(path)/\(Self.operatorsName)/", "operators' machines", "~/.tercet/"])
    let advice =
      managers.count < 3
      ? "\nWith fewer than three managers the loss of one stops all changes.\n" : ""
    return """
      Cluster \(identity) is prepared.

      \(table.text)
      \(advice)
      Keep \(path)/\(Self.authorityName)/ off these machines: its key issues certificates for managers and operators.
      List the programs to manage in each tercetd.yaml, then start all managers: systemctl start tercetd
      """
  }
}

/// The output of `tercet bootstrap --json`.
private struct BootstrapReport: Encodable {
  let cluster: String
  let directory: String
  let managers: [String]

  private enum CodingKeys: String, CodingKey {
    case cluster, managers
    case directory = "folder"
  }
}
