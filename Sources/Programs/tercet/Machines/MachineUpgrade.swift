import APIClient
import APIDocuments
import Cluster
import Foundation

/// Carries `tercet machine upgrade` out. A step that a node does not need is skipped, so a second run continues the first.
struct MachineUpgrade {
  /// Property names are the JSON keys.
  struct Report: Encodable {
    var version: String
    /// The upgraded nodes, in the order of the upgrade.
    var upgraded: [String] = []
    /// By node, the packages of other programs that it lacked and has now.
    var installed: [String: [String]] = [:]
    /// The nodes on which apt could not install those.
    var incomplete: [String] = []
    /// The last manager, if `--stop-before-last-manager` has spared it.
    var stoppedBefore: String?

    var text: String {
      let notes =
        installed.sorted { $0.key < $1.key }.map { "\($0.key) got \($0.value.joined(separator: ", "))" }
        + incomplete.map { "\($0) still lacks programs" }
      if let stoppedBefore {
        let state = ["stopped before \(stoppedBefore), the last manager without Tercet \(version)"] + notes
        return state.joined(separator: "; ")
          + "\nTo go on, run the command again without --stop-before-last-manager."
          + "\nTo go back, copy the earlier release's two packages to each upgraded node, and run "
          + "`apt install --allow-downgrades ./tercet*.deb` there."
      }
      return
        (["every node runs Tercet \(version)"]
        + (upgraded.isEmpty && notes.isEmpty ? ["nothing had to change"] : notes))
        .joined(separator: "; ")
    }
  }

  struct Target: Sendable {
    var name: String
    var shell: MachineShell
    var survey: MachineSurvey
  }

  let options: MachineCommand.Upgrade
  let client: OperatorClient

  /// A daemon that fails soon after its start must not be followed by the next.
  static let settle = Duration.seconds(5)

  func oneAtATime() async throws -> Report {
    let source = try await source()
    // A cluster that is too old is refused at once, even if it is not healthy.
    if let refusal = await client.levelRefusal() { throw refusal }
    try await awaitHealth()
    try await client.requireMinimumLevel()
    let before = try await client.status(isCurrent: true)
    let witnesses = try await client.nodes().nodes.filter { !$0.runsContainers }.map(\.name)
    let order = before.upgradeOrder(witnesses: witnesses)
    let targets = try await connect(to: order.map { ($0.name, $0.address) }, of: before.cluster)
    var report = Report(version: try await version(from: source, for: targets))
    if source == nil { options.cluster.say("without --packages, only missing programs are installed") }
    let packages = targets.map { (node: $0.name, version: $0.survey.version) }
    let last = source == nil ? nil : before.lastManager(toGet: report.version, installed: packages)
    if let last, !options.stopBeforeLastManager {
      StandardError.line(
        "tercet: warning: once \(last), the last manager, runs \(report.version), the cluster takes that version's "
          + "feature level. If the level rises, no node can be downgraded. To keep a way back, interrupt the command "
          + "and add --stop-before-last-manager")
    }
    Interrupt.announce("the node finishes its present step; run the same command again to continue")
    for (place, target) in targets.enumerated() {
      if target.name == last {
        guard !options.stopBeforeLastManager else {
          report.stoppedBefore = last
          continue
        }
        options.cluster.say("\(target.name): the last manager; a higher feature level cannot be undone")
      }
      do {
        try await installPrograms(on: target, from: source, &report)
        if let source { try await upgrade(target, to: report.version, from: source, before) }
      } catch let failure as CommandFailure {
        let rest = targets.dropFirst(place + 1).map(\.name).joined(separator: ", ")
        let note = "\nThe upgrade has stopped at \(target.name)" + (rest.isEmpty ? "" : ", before \(rest)")
        throw CommandFailure(failure.code, (failure.message ?? "") + note + ". Run it again to continue.")
      }
      if target.survey.version != report.version { report.upgraded.append(target.name) }
    }
    guard source != nil else {
      if report.incomplete.isEmpty, !report.installed.isEmpty { return report }
      throw CommandFailure(
        .error,
        report.incomplete.isEmpty
          ? "no node lacks a program; name the new packages with --packages" : report.text)
    }
    adviseOnClient(after: report)
    return report
  }

  /// The source of the packages, or nil without `--packages`, if this machine has none installed either.
  func source() async throws -> PackageSource? {
    if let named = try options.packages.source() { return named }
    return await .installed(on: .local)
  }

  func awaitHealth() async throws {
    try await options.cluster.wait("the cluster is healthy", within: options.common.timeout) {
      try await client.status().obstaclesToMaintenance
    }
  }

  func adviseOnClient(after report: Report) {
    guard PackageSource.release(of: report.version) != Release.version else { return }
    StandardError.line("tercet: this client is \(Release.version); upgrade the operators' package tercet too")
  }

  /// Every node is checked before the first is changed.
  func connect(to nodes: [(name: String, address: String)], of cluster: String) async throws -> [Target] {
    let known = try KnownMachines.read(in: OperatorHome.find(options.cluster.home))
    var targets: [Target] = []
    for node in nodes {
      options.cluster.say("\(node.name): checking the machine")
      let (shell, survey) = try await known.connect(
        to: node.name, at: node.address, of: cluster, user: options.user, options: options.common.sshOption)
      try await survey.awaitApt(on: shell, within: options.common.timeout) {
        options.cluster.say("\(node.name): \($0)")
      }
      targets.append(Target(name: node.name, shell: shell, survey: survey))
    }
    return targets
  }

