import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

extension DatabaseCommand {
  struct Prune: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "prune",
      abstract:
        "Lists and deletes the data that removed, restored and overwritten databases have left on the nodes.",
      discussion: """
        `tercet db remove`, a restore in place and `tercet db copy` rename a database's directory to .removed-NAME-TIME. \
        This command lists those directories and asks before it deletes any. It never deletes a backup, a database's \
        present data, or a directory that a server or a container uses.

        - The data of a removed database is deleted only if you name it.
        - Data that a restore or a copy has replaced is deleted once the present data is healthy, replicated and backed up.
        - Any other directory may be the best copy that is left. To delete it too, name it and add --force.

        The exit code is 1 if a node did not answer, if a directory could not be deleted, or if one that you named was \
        spared. With --dry-run, a node that does not answer is named, and the exit code stays 0.

        Examples:
          tercet db prune --dry-run
          tercet db prune
          tercet db prune plone
          tercet db prune plone --force --yes
        """)

    @Argument(
      help: ArgumentHelp("A database's name, or a listed path; all if left out.", valueName: "database"),
      completion: .names(.database))
    var names: [String] = []

    @Flag(help: "Only list the directories.")
    var dryRun = false

    @Flag(help: "Also delete the named directories that may be the best copy of an existing database.")
    var force = false

    @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
    var isConfirmed = false

    @Option(help: ArgumentHelp("How long each node may measure sizes, up to 10m.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(10), description: "10s")

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Report: Encodable {
      var deleted: [RemovedData] = []
      var spared: [RemovedData]
      let unreachable: [String: String]
    }

    func validate() throws {
      if force, names.isEmpty { throw ValidationError("--force needs the names of databases") }
      if timeout.duration > .seconds(VolumeCopyList.maximumSeconds) {
        throw ValidationError("--timeout may be 10m at most")
      }
    }

    func run(with client: OperatorClient) async throws {
      let survey = try await survey(client, measuringFor: Int(timeout.duration.components.seconds))
      let now = Int64(Date().timeIntervalSince1970 * 1_000)
      let table =
        survey.directories.isEmpty ? "no data of removed databases" : survey.directories.table(now: now)
      if dryRun { cluster.show(survey, or: table) } else if !survey.directories.isEmpty { cluster.say(table) }
      var report = Report(
        spared: survey.directories.filter { !mayDelete($0) }, unreachable: survey.unreachable)
      for data in report.spared {
        StandardError.line("tercet: \(dryRun ? "would spare" : "spared") \(data.summary): \(whySpared(data))")
      }
      var failures = survey.unreachable.sorted { $0.key < $1.key }.map {
        (node: $0, failure: NodeFailure($1))
      }
      if dryRun || !isConfirmed {
        for (node, failure) in failures {
          StandardError.line("tercet: node \(node) is not listed: \(failure)")
        }
      }
      guard !dryRun else { return }
      let chosen = survey.directories.filter(mayDelete)
      if !names.isEmpty { failures += report.spared.map { ($0.node, NodeFailure("\($0.path) was spared")) } }
      if !isConfirmed, !chosen.isEmpty { try await confirm(chosen, client) }
      Interrupt.announce("some directories may be deleted; repeat the command")
      for var data in chosen {
        cluster.say("deleting \(data.summary)")
        do {
          try await client.delete(RemovedDataDeletion(path: data.path), at: client.manager(on: data.node))
          report.deleted.append(data)
        } catch {
          data.obstacle = "\(error)"
          report.spared.append(data)
          failures.append((data.node, NodeFailure("\(data.path): \(error)")))
        }
      }
      let result =
        chosen.isEmpty ? "nothing was deleted" : "deleted \(report.deleted.count) of \(chosen.count)"
      cluster.show(report, or: survey.directories.isEmpty ? "nothing to delete" : result)
      try EngineNodes.check(failures, "some data was not deleted")
    }

    func mayDelete(_ data: RemovedData) -> Bool {
      guard data.obstacle == nil else { return false }
      return data.doubt == nil || force || data.reason == .removed && !names.isEmpty
    }

    private func whySpared(_ data: RemovedData) -> String {
      let command = "tercet db prune \(data.database)" + (data.reason == .removed ? "" : " --force")
      return (data.obstacle ?? "\(data.doubt ?? ""); `\(command)` deletes it").escapingControls
    }

    /// - Throws: `CommandFailure` for a name that has no directory.
    private func survey(_ client: OperatorClient, measuringFor seconds: Int) async throws -> RemovedDataSurvey
    {
      var survey = try await client.surveyRemovedData(measuringFor: seconds)
      guard !names.isEmpty else { return survey }
      survey.directories.removeAll { !names.contains($0.database) && !names.contains($0.path) }
      let found = survey.directories.flatMap { [$0.database, $0.path] }
      guard let unknown = names.first(where: { !found.contains($0) }) else { return survey }
      let silent = survey.unreachable.sorted { $0.key < $1.key }.map { "\n  \($0) did not answer: \($1)" }
      throw CommandFailure(
        .error,
        "nothing was changed: no node lists removed data of \(unknown); see `tercet db prune --dry-run`"
          + silent.joined())
    }

    /// The answer may take long, and the database may be deployed again or lose its data meanwhile.
    private func confirm(_ chosen: [RemovedData], _ client: OperatorClient) async throws {
      for data in chosen {
        if let doubt = data.doubt { StandardError.line("tercet: warning: \(data.summary): \(doubt)") }
      }
      let paths = chosen.count == 1 ? chosen[0].summary : "these \(chosen.count) directories"
      try Question.confirm("Delete \(paths) for good?")
      let present = try await survey(client, measuringFor: 0).directories.filter(mayDelete)
      for data in chosen
      where !present.contains(where: {
        $0.node == data.node && $0.path == data.path && $0.doubt == data.doubt
      }) {
        throw CommandFailure(
          .error, "nothing was deleted: \(data.database) has changed meanwhile; repeat the command")
      }
    }
  }
}
