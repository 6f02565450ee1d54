import APIClient
import APIDocuments
import Cluster
import Foundation

/// Carries `tercet machine upgrade` out. A node that has the version is skipped, so a second run continues the first.
struct MachineUpgrade {
  /// Property names are the JSON keys.
  struct Report: Encodable {
    var version: String
    /// In the order of the upgrade.
    var upgraded: [String] = []

    var text: String {
      "every node runs Tercet \(version)" + (upgraded.isEmpty ? "; nothing had to change" : "")
    }
  }

  private struct Target {
    var name: String
    var shell: MachineShell
    var survey: MachineSurvey
  }

  let options: MachineCommand.Upgrade
  let client: OperatorClient

  /// A daemon that fails soon after its start must not be followed by the next.
  private static let settle = Duration.seconds(5)

  func finish() async throws -> Report {
    var source = try options.packages.source()
    if source == nil { source = await .installed(on: .local) }
    guard let source else { throw CommandFailure(.error, "name the new packages with --packages") }
    try await options.cluster.wait("the cluster is healthy", within: options.common.timeout) {
      try await client.status().obstaclesToMaintenance
    }
    let before = try await client.status(isCurrent: true)
    let targets = try await connect(before)
    var report = Report(version: try await version(from: source, for: targets))
    Interrupt.announce("the node finishes its present step; run the same command again to continue")
    for (place, target) in targets.enumerated() {
      do {
        try await upgrade(target, to: report.version, from: source, before)
      } catch let failure as CommandFailure {
        let rest = targets.dropFirst(place + 1).map(\.name).joined(separator: ", ")
        let note = "\nThe upgrade has stopped at \(target.name)" + (rest.isEmpty ? "" : ", before \(rest)")
        throw CommandFailure(failure.code, (failure.message ?? "") + note + ". Run it again to continue.")
      }
      if target.survey.version != report.version { report.upgraded.append(target.name) }
    }
    if PackageSource.release(of: report.version) != Release.version {
      StandardError.line(
        "tercet: this client is \(Release.version); upgrade the operators' package tercet too")
    }
    return report
  }

  /// Every node is checked before the first is changed.
  private func connect(_ status: ClusterStatus) async throws -> [Target] {
    let home = OperatorHome.find(options.cluster.home, environment: ProcessInfo.processInfo.environment)
    let known = try KnownMachines.read(in: home)
    let witnesses = try await client.nodes()?.nodes.filter { !$0.runsContainers }.map(\.name) ?? []
    var targets: [Target] = []
    for node in status.upgradeOrder(witnesses: witnesses) {
      options.cluster.say("\(node.name): checking the machine")
      let (shell, survey) = try await known.connect(
        to: node, of: status.cluster, user: options.user, options: options.common.sshOption)
      try await survey.awaitApt(on: shell, within: options.common.timeout) {
        options.cluster.say("\(node.name): \($0)")
      }
      targets.append(Target(name: node.name, shell: shell, survey: survey))
    }
    return targets
  }

  /// The newest that every node can get.
  private func version(from source: PackageSource, for targets: [Target]) async throws -> String {
    var common: [String]?
    for target in targets {
      let offered = try await source.versions(for: target.shell, target.survey)
      common = common?.filter(offered.contains) ?? offered
    }
    guard let version = common?.first else {
      throw CommandFailure(
        .error, "the repository offers the nodes different versions; run the command again")
    }
    return version
  }

  private func upgrade(
    _ target: Target, to version: String, from source: PackageSource, _ before: ClusterStatus
  )
    async throws
  {
    let isCurrent = target.survey.version == version
    options.cluster.say(
      "\(target.name): "
        + (isCurrent
          ? "has \(version)" : "upgrading from \(target.survey.version ?? "no package") to \(version)"))
    let packages = isCurrent ? [] : try await source.deliver(version, to: target.shell)
    try await target.shell.change(MachineScripts.upgrade, "upgrading", packages)
    try await options.cluster.wait(
      "\(target.name) is back", within: options.common.timeout, for: isCurrent ? .zero : Self.settle
    ) {
      try await client.status().obstacles(
        afterUpgrading: target.name, to: PackageSource.release(of: version), since: before)
    }
  }
}

extension ClusterStatus {
  /// Workers, witnesses, other managers, and the databases' primaries last.
  func upgradeOrder(witnesses: [String]) -> [Node] {
    func rank(_ node: Node) -> Int {
      if node.isWorker == true { return 0 }
      if databases.contains(where: { $0.primary == node.name }) { return 4 }
      if databases.contains(where: { $0.secondary == node.name }) { return 3 }
      return witnesses.contains(node.name) ? 1 : 2
    }
    return nodes.sorted { (rank($0), $0.name) < (rank($1), $1.name) }
  }

  /// Why the next node must wait. Problems that the cluster had before do not count.
  func obstacles(afterUpgrading name: String, to release: String, since before: ClusterStatus) -> [String] {
    let version = nodes.first { $0.name == name }?.version ?? "none"
    let new = (problemDetails ?? []).filter { problem in
      // Both are expected between the first node and the last, or until an operator restarts a guard.
      ![.featureLevelHeld, .restartDue].contains(problem.code)
        && before.problemDetails?.contains { $0.code == problem.code && $0.subject == problem.subject }
          == false
    }
    return obstaclesToMaintenance + (version == release ? [] : ["\(name) reports version \(version)"])
      + new.map(\.message)
  }
}