  /// A node that cannot reach a mirror is upgraded all the same: it has worked without these programs.
  func installPrograms(on target: Target, from source: PackageSource?, _ report: inout Report) async throws {
    let output = try await target.shell.change(.sections, "reading tercetd.yaml")
    let sections = Facts(output).all("section")
    let programs = HostProgram.all(
      isManager: target.survey.facts["role"] != "worker", runsTasks: sections.contains("docker"),
      runsDatabases: sections.contains("postgres"), runsCache: sections.contains("varnish"))
    let requests = programs.filter(\.isHelper).map { $0.request() }
    options.cluster.say("\(target.name): installing the programs that it lacks")
    do {
      if sections.contains("docker"),
        let version = try await source?.installJuiceFS(on: target.shell, target.survey)
      {
        report.installed[target.name] = ["juicefs \(version)"]
      }
      let output = try await target.shell.change(
        .installMissing, "installing programs", requests + ["--"])
      let packages = Facts(output).all("installed")
      if !packages.isEmpty { report.installed[target.name, default: []] += packages }
    } catch let failure as CommandFailure {
      StandardError.line("tercet: warning: \(failure.message ?? target.name)")
      report.incomplete.append(target.name)
    }
  }

  /// The newest version that every node can get; without a source, the one that they all have.
  func version(from source: PackageSource?, for targets: [Target]) async throws -> String {
    guard let source else {
      guard let version = targets.first?.survey.version, targets.allSatisfy({ $0.survey.version == version })
      else { throw CommandFailure(.error, "name the new packages with --packages") }
      return version
    }
    var common: [String]?
    var newest: [String] = []
    for target in targets {
      let offered = try await source.versions(for: target.shell, target.survey)
      common = common?.filter(offered.contains) ?? offered
      newest.append("\(offered.first ?? "none") for \(target.name)")
    }
    guard let version = common?.first else {
      throw CommandFailure(
        .error,
        "the packages differ in version: \(newest.joined(separator: ", ")); build each architecture's from one commit"
      )
    }
    return version
  }

  /// Returns apt's arguments for the version; none if the node has it.
  func deliver(_ version: String, from source: PackageSource, to target: Target) async throws -> [String] {
    guard target.survey.version != version else {
      options.cluster.say("\(target.name): has \(version)")
      return []
    }
    options.cluster.say(
      "\(target.name): upgrading from \(target.survey.version ?? "no package") to \(version)")
    return try await source.deliver(version, to: target.shell, target.survey)
  }

  private func upgrade(
    _ target: Target, to version: String, from source: PackageSource, _ before: ClusterStatus
  )
    async throws
  {
    let isCurrent = target.survey.version == version
    let packages = try await deliver(version, from: source, to: target)
    try await target.shell.change(.upgrade, "upgrading", packages)
    try await options.cluster.wait(
      "\(target.name) is back", within: options.common.timeout, for: isCurrent ? .zero : Self.settle
    ) {
      try await client.status().obstacles(
        afterUpgrading: [target.name], to: PackageSource.release(of: version), since: before)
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

  /// The manager whose upgrade lets the feature level rise; nil if all managers run the version.
  ///
  /// - Parameter installed: the nodes' packages, in the order of the upgrade.
  func lastManager(toGet version: String, installed: [(node: String, version: String?)]) -> String? {
    let outdated = installed.filter { package in
      // An interrupted upgrade may have installed the package without restarting the daemon.
      let running = nodes.first { $0.name == package.node }?.version
      return package.version != version || running != PackageSource.release(of: version)
    }
    return outdated.map { $0.node }.last { name in managers.contains { $0.name == name } }
  }

  /// Why the upgrade of these nodes is not over. Problems that the cluster had before do not count.
  func obstacles(afterUpgrading names: [String], to release: String, since before: ClusterStatus) -> [String]
  {
    let outdated = names.compactMap { name -> String? in
      let version = nodes.first { $0.name == name }?.version ?? "none"
      return version == release ? nil : "\(name) reports version \(version)"
    }
    // These problems are expected between the first node and the last, last until an operator restarts a
    // guard, are unknown to older managers, or lie outside the cluster.
    var ignored: [ProblemCode] = [
      .featureLevelHeld, .restartDue, .backupMissing, .databaseMachineDiffers, .replicasShareVolume,
      .receiverFailing,
    ]
    // Nodes before 0.5 did not watch responses, so such a problem may be an old one.
    if before.nodes.contains(where: { PackageSource.release($0.version, precedes: "0.5") }) {
      ignored += [.hostDown, .serviceErrors]
    }
    let new = (problemDetails ?? []).filter { problem in
      !problem.code.isAdvisory && !ignored.contains(problem.code)
        && before.problemDetails?.contains { $0.code == problem.code && $0.subject == problem.subject }
          == false
    }
    return obstaclesToMaintenance + outdated + new.map(\.message)
  }
}
