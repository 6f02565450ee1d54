import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct MachineCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "machine", abstract: "Adds, upgrades and removes machines, over ssh.",
    subcommands: [Add.self, Upgrade.self, Remove.self])

  static func check(destination: String) throws {
    guard destination.isEmpty || destination.contains(where: \.isWhitespace) else { return }
    throw ValidationError("name the machine as ssh takes it, such as root@a.example.org")
  }

  /// The options of `add` and `upgrade`.
  struct Common: ParsableArguments {
    @Option(
      help: ArgumentHelp("An option for ssh, such as Port=2222; may be repeated.", valueName: "key=value"))
    var sshOption: [String] = []

    @Option(
      help: ArgumentHelp(
        "How long to wait for apt's lock, and for the cluster at each step.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(120), description: "2m")
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "add",
      abstract: "Makes a Debian machine a node. The first one founds the cluster.",
      discussion: """
        Checks the machine, installs the packages and the servers that it lacks, and joins it. The user must be root, \
        or run sudo without a password. Without an operator's directory, it founds a cluster and writes one. After \
        an interruption or an error, run the same command again.

        Without --packages, the machine gets those that a manager has installed, or else this machine.

        Examples:
          tercet machine add root@a.example.org --zone a --packages packages
          tercet machine add root@b.example.org --zone b
          tercet machine add admin@c.example.org --zone c --witness
          tercet machine add root@d.example.org --zone b --replace b
        """)

    @Argument(help: ArgumentHelp("The machine, as ssh takes it.", valueName: "user@host"))
    var destination: String

    @Option(help: "The machine's zone.")
    var zone: String

    @Flag(
      help:
        "A manager without tasks or databases. It holds every secret, orders certificates and sends alerts.")
    var witness = false

    @Flag(help: "A node that runs tasks, and neither votes nor holds databases.")
    var worker = false

    @Option(help: "The node's name. (default: the host name)")
    var name: String?

    @Option(help: ArgumentHelp("Take the name and the place of a dead node.", valueName: "node"))
    var replace: String?

    @Option(
      help: ArgumentHelp(
        "The address at which other nodes reach it. (default: its own, or behind NAT that of its host name)",
        valueName: "ip"))
    var address: String?

    @Option(help: ArgumentHelp("Behind 1:1 NAT, its own address, if it has several.", valueName: "ip"))
    var bindAddress: String?

    @Flag(help: "Install Varnish too, and connect it to Tercet.")
    var varnish = false

    @Option(
      help: ArgumentHelp(
        "A network that may purge and read health checks and metrics on port 7480; may be repeated.",
        valueName: "cidr"))
    var allow: [String] = []

    @Option(name: .customLong("cluster"), help: ArgumentHelp("The name of a new cluster.", valueName: "name"))
    var clusterName = "tercet"

    @Option(
      name: .customLong("operator"),
      help: ArgumentHelp("Your name as a new cluster's admin. (default: your user name)", valueName: "name"))
    var operatorName: String?

    @OptionGroup var packages: PackageOptions
    @OptionGroup var common: Common
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if witness, worker { throw ValidationError("a worker does not vote, and cannot be a witness") }
      try MachineCommand.check(destination: destination)
      if let replace, let name, name != replace {
        throw ValidationError("a replacement keeps the node's name; leave out --name")
      }
      for (option, text) in [
        ("--name", name), ("--cluster", clusterName), ("--operator", operatorName),
      ]
      where text.map(isValidName) == false {
        throw ValidationError("\(option) takes 1 to 63 letters, digits, -, _ or .")
      }
      if let bindAddress, NodeOptions.canonical(bindAddress) == nil {
        throw ValidationError("--bind-address must be an IP address")
      }
      // The machine's own command would refuse them only after the installation.
      try NodeOptions.check(zone: zone, address: address, allow: allow, witness: witness, varnish: varnish)
    }

    @concurrent
    func run() async throws {
      var addition = try await MachineAddition(self)
      let report = try await addition.finish()
      cluster.show(report, or: report.text)
      Foundation.exit(0)
    }
  }

  struct Upgrade: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "upgrade",
      abstract: "Upgrades Tercet on every node, one at a time or all at once.",
      discussion: """
        The order is workers, witnesses, the databases' secondaries, and their primaries. Containers and databases \
        keep running. It needs a healthy cluster, and stops at the first problem; run it again to continue. Read the \
        manual's upgrading.md first. It also installs the programs that a node lacks, such as restic.

        The last manager's upgrade raises the cluster's feature level if the new version has a higher one. After that, \
        no node can be downgraded. The command announces this step, and --stop-before-last-manager leaves it out.

        A cluster of 0.5.0 or earlier is refused: upgrade it to 0.6.0 first, or use --all-at-once. That copies and \
        checks the packages on all nodes, and then restarts all daemons together. The sites keep serving, but nothing \
        fails over meanwhile, and there is no way back. If it stops, run it again to finish.

        Without --packages, the nodes get those that are installed on this machine.

        Examples:
          tercet machine upgrade --packages packages
          tercet machine upgrade --packages packages --stop-before-last-manager
          tercet machine upgrade --packages packages --all-at-once
          tercet machine upgrade --packages https://apt.example.org/tercet --key tercet.asc
        """)

    @Option(help: "The ssh user of nodes that were not added from this operator's directory.")
    var user = "root"

    @Flag(help: "Upgrade all nodes but the last manager, so that they can still be downgraded.")
    var stopBeforeLastManager = false

    @Flag(help: "Restart all nodes' daemons together, as an upgrade from 0.5.0 or earlier needs.")
    var allAtOnce = false

    @OptionGroup var packages: PackageOptions
    @OptionGroup var common: Common
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if allAtOnce, stopBeforeLastManager {
        throw ValidationError("--all-at-once cannot be combined with --stop-before-last-manager")
      }
    }

    func run(with client: OperatorClient) async throws {
      let upgrade = MachineUpgrade(options: self, client: client)
      let report = try await allAtOnce ? upgrade.allAtOnce() : upgrade.oneAtATime()
      cluster.show(report, or: report.text)
    }
  }
}
