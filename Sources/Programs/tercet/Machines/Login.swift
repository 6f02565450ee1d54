import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct Login: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "login",
    abstract: "Makes you an admin of a cluster, through ssh to one of its managers.",
    discussion: """
      Writes the operator's directory, with a key that is made here. The user must be root, or run sudo without a \
      password. If you are an operator already, it records how ssh reaches this node, and replaces an admin's key \
      that has expired or ends within 30 days.

      Example:
        tercet login root@b.example.org
      """)

  @Argument(help: ArgumentHelp("The machine, as ssh takes it.", valueName: "user@host"))
  var destination: String

  @Option(
    name: .customLong("operator"),
    help: ArgumentHelp("Your name in the cluster. (default: your user name)", valueName: "name"))
  var operatorName: String?

  @Option(
    help: ArgumentHelp("An option for ssh, such as Port=2222; may be repeated.", valueName: "key=value"))
  var sshOption: [String] = []

  @Option(help: ArgumentHelp("How long to wait for the cluster.", valueName: "time"))
  var timeout = TimeLimit(duration: .seconds(30), description: "30s")

  @OptionGroup var cluster: ClusterOptions

  static var defaultName: String {
    ProcessInfo.processInfo.environment["USER"].flatMap { isValidName($0) && $0 != "root" ? $0 : nil }
      ?? "admin"
  }

  func validate() throws {
    try MachineCommand.check(destination: destination)
    guard operatorName.map(isValidName) != false else {
      throw ValidationError("--operator takes 1 to 63 letters, digits, -, _ or .")
    }
  }

  @concurrent
  func run() async throws {
    let home = OperatorHome.find(cluster.home)
    var known = try KnownMachines.read(in: home)
    let machine = try await MachineShell.connect(to: destination, options: sshOption)
    let survey = try await MachineSurvey.take(on: machine, toward: nil)
    guard let node = survey.facts["node"], let identity = survey.facts["cluster"] else {
      throw CommandFailure(
        .error, "\(destination) is not a node; name a manager, or see `tercet machine add`")
    }
    known.nodes[node] = .init(destination: destination, options: sshOption)
    var report = ["cluster": identity, "node": node, "directory": home.path]
    let gateways = SSHGateways(known.nodes, in: home)
    if !home.hasOperator {
      try home.prepare()
      report["name"] = try await join(
        as: operatorName ?? Self.defaultName, on: machine, home, through: gateways)
    } else if let ending = try await check(home, of: identity, through: gateways) {
      report["name"] = try await join(as: operatorName ?? ending.name, on: machine, home, through: gateways)
    }
    try known.save(in: home)
    let text =
      report["name"].map { "\(home.path) has your certificate as the admin \($0) of cluster \(identity)." }
      ?? "\(home.path) has an operator already, who now reaches \(node) as \(destination)."
    cluster.show(report, or: text)
    if known.nodes.count == 1, (try? home.read().managers.count) != 1 {
      cluster.say("If port 7443 is closed to you, log in at a second manager too, for when \(node) is down.")
    }
    Foundation.exit(0)
  }

  /// Returns the directory's key if it has to be replaced.
  private func check(_ home: OperatorHome, of identity: String, through gateways: SSHGateways) async throws
    -> OwnKey?
  {
    var configuration = try home.read()
    guard configuration.cluster == identity else {
      throw CommandFailure(
        .error,
        "\(home.path) is for the cluster \(configuration.cluster), not \(identity); name another with --home")
    }
    configuration.gateways = gateways
    let key = OwnKey(configuration)
    if key?.expiry.hasPassed == true { return key }
    do throws(ClientError) {
      let client = try OperatorClient(configuration)
      _ = try await client.status()
      // Only an admin may read the list.
      guard key?.endsSoon == true, (try? await client.access()) != nil else { return nil }
      return key
    } catch {
      throw CommandFailure(
        CommandFailure(error).code,
        "\(error)\nFor a new key, move \(home.path) away and run the command again.")
    }
  }

  /// Returns the admin's name.
  private func join(
    as name: String, on machine: MachineShell, _ home: OperatorHome, through gateways: SSHGateways
  )
    async throws
    -> String
  {
    let output = try await machine.change(
      .inviteAsRoot, "making your token", [name])
    guard let token = Facts(output)["token"].flatMap({ TokenText($0) }) else {
      throw CommandFailure(.error, "\(destination) has printed no token; try `tercetd invite NAME` there")
    }
    do {
      return try await Join.joinOperator(token, home, through: gateways, within: timeout).name
    } catch let failure as CommandFailure {
      let note =
        "\nIts tercetd must run, and a cluster from `tercet bootstrap` needs `tercet authority import`."
      throw CommandFailure(failure.code, (failure.message ?? "") + note)
    }
  }
}
