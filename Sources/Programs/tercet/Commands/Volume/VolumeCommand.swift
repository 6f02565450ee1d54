import APIClient
import APIDocuments
import ArgumentParser
import Foundation

struct VolumeCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "volume",
    abstract: "Lists volumes, deletes unused ones and old copies, and chooses among copies.",
    subcommands: [List.self, Remove.self, Prune.self, Accept.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the volumes, with each node's copies.",
      discussion: """
        Also lists volumes that no service uses any more, the copies that moves and restores have set aside, and the \
        written anonymous volumes that the nodes keep. A node that does not answer is named, and the exit code stays 0.

        A shared volume has a size while a node mounts it. The local copy that it was filled from is kept, and unused.

        Examples:
          tercet volume ls
          tercet volume ls shop/uploads --timeout 2m
        """)

    @Argument(
      help: ArgumentHelp("STACK/VOLUME, Docker's name or a host path; all if left out.", valueName: "volume"))
    var volumes: [String] = []

    @Option(help: ArgumentHelp("How long each node may measure sizes, up to 10m.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(10), description: "10s")

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      if timeout.duration > .seconds(VolumeCopyList.maximumSeconds) {
        throw ValidationError("--timeout may be 10m at most")
      }
    }

    func run(with client: OperatorClient) async throws {
      let list = try await client.survey(
        volumes: volumes, measuringFor: Int(timeout.duration.components.seconds))
      let now = Int64(Date().timeIntervalSince1970 * 1_000)
      cluster.show(list, or: list.text(now: now))
      AgeWarning.show(list.freshness)
      for line in list.warnings { StandardError.line("tercet: \(line)") }
    }
  }
}
