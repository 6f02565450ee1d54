import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension VolumeCommand {
  struct Prune: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "prune",
      abstract: "Deletes the copies that moves and restores have set aside.",
      discussion: """
        Lists them and asks first. It never deletes a volume, also not an unused or a kept anonymous one, a restore beside a volume, or a \
        copy that a container, a move or a restore uses. To delete a volume, or the kept local copy of a shared one, see \
        `tercet volume remove`.

        It deletes a copy that a move has sent, or that a whole backup has replaced in place. It spares any other, as \
        after `release --restore` or a salvage, and all copies of a volume that is missing, empty or on a node that does \
        not answer. To delete those too, name the volume and add --force. The exit code is 1 if a node did not answer or \
        could not delete a copy.

        Examples:
          tercet volume prune
          tercet volume prune shop/uploads --force
        """)

    @Argument(
      help: ArgumentHelp("STACK/VOLUME, Docker's name or a host path; all if left out.", valueName: "volume"))
    var volumes: [String] = []

    @Flag(help: "Also delete the named volumes' copies that may be the last of their data.")
    var force = false

    @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
    var isConfirmed = false

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Report: Encodable {
      var deleted: [VolumeCopy] = []
      var spared: [VolumeCopy]
      let unreachable: [String: String]
    }

    func validate() throws {
      if force, volumes.isEmpty { throw ValidationError("--force needs the names of volumes") }
    }

    func run(with client: OperatorClient) async throws {
      let list = try await survey(client, measuringFor: 5)
      var report = Report(
        spared: list.keptCopies.filter { !mayDelete($0) }, unreachable: list.unreachable ?? [:])
      for copy in report.spared {
        let remedy = copy.obstacle == nil ? "; `tercet volume prune \(copy.source) --force` deletes it" : ""
        StandardError.line("tercet: spared \(copy.summary)\(remedy)")
      }
      for volume in list.volumes where volume.isInDatabase && !volume.ownVolumes.isEmpty {
        StandardError.line(
          "tercet: spared the local copy of shared volume \(volume.name); "
            + "`tercet volume remove \(volume.name) --local-copy` deletes it")
      }
      let chosen = list.keptCopies.filter(mayDelete)
      if !isConfirmed, !chosen.isEmpty { try await confirm(chosen, client) }
      Interrupt.announce("some copies may be deleted; repeat the command")
      var failures = report.unreachable.sorted { $0.key < $1.key }.map {
        (node: $0, failure: NodeFailure($1))
      }
      for var copy in chosen {
        cluster.say("deleting \(copy.summary)")
        do {
          let order = CopyDeletion(source: copy.source, path: copy.path ?? "")
          try await client.delete(order, at: client.manager(on: copy.node))
          report.deleted.append(copy)
        } catch {
          copy.obstacle = "\(error)"
          report.spared.append(copy)
          failures.append((copy.node, NodeFailure("\(copy.path ?? ""): \(error)")))
        }
      }
      let result = chosen.isEmpty ? "nothing to delete" : "deleted \(report.deleted.count) of \(chosen.count)"
      cluster.show(report, or: result)
      try EngineNodes.check(failures, "some nodes were not pruned")
    }

    private func mayDelete(_ copy: VolumeCopy) -> Bool {
      copy.obstacle == nil && (force || copy.doubt == nil)
    }

    private func survey(_ client: OperatorClient, measuringFor seconds: Int) async throws -> VolumeList {
      let list = try await client.survey(volumes: volumes, measuringFor: seconds)
      if let warning = list.freshness.warning {
        throw CommandFailure(.noQuorum, "nothing was changed: \(warning)")
      }
      return list
    }

    /// The answer may take long, and a volume may be lost meanwhile.
    private func confirm(_ chosen: [VolumeCopy], _ client: OperatorClient) async throws {
      for copy in chosen { cluster.say(copy.summary) }
      try Question.confirm(chosen.count == 1 ? "Delete this copy?" : "Delete these \(chosen.count) copies?")
      let present = try await survey(client, measuringFor: 0).keptCopies.filter(mayDelete)
      for copy in chosen
      where !present.contains(where: {
        $0.node == copy.node && $0.path == copy.path && $0.doubt == copy.doubt
      }) {
        throw CommandFailure(
          .error, "nothing was deleted: \(copy.source) has changed meanwhile; repeat the command")
      }
    }
  }
}

extension VolumeList {
  fileprivate var keptCopies: [VolumeCopy] { volumes.flatMap { $0.copies ?? [] }.filter { $0.kind == .kept } }
}

extension VolumeCopy {
  fileprivate var summary: String {
    ("\(path ?? source) on \(node) (\(size))" + ((obstacle ?? doubt).map { ": \($0)" } ?? ""))
      .escapingControls
  }
}
