import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation

struct ManagerCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "manager",
    abstract: "Lists, adds, replaces and removes managers.",
    subcommands: [List.self, Add.self, Replace.self, Remove.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(commandName: "ls", abstract: "Lists the managers.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await cluster.currentStatus(client)
      guard !cluster.json else { return Terminal.standardOutput.line(JSON.text(status.managers)) }
      var table = TextTable(["id", "manager", "zone", "part", "applied", "remark"])
      for manager in status.managers {
        let remark = manager.awaitsThirdManager == true ? "votes once there are three managers" : ""
        table.add([
          manager.id.map(String.init) ?? "-", manager.name, manager.zone, manager.part.map { "\($0)" } ?? "-",
          manager.appliedIndex.map(String.init) ?? "-",
          manager.diagnostic ?? (manager.reachable ? remark : "not reachable from \(status.answeredBy)"),
        ])
      }
      Terminal.standardOutput.line(table.text)
    }
  }

  struct Add: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "add",
      abstract: "Adds a manager.",
      discussion: """
        Writes the manager's directory and adds it to the cluster. It replicates the log first, and votes \
        once it has caught up. Run three or five managers: of two only one votes, and four tolerate no more \
        failures than three. \
        `tercet token create manager` does this without the authority's directory.

        Example:
          tercet manager add d@c=10.0.3.11 --authority shop/authority --output shop/d
        """)

    @Argument(help: ArgumentHelp("The manager, its zone and its IP address.", valueName: "name@zone=address"))
    var manager: ManagerArgument

    @OptionGroup var directory: JoiningOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await cluster.currentStatus(client)
      guard !status.managers.contains(where: { $0.name == manager.name }) else {
        throw CommandFailure(
          .error,
          "there is a manager \(manager.name); `tercet manager replace \(manager.name)` puts one in its place"
        )
      }
      try await directory.add(manager, to: status, with: client, cluster: cluster)
    }
  }

  struct Replace: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "replace",
      abstract: "Replaces a manager that has lost its disk.",
      discussion: """
        Writes the new manager's directory, with a new ID, and adds it to the cluster. It replicates the \
        log, and replaces the old manager once it has caught up. The machine's containers and servers keep \
        running.

        Example:
          tercet manager replace a --authority shop/authority --output shop/a-2
        """)

    @Argument(help: "The manager's name.", completion: .names(.node))
    var name: String

    @Option(help: "The new manager's IP address, if it differs.")
    var address: String?

    @OptionGroup var directory: JoiningOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await cluster.currentStatus(client)
      let old = try status.manager(named: name)
      guard let address = address ?? status.nodes.first(where: { $0.name == name })?.address else {
        throw CommandFailure(
          .error, "the cluster does not know where \(name) is; give its address with --address")
      }
      guard let manager = ManagerArgument(argument: "\(name)@\(old.zone)=\(address)") else {
        throw CommandFailure(.error, "\(address) is not an IP address")
      }
      try await directory.add(manager, replacing: old.id, to: status, with: client, cluster: cluster)
    }
  }

  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove",
      abstract: "Removes a manager, or cancels its addition.",
      discussion: """
        Refused unless a majority of the remaining managers is reachable, and while the node has a database's \
        primary. Drain it first. It is cut off from the cluster network and from replication, and keeps its \
        data. `tercet machine remove` also stops its programs and forgets it.

        Example:
          tercet node drain d && tercet manager remove d
        """)

    @Argument(help: "The manager's name.", completion: .names(.node))
    var name: String

    @Option(help: "The manager's ID, if two have the same name; see `tercet manager ls`.")
    var id: UInt64?

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await cluster.currentStatus(client)
      let manager = try status.manager(named: name, id: id)
      try await cluster.submit(
        .removeManager(id: manager.id ?? 0), with: client,
        saying:
          "\(name) is being removed; when `tercet manager ls` does not show it any more, stop its tercetd "
          + "and run `tercet node forget \(name)`")
    }
  }
}

