import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct ReleaseCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "release",
    abstract: "Moves a single-replica service off the node that holds its local volumes, without the data.",
    discussion: """
      Stops the service's task and starts it on another node, if one fits, with whatever that node has in volumes \
      of the same names: usually nothing. The service then stays on the new node. Services that share one of its \
      volumes move with it. No data is copied or deleted; `tercet move` takes it along.

      After the loss of the node, --restore starts the service from the newest backups of its volumes.

      Examples:
        tercet release shop/search
        tercet release plone/zeo --restore
      """)

  @Argument(
    help: ArgumentHelp("The service.", valueName: "stack/service"), completion: .names(.service),
    transform: Self.name)
  var service: ServiceArgument

  @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
  var isConfirmed = false

  @Flag(help: "Restore its volumes on the new node first. What was written since their backups is lost.")
  var restore = false

  @Option(
    help: ArgumentHelp(
      "With --restore, the new node; the one with the fewest tasks if left out.", valueName: "node"),
    completion: .names(.node))
  var node: String?

  @Flag(help: BackupCommand.salvageHelp)
  var salvage = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if node != nil, !restore { throw ValidationError("--node is only for --restore") }
    if salvage, !restore { throw ValidationError("--salvage is only for --restore") }
    if restore, waiting.detach { throw ValidationError("--restore cannot be combined with --detach") }
  }

  func run(with client: OperatorClient) async throws {
    let service = try await self.service.name(in: client)
    let whole = try await client.status(isCurrent: true)
    let services = whole.services
    guard let status = services.first(where: { $0.name == service.description }) else {
      throw NameKind.service.failure(for: service.description, among: services.map(\.name))
    }
    guard let pin = status.pin else {
      throw CommandFailure(.error, "\(service) is not pinned to a node, so there is nothing to release")
    }
    if restore { return try await restore(status.name, pin, in: whole, client) }
    let (names, volumes) = whole.group(of: status.name, on: pin.node)
    if !isConfirmed {
      try Question.confirm(
        "Move \(names.joined(separator: ", ")) off node \(pin.node) and leave the data in "
          + "\(volumes.sorted().joined(separator: ", ")) behind?")
    }
    try await Change(client: client, cluster: cluster, waiting: waiting).make(
      .release(service, node: pin.node), interrupted: "\(service) is released and moves on; see `tercet ps`"
    ) { ServicesGoal(index: $0.index, names: names) }
  }

  /// The first restore moves the pin, and the other volumes then await theirs. After a failure, the command goes on with those.
  private func restore(
    _ service: String, _ pin: PinStatus, in status: ClusterStatus, _ client: OperatorClient
  ) async throws {
    try await client.requireMinimumLevel()
    let all = status.volumes ?? []
    func stored(on node: String) -> [VolumeStatus] {
      let sources = status.group(of: service, on: node).volumes
      return all.filter { sources.contains($0.source) }
    }
    // If its volumes are on several nodes, those on a healthy one keep their data.
    let healthy = pin.nodes.filter { name in status.nodes.first { $0.name == name }?.health == .ready }
    let awaiting = pin.nodes.first { stored(on: $0).contains(where: \.awaitsRestore) }
    let node = awaiting ?? pin.nodes.first { !healthy.contains($0) } ?? pin.node
    let names = status.group(of: service, on: node).services
    let volumes = stored(on: node)
    let isResumed = awaiting != nil
    let restoration = Restoration(client: client, cluster: cluster, timeout: waiting.timeout)
    // A repeated command asks nothing, so it gives nothing up.
    let abandonsData = !isResumed
    var restored = volumes.filter { $0.backup != nil && (!isResumed || $0.awaitsRestore) }
    let backedUp = restored.filter { $0.backup?.lastGoodBackup != nil || $0.backup?.restoredFrom != nil }
    if abandonsData, !backedUp.isEmpty { restored = backedUp }
    let losses = volumes.filter { !isResumed && !restored.contains($0) }.map {
      "\($0.source) has no backup and starts empty"
    }
    guard let first = restored.first else {
      let place = pin.nodes.count > 1 ? " on node \(node)" : ""
      throw CommandFailure(.error, "nothing was changed: no volume of \(names[0])\(place) has `x-backup`")
    }
    if let busy = volumes.first(where: {
      $0.backup?.running?.kind == .restore && $0.backup?.running?.node != node
    }) {
      throw CommandFailure(.unfinished, "volume \(busy.name) is being restored already; see `tercet status`")
    }
    guard !healthy.contains(node) || isResumed else {
      throw CommandFailure(
        .error,
        "nothing was changed: \(names[0]) has its data on node \(node), which is not lost. `tercet move \(names[0])` "
          + "takes that along, and `tercet backup restore \(first.name) --in-place` replaces it")
    }
    guard let target = isResumed ? node : self.node ?? healthy.first ?? first.spareNode else {
      throw CommandFailure(.error, "nothing was changed: no other node can take \(names[0])")
    }
    func age(_ milliseconds: Int64) -> String {
      BackupStatus.age(seconds: Int64(Date().timeIntervalSince1970) - milliseconds / 1_000)
    }
    if !isConfirmed, !isResumed {
      let facts = restored.map { volume in
        "\(volume.name) was last backed up "
          + (volume.backup?.lastGoodBackup.map { age($0.startedMilliseconds) } ?? "elsewhere")
      }
      try Question.confirm(
        "Start \(names.joined(separator: ", ")) on node \(target) and give up the data on node \(node)? "
          + (facts + losses).joined(separator: "; ") + ".")
    }
    let effects = await SideEffects(stacks: restored.map(\.stack), client)
    for loss in losses { restoration.warn(loss) }
    var order = BackupOrder(database: first.name, action: .restoreInPlace)
    order.node = target
    order.abandonData = abandonsData ? true : nil
    order.salvage = salvage ? true : nil
    if let failure = try await restoration.restore(first, order, andThen: restored.dropFirst().map(\.name)) {
      throw CommandFailure(.error, failure)
    }
    for volume in restored {
      guard let backup = try? await restoration.restoredBackup(of: volume.name) else {
        StandardError.line(
          "tercet: volume \(volume.name) is restored; `tercet backup ls \(volume.name)` has the backup's age")
        continue
      }
      StandardError.line(
        "tercet: volume \(volume.name) has the state of backup \(backup.label), made \(age(backup.startedMilliseconds))"
      )
    }
    try await restoration.finish(first.name, since: status.appliedIndex, effects) {
      ServicesGoal(index: $0, names: names)
    }
  }

  private static func name(_ text: String) throws -> ServiceArgument {
    guard let name = ServiceArgument(argument: text) else {
      throw ValidationError("write STACK/SERVICE, such as shop/search")
    }
    return name
  }
}

extension ClusterStatus {
  /// The service, those that volumes on the node connect it to, and these volumes.
  fileprivate func group(of service: String, on node: String) -> (services: [String], volumes: Set<String>) {
    func sources(of status: Service) -> [String] {
      status.pin.map { pin in pin.volumes.filter { pin.elsewhere?[$0] ?? pin.node == node } } ?? []
    }
    var names = [service]
    var found = Set(services.filter { $0.name == service }.flatMap(sources))
    while let next = services.first(where: {
      !names.contains($0.name) && !found.isDisjoint(with: sources(of: $0))
    }) {
      names.append(next.name)
      found.formUnion(sources(of: next))
    }
    return (names, found)
  }
}
