import APIClient
import APIDocuments
import Cluster

// `tercet machine upgrade --all-at-once`. Releases before `FeatureLevel.minimum` cannot run beside this one, so every
// slow or fallible step is done on all nodes while the old daemons still run. Only then do all of them restart.

extension MachineUpgrade {
  /// A node, and apt's arguments for the packages that it lacks.
  private typealias Delivery = (target: Target, packages: [String])

  func allAtOnce() async throws -> Report {
    guard let source = try await source() else {
      throw CommandFailure(.error, "name the new packages with --packages")
    }
    // An interrupted run may have left the daemons stopped for some seconds, and the cluster without a quorum.
    try await options.cluster.wait("a manager answers", within: options.common.timeout) {
      _ = try await client.status()
      return []
    }
    var before = try await client.status()
    let targets = try await connect(to: before.machines(known: client.managers), of: before.cluster)
    var report = Report(version: try await version(from: source, for: targets))
    let plan = try StoppedUpgrade(
      to: report.version, installed: targets.map(\.survey.version), status: before,
      level: try await client.featureLevel())
    if !plan.hasBegun {
      try await awaitHealth()
      before = try await client.status(isCurrent: true)
    }
    for warning in plan.warnings { StandardError.line("tercet: warning: \(warning)") }
    Interrupt.announce("the nodes finish their present step; run the same command again to continue")
    do {
      let deliveries = try await deliverAndCheck(report.version, from: source, to: targets)
      // apt first configures what an interrupted run has unpacked, which would restart that one daemon early.
      for target in targets where target.survey.version != nil {
        try await installPrograms(on: target, from: source, &report)
      }
      try check(await run(.unpack, "unpacking the packages", on: deliveries.filter { !$0.packages.isEmpty }))
      try await restart(deliveries)
      for target in targets where target.survey.version == nil {
        try await installPrograms(on: target, from: source, &report)
      }
      try await awaitCompletion(of: plan, on: targets.map(\.name), since: before)
    } catch let failure as CommandFailure {
      throw CommandFailure(
        failure.code,
        (failure.message ?? "")
          + "\nThe upgrade has not finished. Run it again now: a node may already hold the new "
          + "program, and is not managed if its daemon restarts before the others.")
    }
    report.upgraded = targets.filter { $0.survey.version != report.version }.map(\.name)
    adviseOnClient(after: report)
    return report
  }

  /// Copies the packages to every node, and changes nothing else.
  private func deliverAndCheck(_ version: String, from source: PackageSource, to targets: [Target])
    async throws
    -> [Delivery]
  {
    var deliveries: [Delivery] = []
    for target in targets {
      deliveries.append((target, try await deliver(version, from: source, to: target)))
    }
    let outdated = deliveries.filter { !$0.packages.isEmpty }
    try check(await run(.checkPackages, "checking the packages", on: outdated))
    return deliveries
  }

  /// No old daemon runs when the first new one starts, because an old leader would act on nodes that no longer report. A
  /// daemon that is the installed one already keeps running.
  private func restart(_ deliveries: [Delivery]) async throws {
    let failures = await run(.stopAndInstall, "stopping tercetd and installing", on: deliveries)
    // A node that has failed must not keep the others down.
    try check(failures + (await run(.upgrade, "starting tercetd", on: deliveries.map { ($0.target, []) })))
  }

  private func awaitCompletion(of plan: StoppedUpgrade, on nodes: [String], since before: ClusterStatus)
    async throws
  {
    try await options.cluster.wait("the cluster is back", within: options.common.timeout, for: Self.settle) {
      let status = try await client.status()
      return plan.obstacles(
        in: status, level: try await client.featureLevel(), upgraded: nodes, since: before)
    }
  }

  /// Runs a script on all nodes at the same time, each to its end, and returns the failures' messages.
  private func run(_ script: MachineScript, _ step: String, on deliveries: [Delivery]) async -> [String] {
    guard !deliveries.isEmpty else { return [] }
    options.cluster.say("\(deliveries.map(\.target.name).joined(separator: ", ")): \(step)")
    return await withTaskGroup(of: String?.self) { group in
      for (target, packages) in deliveries {
        group.addTask {
          do {
            try await target.shell.change(script, step, packages)
            return nil
          } catch {
            return (error as? CommandFailure)?.message ?? "\(target.name): \(error)"
          }
        }
      }
      var failures: [String] = []
      for await case let failure? in group { failures.append(failure) }
      return failures.sorted()
    }
  }

  private func check(_ failures: [String]) throws {
    guard failures.isEmpty else { throw CommandFailure(.error, failures.joined(separator: "\n")) }
  }
}
