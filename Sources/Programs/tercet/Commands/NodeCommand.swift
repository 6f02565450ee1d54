import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct NodeCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Lists, labels, drains, activates, moves and removes nodes.",
    subcommands: [List.self, Label.self, Drain.self, Activate.self, Move.self, Remove.self, Forget.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the nodes with their state and labels.",
      discussion: "With --json, each node also reports the versions of the programs that it manages.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let list = try await client.nodes()
      AgeWarning.show(list.freshness)
      guard !cluster.json else {
        return Terminal.standardOutput.line(JSON.text(await addingPrograms(to: list, client)))
      }
      var table = TextTable([
        "node", "zone", "address", "health", "availability", "manager", "tasks", "labels",
      ])
      for node in list.nodes {
        table.add([
          node.name, node.zone, node.address, "\(node.health)", "\(node.availability)",
          node.isWorker == true ? "-" : node.isLeader ? "leader" : "follower",
          node.runsContainers ? "\(node.tasks)" : "-",
          node.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ", "),
        ])
      }
      Terminal.standardOutput.line(table.text)
    }

    /// Asks the nodes that are not lost, and warns of untested versions.
    private func addingPrograms(to list: NodeList, _ client: OperatorClient) async -> NodeList {
      let ready = client.nodes.filter { node in
        list.nodes.contains { $0.name == node.name && $0.health == .ready }
      }
      let answers = await withTaskGroup(of: NodeInspection?.self) { group in
        for node in ready { group.addTask { try? await client.inspect(node, probes: false, programs: true) } }
        return await group.reduce(into: [String: [ProgramVersion]]()) { answers, inspection in
          if let inspection { answers[inspection.node] = inspection.programs }
        }
      }
      var list = list
      for (index, node) in list.nodes.enumerated() {
        list.nodes[index].programs = answers[node.name]
        for warning in (answers[node.name] ?? []).compactMap({ $0.warning(on: node.name) }) {
          StandardError.line("tercet: warning: \(warning)")
        }
      }
      return list
    }
  }

  struct Label: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "label",
      abstract: "Sets or removes labels of a node, for placement constraints and preferences.",
      discussion: """
        The cluster keeps them until the node is forgotten. They override the labels in the node's tercetd.yaml. \
        Tasks whose constraints no longer fit the node move, and the command waits for them.

        Examples:
          tercet node label a disk=ssd rack=12
          tercet node label a --remove rack
        """)

    @Argument(help: "The node's name.", completion: .names(.node))
    var node: String

    @Argument(help: ArgumentHelp("A label to set; without `=` its value is empty.", valueName: "name=value"))
    var labels: [String] = []

    @Option(help: ArgumentHelp("A label to remove; may be repeated.", valueName: "name"))
    var remove: [String] = []

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      guard !labels.isEmpty || !remove.isEmpty else {
        throw ValidationError("name a label to set, such as disk=ssd, or one to --remove")
      }
    }

    var submittedNames: [(kind: NameKind, name: String?)] { [(.node, node)] }

    func run(with client: OperatorClient) async throws {
      let set = labels.map { text in
        Setting(String(text.prefix { $0 != "=" }), String(text.drop { $0 != "=" }.dropFirst()))
      }
      let effects = await SideEffects(node: node, client)
      try await Change(client: client, cluster: cluster, waiting: waiting, sideEffects: effects).make(
        .label(LabelChange(node: node, set: set, remove: remove)), interrupted: "the labels are changed"
      ) { AppliedGoal(index: $0.index) }
    }
  }
}
