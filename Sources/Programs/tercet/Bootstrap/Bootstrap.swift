import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct Bootstrap: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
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

  func validate() throws {
    guard Set(managers.map(\.name)).count == managers.count else {
      throw ValidationError("two managers have the same name")
    }
    guard Set(managers.map(\.address)).count == managers.count else {
      throw ValidationError("two managers have the same address")
    }
    let taken = [ClusterDirectory.authorityName, ClusterDirectory.operatorsName]
    if let manager = managers.first(where: { taken.contains($0.name) }) {
      throw ValidationError("a manager cannot be named \(manager.name): that directory name is reserved")
    }
    guard dataDirectory.hasPrefix("/"), !dataDirectory.contains(where: \.isWhitespace) else {
      throw ValidationError("--data-directory must be an absolute path without spaces")
    }
  }

  @concurrent
  func run() async throws {
    let identity = "\(cluster)-\(Self.randomDigits())"
    let path = output.count > 1 && output.hasSuffix("/") ? String(output.dropLast()) : output
    let directory = ClusterDirectory(
      path: path, cluster: identity, managers: managers, operatorName: operatorName,
      dataDirectory: dataDirectory)
    try directory.write()
    Terminal.standardOutput.line(json ? JSON.text(BootstrapReport(directory)) : Self.instructions(directory))
  }

  private static func randomDigits() -> String {
    let digits = String(UInt32.random(in: 0 ... .max), radix: 16)
    return String(repeating: "0", count: 8 - digits.count) + digits
  }

  private static func instructions(_ directory: ClusterDirectory) -> String {
    var table = TextTable(["copy", "to", "as"])
    for manager in directory.managers {
      table.add(["\(directory.path)/\(manager.name)/", manager.address, "/etc/tercet/"])
    }
    table.add(["\(directory.path)/\(ClusterDirectory.operatorsName)/", "operators' machines", "~/.tercet/"])
    let advice =
      directory.managers.count < 3
      ? "\nWith fewer than three managers the loss of one stops all changes.\n" : ""
    return """
      Cluster \(directory.cluster) is prepared.

      \(table.text)
      \(advice)
      Keep \(directory.path)/\(ClusterDirectory.authorityName)/ off these machines: its key issues certificates for managers and operators.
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

  init(_ directory: ClusterDirectory) {
    cluster = directory.cluster
    self.directory = directory.path
    managers = directory.managers.map(\.name)
  }
}
