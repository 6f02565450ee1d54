import APIClient
import APIDocuments
import ArgumentParser
import Foundation

extension MachineCommand {
  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove",
      abstract: "Takes a machine out of the cluster, and cleans it. Its data stays.",
      discussion: """
        Drains the node, revokes its certificate and forgets it. Then it stops Tercet's containers and servers on the \
        machine, undoes its network setup, and deletes its keys. Database files, volumes and packages stay.

        A dead machine is only taken out. If it returns, or after an error, run the same command again.

        Examples:
          tercet machine remove b
          tercet machine remove admin@b.example.org
        """)

    /// Property names are the JSON keys.
    struct Report: Encodable {
      var name: String
      /// False if ssh did not reach the machine, or its containers and network setup remain.
      var cleaned: Bool
      /// The value of `ClusterStatus.Redundancy.warning`.
      var warning: String?
    }

    @Argument(
      help: ArgumentHelp("The node's name, or user@host.", valueName: "node"), completion: .names(.node))
    var target: String

    @Option(
      help: ArgumentHelp("An option for ssh, such as Port=2222; may be repeated.", valueName: "key=value"))
    var sshOption: [String] = []

    @Option(help: ArgumentHelp("How long to wait for the cluster at each step.", valueName: "time"))
    var timeout = TimeLimit.tenMinutes

    @OptionGroup var cluster: ClusterOptions

    private typealias Machine = (shell: MachineShell, survey: MachineSurvey)

    func validate() throws { try MachineCommand.check(destination: target) }

    func run(with first: OperatorClient) async throws {
      let home = OperatorHome.find(cluster.home)
      var known = try KnownMachines.read(in: home)
      _ = try await first.access()
      try await first.requireMinimumLevel()
      let (found, machine) = try await find(known, in: try await first.status(isCurrent: true))
      let status = try await first.status(isCurrent: true)
      let name = found ?? target
      // A repetition finds neither a node nor a record.
      let wasCleaned = found == nil && machine?.survey.facts["left"] == status.cluster
      if target.contains("@"), !wasCleaned,
        let doubt = status.doubt(about: target, as: found, machine?.survey)
      {
        throw CommandFailure(.error, "\(doubt). Nothing was changed")
      }
      let client = try self.client(avoiding: name, in: status, home)
      Interrupt.announce("the present step continues; run the same command again to finish")
      let hasSuccessor = machine.map { status.hasSuccessor(of: $0.survey) } ?? false
      guard !hasSuccessor || target != name else {
        throw CommandFailure(
          .error, "the recorded machine of \(name) was replaced; name the old or the new one as user@host")
      }
      if !hasSuccessor, status.lists(name) {
        try await NodeRetirement(name: name, client: client, options: cluster, timeout: timeout).run()
      } else if !hasSuccessor, machine?.survey.facts["role"] == "worker" {
        try await client.revokeWorkerIfKnown(name)
      }
      var cleaned = machine != nil
      if let (shell, survey) = machine, survey.isConfigured {
        cleaned = try await MachineCleaning(machine: shell, home: home, options: cluster).run()
      }
      let dropsRecord = machine != nil && !hasSuccessor
      if dropsRecord, known.nodes.removeValue(forKey: name) != nil { try known.save(in: home) }
      let warning = try await client.status(isCurrent: true).redundancy?.warning
      let again = known.nodes[name] == nil ? "USER@HOST" : name
      let text =
        machine.map {
          "\($0.shell.name) is out of the cluster, and \(cleaned ? "clean" : "partly clean"). Its database files and volumes are kept."
        }
        ?? "\(name) is out of the cluster. If its machine returns, clean it with `tercet machine remove \(again)`."
      let report = Report(name: name, cleaned: cleaned, warning: warning)
      cluster.show(report, or: text + (warning.map { "\n" + $0 } ?? ""))
    }

    /// The machine is nil if the node is lost, and ssh does not lead to it.
    private func find(_ known: KnownMachines, in status: ClusterStatus) async throws -> (String?, Machine?) {
      let isDestination = target.contains("@")
      let name: String? =
        isDestination ? known.nodes.first(where: { $0.value.destination == target })?.key : target
      let node = status.nodes.first { $0.name == name }
      let recorded = name.flatMap { known.nodes[$0] }
      let address = node?.address ?? status.managers.first { $0.name == name }?.address
      guard let destination = isDestination ? target : recorded?.destination ?? address.map({ "root@\($0)" })
      else {
        let names = status.nodes.map(\.name).joined(separator: ", ")
        throw CommandFailure(
          .error, "there is no node \(target); name one of \(names), or a machine as user@host")
      }
      cluster.say("\(destination): checking the machine")
      do {
        let shell = try await MachineShell.connect(
          to: destination, options: sshOption + (recorded?.options ?? []))
        let survey = try await MachineSurvey.take(on: shell, toward: nil)
        // The machine was cleaned, or installed anew.
        if !survey.isConfigured, node?.health != .ready, isDestination || recorded != nil {
          return (name, (shell, survey))
        }
        guard survey.facts["cluster"] == status.cluster, let own = survey.facts["node"],
          isDestination || own == name
        else {
          throw CommandFailure(
            .error, "\(destination) is not \(name.map { "node \($0)" } ?? "a node") of this cluster")
        }
        return (own, (shell, survey))
      } catch let failure as CommandFailure {
        guard let name, node?.health != .ready else {
          let other = isDestination ? "a dead machine by its node" : "the machine as user@host"
          throw CommandFailure(.error, "\(failure.message ?? ""). Nothing was changed; you can name \(other)")
        }
        cluster.say("\(name): cannot be cleaned: \(failure.message ?? "")")
        return (name, nil)
      }
    }

    /// A removed manager knows nothing of its own removal.
    private func client(avoiding name: String, in status: ClusterStatus, _ home: OperatorHome) throws
      -> OperatorClient
    {
      if URL(filePath: home.path).resolvingSymlinksInPath().path == OperatorHome.founderPath,
        (try? NodeFiles(directory: NodeOptions.usualDirectory))?.name == name
      {
        throw CommandFailure(
          .error, "your key would be deleted with \(name); use `tercet login` on another machine")
      }
      let other = status.managers.first { $0.name != name && $0.reachable }
      return try OperatorClient(try home.read(), beginningWith: other?.name)
    }
  }
}

extension ClusterStatus {
  func lists(_ name: String) -> Bool {
    nodes.contains { $0.name == name } || managers.contains { $0.name == name }
  }
}
