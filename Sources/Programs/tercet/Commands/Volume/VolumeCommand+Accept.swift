import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension VolumeCommand {
  struct Accept: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "accept",
      abstract: "Declares that the files on a node are the volume's valid data.",
      discussion: """
        A node starts no container on a directory that is not the one that the cluster has recorded, and reports \
        volume_mismatch. Look at the copies with `tercet volume ls`, and choose a way out:

        - Its disk is not mounted: mount it. Nothing has to be accepted.
        - The data is lost: run `tercet backup restore STACK/VOLUME --in-place`.
        - Another node has a newer copy: accept that with --node. The services move there, so name all of their volumes.
        - A recovery of the managers has lost the volume's sharing: its newer files are in the database. Deploy it with \
        `x-shared`, the same key and a new `name:`. Nothing has to be accepted.
        - A copy that was set aside is the right one: scale the services to 0, rename it to the volume's directory, and \
        accept the volume on that node.
        - A deploy was refused because several nodes have data in a new volume: accept one of them with --node.
        - You have replaced the files, or the services may start empty: accept the volume.

        No file is copied or deleted. The command waits until the services are ready.

        Examples:
          tercet volume accept shop/uploads
          tercet volume accept shop/uploads shop/index --node b
        """)

    @Argument(help: ArgumentHelp("STACK/VOLUME, Docker's name or a host path.", valueName: "volume"))
    var volumes: [String]

    @Option(
      help: ArgumentHelp("The node with the data; the volume's own if left out.", valueName: "name"),
      completion: .names(.node))
    var node: String?

    @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
    var isConfirmed = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if let node { _ = try await EngineNodes(named: [node], client) }
      var list = try await client.volumes()
      for name in volumes {
        guard let shared = (try? list.volume(named: name))?.shared, shared.inDatabase else { continue }
        throw CommandFailure(
          .error,
          "nothing was changed: the files of volume \(shared.name) are in database \(shared.database), and on no "
            + "single node; see `tercet db status \(shared.database)` and `tercet backup restore \(shared.database)`"
        )
      }
      let unknown = volumes.filter { node != nil && !list.has(volumeNamed: $0) }
      let known = volumes.filter { !unknown.contains($0) }
      list.volumes = []
      if !known.isEmpty { list = try await client.survey(volumes: known, measuringFor: isConfirmed ? 0 : 5) }
      let choices = try list.volumes.map { (volume: $0, node: try chosenNode(of: $0)) }
      let new = try await newVolumes(named: unknown, client)
      if !isConfirmed {
        let facts =
          choices.map { list.consequence(ofAccepting: $0.volume, on: $0.node) } + new.map(\.consequence)
        try Question.confirm(facts.joined(separator: " ").escapingControls + " Accept that?")
      }
      let orders = choices.map { AcceptOrder(source: $0.volume.source, node: $0.node) } + new.map(\.order)
      guard let last = orders.last else { return }
      for order in orders.dropLast() {
        _ = try await client.submit(.acceptVolume(order))
        cluster.say("\(order.source) is accepted".escapingControls)
      }
      let users = Set(list.volumes.flatMap { $0.writers + $0.readers }).sorted()
      try await Change(client: client, cluster: cluster, waiting: waiting).make(
        .acceptVolume(last), interrupted: "the data is accepted, and its services start; see `tercet ps`"
      ) { ServicesGoal(index: $0.index, names: users) }
    }

    /// The volumes that the cluster has no record of, as after a deploy that was refused for their copies.
    private func newVolumes(named names: [String], _ client: OperatorClient) async throws
      -> [(order: AcceptOrder, consequence: String)]
    {
      guard let node, !names.isEmpty else { return [] }
      let sources = names.map(VolumeList.source(named:))
      let filled = try await FilledVolumes(
        among: sources.filter(VolumeSpecification.isValid(source:)), client)
      return try zip(names, sources).map { name, source in
        let holders = filled.nodes(withFilesIn: source)
        guard VolumeSpecification.isValid(source: source), !holders.isEmpty || !filled.lostNodes.isEmpty
        else {
          throw CommandFailure(.error, "there is no volume \(name); see `tercet volume ls`")
        }
        let content =
          holders.contains(node)
          ? "has the files on node \(node)"
          : filled.answers[node] == nil
            ? "has whatever is on node \(node), which did not answer" : "starts empty on node \(node)"
        let others = holders.filter { $0 != node }.map { " Its copy on node \($0) is not used." }
        return (AcceptOrder(source: source, node: node), "\(source) \(content)." + others.joined())
      }
    }

    private func chosenNode(of volume: VolumeList.Volume) throws -> String {
      if let chosen = node ?? (volume.nodes.count == 1 ? volume.nodes[0] : nil) { return chosen }
      let places = volume.nodes.isEmpty ? "no node" : volume.nodes.joined(separator: " and ")
      throw CommandFailure(
        .error, "nothing was changed: volume \(volume.name) is on \(places); name one with --node")
    }
  }
}

extension VolumeList {
  fileprivate func has(volumeNamed text: String) -> Bool {
    volumes.contains { $0.name == text || $0.source == Self.source(named: text) }
  }

  func consequence(ofAccepting volume: Volume, on node: String) -> String {
    let filled = (volume.copies ?? []).filter { $0.kind == .volume && $0.path != nil && !$0.isEmpty }
    let content =
      filled.first { $0.node == node }.map { "has the files on node \(node) (\($0.size))" }
      ?? (unreachable?[node] == nil
        ? "starts empty on node \(node)" : "has whatever is on node \(node), which did not answer")
    let left = volume.nodes.contains(node) ? [] : volume.nodes
    let newer = filled.filter { $0.node != node && volume.isNewer($0) == true }.map(\.node)
    return "\(volume.name) \(content)."
      + left.map { " Its copy on node \($0) is no longer used." }.joined()
      + (volume.shared.map { " These files replace any in database \($0.database), which may be newer." }
        ?? "")
      + newer.filter { !left.contains($0) }.map { " Node \($0) has a newer copy." }.joined()
  }
}
