import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct ClusterStateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Changes the cluster's settings, exports and imports its content, and recovers it.",
    discussion: """
      Examples:
        tercet cluster settings tolerance=600ms
        tercet cluster export shop.export
        tercet cluster import shop.export --authority shop/authority
        tercet cluster recover --from /mnt/backups/tercet
      """,
    subcommands: [
      Settings.self, ClusterBackupCommand.self, Export.self, Import.self, Recover.self, Confirm.self,
      Resume.self,
    ])

  struct Import: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "import",
      abstract: "Creates the secrets and configs of an export, and deploys its stacks.",
      discussion: """
        It enables the cluster network if the export had it. Without --stack, it restores the cluster's settings and \
        receivers. Databases and their shared volumes start empty, and services whose volumes have \
        `x-backup` wait: restore both with `tercet backup restore`, or use `tercet cluster recover`. A new stack \
        whose jobs could use an empty database stays stopped until `tercet cluster resume`. The command gives \
        the other services up to two minutes, and names those that do not serve. It can be repeated after an \
        interruption.
        """)

    @Argument(
      help: "The file that `tercet cluster export` wrote, or - for standard input.", completion: .file())
    var file: String
    @OptionGroup var source: ImportOptions
    @Flag(help: "Only check the file, and list its content.")
    var dryRun = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let importer = try source.importer(of: try await source.open(file, client, cluster), client)
      var summary = ExportSummary(importer.export)
      if !dryRun {
        let effects = await SideEffects(stacks: importer.export.stacks.map(\.name), client)
        try await importer.check()
        try await RecoveryImages(of: importer.export, client).check()
        func progress(_ line: String) { if !cluster.json { StandardError.line(line) } }
        try await importer.prepare(progress: progress)
        let held = try await importer.holdStacksWithJobs()
        try await importer.deploy(progress: progress)
        for stack in held {
          StandardError.line(
            "tercet: stack \(stack) is stopped, so that its jobs do not run on an empty database; restore its "
              + "data, then run `tercet cluster resume \(stack)`")
        }
        if !waiting.detach {
          Interrupt.announce("the export is imported, and its stacks start; see `tercet status`")
          let change = Change(
            client: client, cluster: cluster, waiting: waiting, followUp: "tercet status",
            sideEffects: effects)
          let index = try await client.status(isCurrent: true).appliedIndex
          summary.remaining = try await change.awaitResult(of: AppliedGoal(index: index)).remaining
        }
      }
      let text = dryRun ? "the file holds \(summary.text)" : "imported \(summary.text); see `tercet status`"
      let details = summary.historyLines + (dryRun ? summary.omissionLines : "")
      cluster.show(summary, or: text + details)
    }
  }

  struct Resume: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "resume",
      abstract:
        "Starts a stack that an import, or an interrupted recovery or restore, has left stopped, with the data that it has.",
      discussion: "It cancels a recovery that still restores the stack.")

    @Argument(help: "The stack's name.", completion: .names(.stack))
    var stack: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      var change = Change(client: client, cluster: cluster, waiting: waiting, stack: stack)
      change.sideEffects = await SideEffects(stacks: [stack], client)
      change.announcement = { [stack] reply in
        reply.outcome == .unchanged ? "stack \(stack) was not stopped" : "stack \(stack) starts"
      }
      try await change.make(
        .hold(HoldOrder(stack: stack, held: false, forRecovery: true)),
        interrupted: "stack \(stack) starts; see `tercet ps`"
      ) { AppliedGoal(index: $0.index) }
    }
  }
}
