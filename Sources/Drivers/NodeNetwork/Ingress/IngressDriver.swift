public import Cluster
import Foundation
import Glibc
import Guards
public import Logging
import Support
import Synchronization
import Timing

/// Configures and announces the node's ingress addresses. They stay when this process ends; `IngressGuard`
/// watches over them then. The reconciler sends one plan at a time.
public actor IngressDriver {
  private typealias Binding = IngressRecord.Binding

  /// A node that has failed to configure an address is not offered it again for this long.
  private static let failureLasts = Swift.Duration.seconds(60)
  /// Until then the former holder may still answer for the address.
  private static let burstLasts = Swift.Duration.seconds(4)
  /// Above the metric of any route of the host's own.
  private static let routeMetric = 7_444

  private let directory: String
  private let launcher: GuardLauncher?
  private nonisolated let lease = Mutex<(renewedAt: ContinuousClock.Instant, tolerance: Tolerance)?>(nil)
  private var record: IngressRecord
  private var applied: IngressPlan?
  /// The families of the tables that this process has loaded.
  private var loadedTables: [String] = []
  private var failures: [String: (message: String, at: ContinuousClock.Instant)] = [:]
  /// The count is odd during a change, so that an inspection can tell whether one has overlapped it.
  private var changes = 0
  private var reports: [IngressReport] = []
  private var announcer = Announcer()
  private var probes = AddressProbes()
  private var keys: GuardKeys
  private var nextExtension = ContinuousClock.now
  private var burstEnd = ContinuousClock.now
  private var nextAnnouncement = ContinuousClock.now
  private var nextInspection = ContinuousClock.now

  /// - Parameters:
  ///   - guardProgram: calls `IngressGuard.run` when it is started with `IngressGuard.command`.
  ///   - secret: the node's private key, from which that of its guard is derived.
  public init(
    directory: String = "/run/tercet/ingress", guardProgram: String?, secret: [UInt8], logger: Logger
  ) {
    keys = GuardKeys(secret: secret)
    self.directory = directory
    launcher = guardProgram.map {
      GuardLauncher(
        program: $0, command: IngressGuard.command, directory: directory,
        risk: "two nodes may hold an ingress address", logger: logger)
    }
    record = IngressRecord(in: directory)
  }

  /// The renewal does not block.
  public nonisolated func renewLease(tolerance: Tolerance) {
    _ = GuardProcess.renewLease(in: directory, toleranceMilliseconds: tolerance.duration.milliseconds)
    lease.withLock { $0 = (.now, tolerance) }
  }

  private var tolerance: Tolerance { lease.withLock { $0?.tolerance } ?? .shortest }

  private var hasLease: Bool {
    guard let last = lease.withLock({ $0?.renewedAt }) else { return false }
    return ContinuousClock.now - last < .milliseconds(IngressFence.renewalCounts.milliseconds)
  }

  // MARK: Changes

  public func perform(_ plan: IngressPlan) async -> ActionResult {
    changes += 1
    defer {
      changes = changes + 1
      nextInspection = .now
    }
    do throws(NetworkError) {
      let notice = try await apply(plan)
      return notice.map { ActionResult.replaced($0) } ?? .done
    } catch {
      // Unlike a failure, this does not delay another plan, which may have to remove an address.
      return .partial(error.text)
    }
  }

  /// The demand on the host, or nil during a change. The addresses are not part of it: they decide who holds
  /// the ingress, so `inspect` reports them.
  var demand: HostDemand? {
    guard changes.isMultiple(of: 2) else { return nil }
    let held = applied == nil ? [] : reports.filter { $0.isHeld && $0.obstacle == nil }.map(\.stack)
    let routes = record.routes.filter { held.contains($0.stack) }
    return HostDemand(
      owner: .ingress, revision: changes,
      requirements: routes.map { .route($0.address, device: $0.device) }
        + loadedTables.map { .table("\($0) \(HandoverRules.name)", rules: nil) })
  }

  /// Returns a notice if connections cannot be handed over.
  private func apply(_ plan: IngressPlan) async throws(NetworkError) -> FailureText? {
    var plan = plan
    // A worker may report any text.
    for place in plan.peers.indices {
      plan.peers[place].address = IPPrefix(plan.peers[place].address)?.host ?? "unknown"
    }
    let old = record
    let host = try HostInterfaces.read()
    let layout = IngressLayout(plan, on: host, after: old, hasLease: hasLease)
    var new = layout.record
    new.tables = layout.rules.families
    new.keys = keys.shared(in: plan)
    new.claims = plan.entries.map { entry in
      let own = new.addresses.filter { $0.stack == entry.stack && $0.device != HostInterfaces.loopback }
      return IngressFence.Claim(
        stack: entry.stack, generation: entry.generation,
        isHeld: entry.role == .holder && own.count == entry.addresses.count)
    }
    let staleAddresses = old.addresses.filter { each in !new.addresses.contains { $0.target == each.target } }
    let staleRoutes = old.routes.filter { each in !new.routes.contains { Self.route($0) == Self.route(each) }
    }
    // Nothing is configured that the guard and the next process do not know of.
    var both = new
    both.addresses += staleAddresses
    both.routes += staleRoutes
    both.tables = Set(old.tables + new.tables).sorted()
    try save(both)

    var notice: FailureText?
    if !new.tables.isEmpty { notice = await load(layout.rules, replacing: both.tables) }
    for stack in Set(new.addresses.map(\.stack)).sorted() {
      guard await !add(stack, of: new, on: host) else { continue }
      for place in new.claims.indices where new.claims[place].stack == stack {
        new.claims[place].isHeld = false
      }
    }
    try await Tool.runIP(staleAddresses.filter { $0.exists(on: host) }.map { "address delete \($0.target)" })
    // A route is gone already if its interface was down.
    try? await Tool.runIP(staleRoutes.map { "route delete \(Self.route($0))" })
    if new.tables.isEmpty, !both.tables.isEmpty { _ = await load(layout.rules, replacing: both.tables) }
    try save(new)
    applied = plan
    return notice
  }

  private static func route(_ binding: Binding) -> String {
    "\(binding.address) dev \(binding.device) metric \(routeMetric)"
  }

  /// Returns whether it succeeded.
  private func add(_ stack: String, of new: IngressRecord, on host: HostInterfaces)
    async -> Bool
  {
    let missing = new.addresses.filter { $0.stack == stack && !$0.exists(on: host) }
    let routes = new.routes.filter { $0.stack == stack }
    var commands = missing.map {
      "address replace \($0.target) \(AddressLifetime.options(for: $0, tolerance: tolerance))"
    }
    commands += routes.map { "route replace \(Self.route($0))" }
    guard !missing.isEmpty else {
      // A route fails while its interface is down, which is reported as an obstacle.
      try? await Tool.runIP(commands)
      return true
    }
    do throws(NetworkError) {
      try await Tool.runIP(commands)
      try announce(missing, on: host)
      burstEnd = .now + Self.burstLasts
      nextAnnouncement = .now
      failures[stack] = nil
      return true
    } catch {
      failures[stack] = (error.description, .now)
      return false
    }
  }

  /// The addresses work without these rules.
  private func load(_ new: HandoverRules, replacing tables: [String]) async -> FailureText? {
    do throws(NetworkError) {
      loadedTables = []
      try await Tool.nft.run(["-f", "-"], input: new.text(replacing: tables))
      loadedTables = new.families
      return nil
    } catch {
      return "open connections could not be carried through a move: \(error)"
    }
  }

  private func save(_ new: IngressRecord) throws(NetworkError) {
    guard new != record || access(directory + "/plan", F_OK) != 0 else { return }
    // A failure shows when the file is written.
    try? FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try new.write(in: directory)
    record = new
  }

  private func announce(_ bindings: [Binding], on host: HostInterfaces) throws(NetworkError) {
    for binding in bindings where binding.device != HostInterfaces.loopback {
      if let link = host[binding.device] { try announcer.announce(binding.address.address, on: link) }
    }
  }

  // MARK: Observation

  /// Observes, announces and keeps the guard running, until cancelled.
  public func run(_ report: @Sendable (Observation) -> Void) async {
    var last = IngressObservation()
    while !Task.isCancelled {
      let status = record.claims.isEmpty ? nil : IngressGuard.status(in: directory)
      if status == nil, !record.claims.isEmpty { await launcher?.startUnlessRunning() }
      if status != nil, hasLease { await launcher?.replaceIfOutdated() }
      if changes.isMultiple(of: 2), ContinuousClock.now >= nextExtension, hasLease { extendAddresses() }
      probes.step()
      if changes.isMultiple(of: 2), ContinuousClock.now >= nextInspection { await inspect() }
      if changes.isMultiple(of: 2), ContinuousClock.now >= nextAnnouncement, hasLease {
        repeatAnnouncements()
      }
      var seen = IngressObservation(reports: reports, silentManagers: status?.silentManagers ?? [])
      seen.guardKey = keys.publicKey
      if status == nil, reports.contains(where: \.isHeld) {
        seen.silentManagers = record.peers.filter(\.isManager).map(\.name)
      }
      for place in reports.indices {
        seen.reports[place].hearsHolder = status?.heardStacks.contains(reports[place].stack) == true
      }
      if seen != last { report(.ingress(seen)) }
      last = seen
      await nextTick(of: .milliseconds(record.claims.isEmpty ? 500 : 50))
    }
  }

  private func inspect() async {
    nextInspection = .now + .milliseconds(250)
    guard let plan = applied, !plan.entries.isEmpty else {
      probes = AddressProbes()
      // An earlier process has left these. The reconciler answers with a plan.
      reports = record.claims.map { claim in
        var report = IngressReport(stack: claim.stack, generation: claim.generation)
        report.isHeld = claim.isHeld
        return report
      }
      return
    }
    guard let host = try? HostInterfaces.read() else { return }
    let layout = IngressLayout(plan, on: host, after: record, hasLease: false)
    let before = changes
    var found: [IngressReport] = []
    for entry in plan.entries {
      var report = layout.report(on: entry)
      if let failure = failures[entry.stack], ContinuousClock.now - failure.at < Self.failureLasts {
        report.obstacle = report.obstacle ?? failure.message
      }
      if entry.role == .formerHolder { report.hasConnections = await hasConnections(entry.specification) }
      found.append(report)
    }
    guard changes == before else { return }
    probes.watch(
      zip(plan.entries, found).flatMap { layout.probeTargets(of: $0, isHeld: $1.isHeld) }, on: host)
    for place in found.indices { probes.fill(&found[place]) }
    reports = found
  }

  /// The guard does the same, so either of the two processes keeps the addresses.
  private func extendAddresses() {
    nextExtension = .now + .milliseconds(AddressLifetime.intervalMilliseconds)
    let lasting = record.lastingAddresses
    guard !lasting.isEmpty, let host = try? HostInterfaces.read() else { return }
    for binding in lasting where binding.exists(on: host) {
      do { try AddressLifetime.extend(binding, tolerance: tolerance) } catch {
        failures[binding.stack] = (error.description, .now)
      }
    }
  }

  /// Whether the ingress has connections. True if it cannot be told.
  private func hasConnections(_ ingress: Ingress) async -> Bool {
    let sources = ingress.interfaceAddresses.map { $0.isIPv6 ? "src [\($0.host)]" : "src \($0.host)" }
    guard !sources.isEmpty else { return false }
    let filter =
      "state connected exclude time-wait exclude fin-wait-2 ( \(sources.joined(separator: " or ")) )"
    let output = try? await Tool.ss.run(["-Htn"] + filter.split(separator: " ").map { String($0) })
    return output?.isEmpty != true
  }

  /// The announcements go on after the burst, for neighbours that were cut off during the move.
  private func repeatAnnouncements() {
    nextAnnouncement = .now + .milliseconds(ContinuousClock.now < burstEnd ? 100 : 2_000)
    guard applied != nil, !record.addresses.isEmpty, let host = try? HostInterfaces.read() else { return }
    for claim in record.claims where claim.isHeld {
      // A lasting fault has shown at the first announcement, or shows as an obstacle.
      try? announce(record.addresses.filter { $0.stack == claim.stack && $0.exists(on: host) }, on: host)
    }
  }
}
