import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Support

extension VolumeCommand {
  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "remove",
      abstract: "Deletes volumes that no service uses any more, on every node.",
      discussion: """
        Lists them and asks first. A volume is deleted with the copies beside it, and a later deploy starts with a new \
        one. Nothing is deleted if a service, a container or an operation uses a volume that you have named. The \
        command waits for the containers of removed services to stop.

        It never deletes backups, the files of a host path or of a volume's device, or a Docker volume that the cluster \
        has not used. --stack takes the stack's own volumes and its kept anonymous volumes, and leaves those that it \
        has only borrowed.

        A shared volume is deleted from its database, with its kept local copy. Deploy its stack without it first. \
        --local-copy deletes only that copy, also while services use the shared volume.

        The exit code is 1 if a node did not answer or a volume was not deleted. Repeat the command then.

        Examples:
          tercet volume remove shop/uploads shop/index
          tercet volume remove --stack shop
          tercet volume remove shop/uploads --local-copy
          tercet volume remove --service shop/redis
          tercet volume remove 3f2a9c41d7e0
        """)

    @Argument(
      help: ArgumentHelp(
        "STACK/VOLUME, Docker's name, a host path, or a kept anonymous volume as `tercet volume ls` names it.",
        valueName: "volume"))
    var volumes: [String] = []

    @Option(help: ArgumentHelp("Delete all volumes that this removed stack has left.", valueName: "name"))
    var stack: String?

    @Option(
      help: ArgumentHelp("Delete the kept anonymous volumes of this service.", valueName: "stack/service"),
      completion: .names(.service))
    var service: String?

    @Flag(help: "Delete only the kept local copies of the named shared volumes.")
    var localCopy = false

    @Flag(help: "Only list what would be deleted.")
    var dryRun = false

    @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
    var isConfirmed = false

    @Option(
      help: ArgumentHelp("How long to wait for containers to stop, and for a database.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(120), description: "2m")

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Report: Encodable {
      /// The volumes that no node that answered has any more; with `--dry-run`, those that would be deleted.
      var deleted: [VolumeList.Volume] = []
      var deletedAnonymous: [KeptAnonymousVolume] = []
      /// By name, why a volume was not deleted.
      var spared: [String: String]
      let unreachable: [String: String]
    }

    func validate() throws {
      guard [!volumes.isEmpty, stack != nil, service != nil].count(where: \.self) == 1 else {
        throw ValidationError("Name volumes, or pass one of --stack and --service.")
      }
      if localCopy, volumes.isEmpty {
        throw ValidationError("--local-copy needs the names of shared volumes")
      }
      if let service, ServiceName(service) == nil {
        throw ValidationError("--service must read STACK/SERVICE")
      }
    }

    func run(with client: OperatorClient) async throws {
      try await checkCluster(client)
      let (list, removal) = try await surveyOnceContainersHaveStopped(client)
      var report = Report(spared: removal.obstacles, unreachable: list.unreachable ?? [:])
      let obstacles = Self.lines(about: removal.obstacles)
      if !volumes.isEmpty, !obstacles.isEmpty {
        throw CommandFailure(.error, "nothing was deleted: " + obstacles.joined(separator: "\n"))
      }
      for line in removal.lines { cluster.say(line) }
      if dryRun || !isConfirmed {
        for line in obstacles + Self.lines(aboutSilent: report.unreachable) {
          StandardError.line("tercet: \(line)")
        }
      }
      guard !dryRun else {
        report.deleted = removal.volumes
        report.deletedAnonymous = removal.anonymousVolumes
        return cluster.show(report, or: "would delete \(text(count: removal.count))")
      }
      if !isConfirmed, removal.count > 0 {
        try Question.confirm("Delete \(text(count: removal.count)) for good?")
      }
      Interrupt.announce("some volumes may be deleted; repeat the command")
      await delete(removal, into: &report, client)
      cluster.show(
        report, or: "deleted \(text(count: report.deleted.count + report.deletedAnonymous.count))")
      var failures = Self.lines(about: report.spared) + Self.lines(aboutSilent: report.unreachable)
      failures += (list.stoppingServices ?? []).filter(isChosen(service:)).map {
        "a container of \($0) has not stopped, and may leave an anonymous volume"
      }
      guard !failures.isEmpty else { return }
      throw CommandFailure(
        .error, "not everything was deleted; repeat the command later" + failures.map { "\n  \($0)" }.joined()
      )
    }

    private func checkCluster(_ client: OperatorClient) async throws {
      let needed = OperatorIntent.forgetVolume(source: "").intent.understoodFrom
      guard let level = try await client.featureLevel(), level >= needed else {
        throw CommandFailure(
          .error, "nothing was deleted: some nodes run an earlier version of Tercet; finish the upgrade first"
        )
      }
      guard let stack, try await client.stack(named: stack)?.services.isEmpty == false else { return }
      throw CommandFailure(
        .error,
        "nothing was deleted: stack \(stack) is deployed; run `tercet remove \(stack)` first, or name single volumes"
      )
    }

    private func surveyOnceContainersHaveStopped(_ client: OperatorClient) async throws -> (
      VolumeList, VolumeRemoval
    ) {
      if try await awaitsContainers(client) {
        StandardError.line("waiting for the containers of removed services to stop")
        // After the time limit, the survey names each container that is left as an obstacle.
        _ = try await waitUntil(every: .seconds(1), within: timeout.duration) {
          try await !awaitsContainers(client)
        }
      }
      let list = try await survey(client, measuringFor: 5)
      guard list.volumes.isEmpty, list.anonymousVolumes?.isEmpty != false else {
        return (list, VolumeRemoval(of: list))
      }
      let missing =
        stack.map { "stack \($0) has left no volume" } ?? "\(service ?? "") has no kept anonymous volume"
      throw CommandFailure(.error, "nothing was deleted: \(missing)\(list.silence); see `tercet volume ls`")
    }

    private func awaitsContainers(_ client: OperatorClient) async throws -> Bool {
      let list = try await survey(client, measuringFor: 0)
      // A task of a removed service may yet leave an anonymous volume.
      let isStopping = list.stoppingServices?.contains(where: isChosen(service:)) == true
      return isStopping || VolumeRemoval(of: list).awaitsContainers
    }

    private func isChosen(service name: String) -> Bool {
      name == service || stack.map { name.hasPrefix($0 + "/") } == true
    }

    private func survey(_ client: OperatorClient, measuringFor seconds: Int) async throws -> VolumeList {
      var list = try await client.survey(volumes: volumes, measuringFor: seconds)
      if let warning = list.freshness.warning {
        throw CommandFailure(.noQuorum, "nothing was changed: \(warning)")
      }
      if localCopy {
        guard list.anonymousVolumes?.isEmpty ?? true else {
          throw CommandFailure(.error, "nothing was deleted: --local-copy is only for shared volumes")
        }
        list.volumes = list.volumes.map(\.localCopy)
      }
      guard volumes.isEmpty else { return list }
      list.volumes.removeAll { stack == nil || $0.stack != stack }
      list.anonymousVolumes?.removeAll { !isChosen(service: $0.service) }
      return list
    }

    /// The record goes last. Until then it names the copies that an interrupted command has left.
    private func delete(_ removal: VolumeRemoval, into report: inout Report, _ client: OperatorClient) async {
      for volume in removal.volumes {
        do {
          for found in volume.ownVolumes { try await delete(volume.source, on: found.node, client) }
          if removal.mayForget(volume) {
            try await forget(volume, client)
          } else if volume.usedOn != nil {
            throw NodeFailure("a node that did not answer may have its data")
          }
          // A local copy that outlived the shared volume would pass for its present data.
          if let shared = volume.shared { try await delete(shared, client) }
          report.deleted.append(volume)
        } catch {
          report.spared[volume.name] = "\(error)"
        }
      }
      for volume in removal.anonymousVolumes {
        do {
          try await delete(volume.name, on: volume.node, client)
          report.deletedAnonymous.append(volume)
        } catch {
          report.spared[volume.shortName] = "\(error)"
        }
      }
    }

    private func delete(_ source: String, on node: String, _ client: OperatorClient) async throws {
      do {
        try await client.delete(VolumeDeletion(source: source), at: client.manager(on: node))
      } catch {
        throw NodeFailure("on node \(node), \(error)")
      }
    }

    /// The cluster lists the volume until the primary has dropped its files.
    private func delete(_ shared: SharedVolumeStatus, _ client: OperatorClient) async throws {
      let index = try await client.submit(.deleteSharedVolume(source: shared.source)).index
      let isGone = try await waitUntil(every: .milliseconds(200), within: timeout.duration) {
        let list = try await client.volumes()
        return list.appliedIndex >= index
          && !list.volumes.contains { $0.source == shared.source && $0.shared?.state == .deleting }
      }
      guard !isGone else { return }
      throw NodeFailure(
        "database \(shared.database) has not dropped its files yet; see `tercet db status \(shared.database)`"
      )
    }

    private func forget(_ volume: VolumeList.Volume, _ client: OperatorClient) async throws {
      do {
        _ = try await client.submit(.forgetVolume(source: volume.source))
      } catch {
        if volume.ownVolumes.isEmpty { throw error }
        throw NodeFailure(
          "its files are deleted, but its record stays (\(error)). If a service mounts it again, "
            + "`tercet volume accept \(volume.source)` lets that service start empty")
      }
    }

    private static func lines(about obstacles: [String: String]) -> [String] {
      obstacles.map { "volume \($0) stays: \($1)".escapingControls }.sorted()
    }

    private static func lines(aboutSilent nodes: [String: String]) -> [String] {
      nodes.map { "node \($0) did not answer, and keeps its copies: \($1)" }.sorted()
    }

    private func text(count: Int) -> String {
      (localCopy ? "the local copy of " : "") + (count == 1 ? "1 volume" : "\(count) volumes")
    }
  }
}
