import APIClient
import APIDocuments
import Cluster

/// Submits the content of an export. Each step changes nothing when it is repeated.
struct ClusterImport {
  var export: ClusterExport
  let replaces: Bool
  let client: OperatorClient
  /// Whether the operator has passed `--prune`.
  var prunes = false
  /// The secrets that have got newer credentials since `check`.
  var renewedSecrets: [SecretID] = []
  /// By source, the owners of the shared volumes that the chosen stacks mount, and do not declare.
  private(set) var borrowedVolumes: [String: String] = [:]

  /// - Parameter names: the stacks to import, with the secrets that they use; empty for everything.
  init(_ whole: ClusterExport, only names: [String], replaces: Bool, client: OperatorClient) throws {
    let present = whole.stacks.map(\.name)
    if let unknown = names.first(where: { !present.contains($0) }) {
      throw CommandFailure(
        .error, "the export has no stack \(unknown); it has \(present.joined(separator: ", "))")
    }
    var export = whole
    if !names.isEmpty {
      export.settings = nil
      let defined = whole.stacks.filter { names.contains($0.name) }.flatMap { $0.secrets ?? [] }
      export.secrets += whole.stacks.flatMap { $0.secrets ?? [] }.filter { !defined.contains($0) }
      export.stacks.removeAll { !names.contains($0.name) }
      for owner in whole.stacks where !names.contains(owner.name) {
        for source in export.stacks.flatMap({ $0.sharedSources(of: owner) }) {
          borrowedVolumes[source] = owner.name
        }
      }
      let used = export.stacks.flatMap(\.usedSecrets)
      export.secrets.removeAll { !used.contains($0.id) }
      export.earlierSecrets.removeAll { !used.contains($0.id) }
      let subjects = export.stacks.flatMap(\.backedUpNames)
      export.histories = export.histories?.filter { subjects.contains($0.key) }
    }
    for (place, stack) in export.stacks.enumerated() {
      // An earlier release kept this label as mere text.
      for (number, service) in stack.services.enumerated() where service.routes.isEmpty {
        export.stacks[place].services[number].labels.removeAll {
          $0.name == ServiceLabel.route.rawValue && $0.value.contains(":")
        }
      }
      for volume in (stack.volumes ?? []).indices {
        export.stacks[place].volumes?[volume].awaitsRestore = true
      }
    }
    self.export = export
    self.replaces = replaces
    self.client = client
  }

  /// Refuses an export that would overwrite something. It changes nothing.
  func check() async throws {
    try await client.requireMinimumLevel()
    for stack in export.stacks { try await client.requireLevel(for: stack) }
    try await checkBorrowedVolumes()
    if !replaces { return try await checkNothingIsOverwritten() }
    if !prunes { try await checkNothingEnds() }
  }

  /// Sets up everything but the stacks. Call it after `check`.
  func prepare(progress: (String) -> Void) async throws {
    try await revokeForgottenOperators(progress: progress)
    try await SecretUploads.withdrawingOnFailure(client) { uploads in
      // This comes before the secrets exist, so that no deployer can mount one meanwhile.
      for secret in export.secrets where (export.withheldSecrets ?? []).contains(secret.id) {
        try await uploads.add(secret, isWithheld: true)
      }
      try await setUpCluster(progress: progress)
      for secret in export.secrets {
        _ = try await client.submit(
          .createSecret(secret, replaces: replaces || renewedSecrets.contains(secret.id)))
      }
    }
  }

  private func setUpCluster(progress: (String) -> Void) async throws {
    try await setLabels()
    try await importSettings(progress: progress)
    if let settings = export.network { try await enableNetwork(settings, progress: progress) }
    if export.encrypted == true {
      progress("encrypting the cluster network")
      _ = try await NetworkCommand.Encrypt.change(to: true, client, timeout: .tenMinutes)
    }
  }

  /// Call this after `prepare`.
  func deploy(progress: (String) -> Void) async throws {
    let isCurrent = try await client.nodes().featureLevel >= FeatureLevel.current.rawValue
    let stacks = inDependencyOrder()
    for (place, stack) in stacks.enumerated() {
      progress("deploying \(stack.name)")
      try await declareVolumes(mountedBy: stack, among: stacks.dropFirst(place + 1))
      let reply = try await SecretUploads.withdrawingOnFailure(client) { uploads in
        for secret in earlierSecrets(mountedBy: stack) { try await uploads.add(secret) }
        var deployment = try await StackSecrets(of: stack, client).upload(with: &uploads)
        if isCurrent, stack.services.contains(where: \.hasReplicasWithVolume) { deployment.isImported = true }
        return try await client.submit(.deploy(deployment), prunes: prunes)
      }
      StandardError.warn(ofManager: reply.warnings ?? [])
      for name in stack.backedUpNames { try await nameHistories(of: name) }
    }
    if let copies = export.soleCopies {
      _ = try await client.submit(.expectData(copies))
    }
  }