/// The options for writing a new manager's directory.
struct JoiningOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("The authority's directory, from `init` or `bootstrap`.", valueName: "directory"))
  var authority: String

  @Option(
    help: ArgumentHelp("The new manager's directory to create; it must not exist.", valueName: "directory"))
  var output: String

  @Option(help: ArgumentHelp("The new manager's data directory.", valueName: "path"))
  var dataDirectory = "/var/lib/tercet"

  /// Makes the directory, submits the change, and prints the remaining manual steps.
  ///
  /// - Parameter old: the ID of the manager that is replaced.
  func add(
    _ manager: ManagerArgument, replacing old: UInt64? = nil, to status: ClusterStatus,
    with client: OperatorClient, cluster: ClusterOptions
  ) async throws {
    try await client.requireMinimumLevel()
    guard let id = status.nextManagerID else {
      throw CommandFailure(.error, "nothing was changed: the cluster has no unused manager ID")
    }
    let member = manager.member(id: id)
    let managers = (try status.members(without: old) + [member]).sorted { $0.id < $1.id }
    let configuration = DaemonConfigurationText(
      cluster: status.cluster, node: member, membership: .joiningManager, managers: managers,
      dataDirectory: dataDirectory)
    try NewFiles.check(output: output)
    var files = NewFiles()
    try files.addManager(configuration, from: Authority.read(from: authority, of: status.cluster))
    try files.write(output: output)
    do {
      let reply = try await client.submit(
        old.map { .replaceManager(id: $0, by: member) } ?? .addManager(member))
      cluster.show(reply, or: instructions(for: member))
    } catch {
      // Leave no certificate behind for an ID that the cluster refused.
      if case .refused = error { try? FileManager.default.removeItem(atPath: output) }
      throw error
    }
  }

  private func instructions(for manager: ManagerMember) -> String {
    """
    \(manager.name) may join as manager \(manager.id). On \(manager.address):
      stop tercetd, and move /etc/tercet and the old data directory \(dataDirectory) away if they exist;
      copy \(output)/ to /etc/tercet/, and copy the managed programs' sections from the old tercetd.yaml;
      start tercetd.
    `tercet manager ls` shows its progress.
    """
  }
}

extension ClusterOptions {
  /// The status from a participating manager: a quarantined one knows nothing about the others.
  ///
  /// - Throws: `ClientError`, `CommandFailure`.
  fileprivate func currentStatus(_ client: OperatorClient) async throws -> ClusterStatus {
    var status = try await client.status()
    for name in status.managers.map(\.name) where !(status.takesPart ?? status.isCurrent) && manager == nil {
      var options = self
      options.manager = name
      guard let other = try? options.client() else { continue }
      status = (try? await other.status()) ?? status
    }
    guard status.takesPart ?? status.isCurrent || manager != nil else {
      throw CommandFailure(.noQuorum, "no manager that can be reached takes part; see `tercet status`")
    }
    return status
  }
}

extension ClusterStatus {
  /// - Throws: `CommandFailure` if no manager has the name, or several do and no ID is given.
  fileprivate func manager(named name: String, id: UInt64? = nil) throws -> Manager {
    let found = managers.filter { $0.name == name && (id == nil || $0.id == id) }
    guard let first = found.first, first.id != nil else {
      let names = managers.map(\.name).joined(separator: ", ")
      throw CommandFailure(.error, "there is no such manager \(name); there are \(names)")
    }
    guard found.count == 1 else {
      let ids = found.compactMap(\.id).map(String.init).joined(separator: " and ")
      throw CommandFailure(
        .error,
        "\(name) is the name of \(ids): a change is under way. Wait for it, or remove the one that joins with --id"
      )
    }
    return first
  }

  fileprivate func members(without old: UInt64?) throws -> [ManagerMember] {
    try managers.filter { $0.id != old }.map { manager in
      guard let id = manager.id,
        let address = manager.address ?? nodes.first(where: { $0.name == manager.name })?.address
      else {
        throw CommandFailure(.error, "the cluster has not heard where \(manager.name) is; start it first")
      }
      return ManagerMember(id: id, name: manager.name, zone: manager.zone, address: address)
    }
  }
}
