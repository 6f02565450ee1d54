import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Quantities

struct ImageCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "image", abstract: "Sends images to the nodes, lists them and prunes them.",
    subcommands: [Push.self, List.self, Prune.self])

  struct NodeOption: ParsableArguments {
    @Option(
      name: .customLong("node"), help: ArgumentHelp("Only this node; may be repeated.", valueName: "name"),
      completion: .names(.node))
    var names: [String] = []
  }

  struct Push: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "push",
      abstract: "Sends local images to every node with a Docker engine, without a registry.",
      discussion: """
        Copies each image into TMPDIR (/var/tmp) with `docker save`, and sends each node the layers that it lacks. \
        Nothing restarts until the next `tercet deploy`. If a node does not get an image, it is named and the exit \
        code is 1. `tercet deploy --build` builds, sends and deploys in one step.

        Examples:
          docker build -t shop/web . && tercet image push shop/web && tercet deploy stack.yml
          tercet image push shop/web:2 shop/worker:2 --node b
        """)

    @Argument(help: ArgumentHelp("The images, such as shop/web:2.", valueName: "image"))
    var names: [String]

    @OptionGroup var nodes: NodeOption
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let engines = try await EngineNodes(named: nodes.names, client)
      // A misspelled name ends the command before anything is sent.
      var images: [LocalImage] = []
      for name in names { images.append(try await LocalImage(named: name)) }
      Interrupt.announce("the push is interrupted; some nodes may have the image")
      var failures: [String] = []
      for image in images {
        warnOfOtherArchitectures(than: image, among: engines)
        let report = await ImagePush(image, to: engines, isSilent: cluster.json).run()
        if cluster.json { Terminal.standardOutput.line(JSON.text(report)) }
        do {
          try EngineNodes.check(
            report.failures, "\(image.name) did not reach every node; push it again later")
        } catch let failure as CommandFailure {
          failures.append(failure.message ?? image.name)
        }
      }
      if !failures.isEmpty { throw CommandFailure(.error, failures.joined(separator: "\n")) }
    }

    private func warnOfOtherArchitectures(than image: LocalImage, among engines: EngineNodes) {
      for node in engines.nodes {
        guard let needed = node.imageArchitecture, let own = image.architecture, own != needed else {
          continue
        }
        StandardError.line(
          "tercet: warning: \(image.name) is for \(own), and node \(node.name) is \(needed); "
            + "unless it has both platforms, build it with `--platform linux/\(needed)`")
      }
    }
  }

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists each node's images that Tercet fetched or that a service uses.")

    @OptionGroup var nodes: NodeOption
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let (lists, failures) = try await EngineNodes(named: nodes.names, client).ask {
        try await client.storedImages(at: $0)
      }
      show(lists.map(\.value), json: cluster.json, otherwise: "no images")
      try EngineNodes.check(failures, "the images of some nodes are missing")
    }
  }

  struct Prune: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "prune",
      abstract: "Removes unused images that Tercet pulled or received by a push.",
      discussion: """
        Keeps the images that services run or can roll back to, and all that Tercet did not fetch. A pushed image \
        that is not deployed yet is unused. Nodes also prune by themselves, by default after a day.
        """)

    @OptionGroup var nodes: NodeOption
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let (lists, failures) = try await EngineNodes(named: nodes.names, client).ask {
        try await client.pruneImages(at: $0)
      }
      if !cluster.json, lists.contains(where: { !$0.value.images.isEmpty }) {
        Terminal.standardOutput.line("removed:")
      }
      show(lists.map(\.value), json: cluster.json, otherwise: "nothing to remove")
      try EngineNodes.check(failures, "some nodes were not pruned")
    }
  }

  private static func show(_ lists: [ImageList], json: Bool, otherwise empty: String) {
    let images = lists.flatMap(\.images).sorted {
      ($0.names.first ?? "", $0.id, $0.node) < ($1.names.first ?? "", $1.id, $1.node)
    }
    guard !json else { return Terminal.standardOutput.line(JSON.text(ImageList(images: images))) }
    var table = TextTable(["image", "id", "node", "size", "source", "services"])
    for image in images {
      table.add([
        image.names.map { String($0.prefix { $0 != "@" }) }.joined(separator: ", "), ImagePin.short(image.id),
        image.node, SizeText(bytes: image.bytes).description, "\(image.source)",
        image.services.joined(separator: ", "),
      ])
    }
    Terminal.standardOutput.line(images.isEmpty ? empty : table.text)
  }
}