  /// The versions that the stack's services run although they are not current, as after a rollback.
  private func earlierSecrets(mountedBy stack: Stack) -> [SecretDefinition] {
    let mounts = stack.services.flatMap { $0.template.secrets ?? [] }
    return export.earlierSecrets.filter { secret in
      mounts.contains { $0.id == secret.id && $0.version == secret.version }
    }
  }

  /// The export's settings replace those that `tercet init` chose, unless a stack may be using these.
  private func enableNetwork(_ settings: NetworkSettings, progress: (String) -> Void) async throws {
    let status = try await client.status(isCurrent: true)
    if let own = status.network, own.active {
      if (own.range, own.port, own.mtu) == (settings.range, settings.port, settings.mtu) { return }
      guard status.stacks.isEmpty else {
        return StandardError.line(
          "tercet: warning: the cluster network keeps its settings; the export has the range \(settings.range), "
            + "port \(settings.port) and MTU \(settings.mtu)")
      }
    }
    progress("enabling the cluster network")
    _ = try await client.submit(.enableNetwork(settings))
    _ = try await NetworkCommand.Enable.waitUntilActive(
      client, limit: .tenMinutes, detach: false, isSilent: true)
  }

  /// Tells a database or a volume which of its repository's histories are its own. Without that, a restore may only
  /// have to ask.
  private func nameHistories(of database: String) async throws {
    var order = BackupOrder(database: database, action: .inherit)
    order.owners = export.histories?[database]
    guard order.owners != nil else { return }
    do throws(ClientError) {
      _ = try await client.submit(.backup(order))
    } catch {
      switch error {
      case .refused, .rejected:
        StandardError.line(
          "tercet: warning: the cluster has not recorded whose backups \(database.namesVolume ? "volume" : "database") \(database) has (\(error)); "
            + "restore it with --backup LABEL")
      default: throw error
      }
    }
  }

  private func setLabels() async throws {
    let nodes = try await client.status(isCurrent: true).nodes.map(\.name)
    for change in export.labels {
      if nodes.contains(change.node) {
        _ = try await client.submit(.label(change))
      } else {
        let labels = change.set.map { "\($0.name)=\($0.value)" }.joined(separator: " ")
        StandardError.line("tercet: warning: there is no node \(change.node) for the labels \(labels)")
      }
    }
  }

  /// An export may be older than the backups or the protections of a stack that it replaces.
  private func checkNothingEnds() async throws {
    var lines: [String] = []
    for stack in export.stacks {
      // The managers would refuse an opened route too, but only after the export's secrets have replaced the present ones.
      lines += try await stack.losses(replacing: client.stack(named: stack.name), client)
    }
    guard !lines.isEmpty else { return }
    throw CommandFailure(.error, "nothing was changed: " + lines.joined(separator: "\n"))
  }

  private func checkNothingIsOverwritten() async throws {
    let known = try await client.secrets()
    var conflicts = export.allSecrets.filter { (known[$0.id]?.version ?? $0.version) != $0.version }.map(
      \.id.description)
    for var stack in export.stacks {
      stack.certificates?.removeAll { $0.isForRoute == true }
      guard let deployed = try await client.stack(named: stack.name) else { continue }
      // An interrupted import may have left only these.
      if stack.sharedVolumes != nil, Plan(from: deployed, to: stack.onlyDeclarations).isEmpty { continue }
      // A stack that 0.5.0 or earlier has stored or exported lacks the written order.
      let plan = Plan(from: deployed.withoutLocalPins.withoutWrittenOrder, to: stack.withoutWrittenOrder)
      if !plan.isEmpty { conflicts.append("stack \(stack.name)") }
    }
    guard conflicts.isEmpty else {
      throw CommandFailure(
        .error,
        "nothing was changed: the cluster has another \(conflicts.joined(separator: ", ")); add --replace to overwrite"
      )
    }
  }

  /// A stack that defines a secret or a shared volume comes before those that declare it `external`. In a cycle, secrets
  /// decide, and then the order is kept.
  func inDependencyOrder() -> [Stack] {
    var rest = export.stacks
    var ordered = [Stack]()
    while !rest.isEmpty {
      let pending = rest.flatMap { $0.secrets ?? [] }.map(\.id) + rest.flatMap(\.certificateFiles)
      let possible = rest.indices.filter { !rest[$0].externalSecrets.contains(where: pending.contains) }
      let next = possible.first { place in rest.allSatisfy { rest[place].sharedSources(of: $0).isEmpty } }
      ordered.append(rest.remove(at: next ?? possible.first ?? 0))
    }
    return ordered
  }
}

extension Service {
  fileprivate var hasReplicasWithVolume: Bool {
    mode != .global && !isSingle && template.mounts.contains { $0.kind != .bind && $0.isLocalStorage }
  }
}
