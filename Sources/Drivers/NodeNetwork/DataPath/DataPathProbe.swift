public import Cluster
import Support
import Synchronization

/// Uses the cluster network as a container does, from a namespace on the bridge, and reports which steps work.
///
/// A round takes a few non-blocking system calls for each step, and starts no process.
public final class DataPathProbe: Sendable {
  private struct Settings {
    var targets: DataPathTargets?
    /// The steps that have left the targets since the last round, even if they are back.
    var removed: Set<DataPathStep> = []
  }

  private let settings = Mutex(Settings())
  private let interval: Swift.Duration

  /// - Parameter intervalMilliseconds: between two rounds while a verdict is open. Otherwise it is twice that.
  public init(intervalMilliseconds: Int = 1_000) { interval = .milliseconds(intervalMilliseconds) }

  /// Nil stops probing. It does not block.
  public func configure(_ targets: DataPathTargets?) {
    settings.withLock { settings in
      let old = settings.targets?.addresses.keys ?? []
      settings.removed.formUnion(old.filter { targets?.addresses.has($0) != true })
      settings.targets = targets
    }
  }

  /// Probes until cancelled, and reports each change.
  public func run(_ report: @Sendable (Observation) -> Void) async {
    var session = Session()
    var last: DataPathReport?
    repeat {
      let current = settings.withLock { settings in
        defer { settings.removed = [] }
        return settings
      }
      for step in current.removed { session.steps[step] = nil }
      await session.round(current.targets)
      // The manager has dropped the results of removed steps.
      if session.report != last || !current.removed.isEmpty { report(.network(.dataPath(session.report))) }
      last = session.report
    } while await pause(for: session.isSettled ? interval * 2 : interval)
  }
}

/// The probe's state between rounds.
private struct Session {
  /// An error is reported once it has occurred this often in a row: Docker may just be replacing the bridge.
  private static let errorLimit = 3
  /// Between later tries, which start processes.
  private static let retryRounds = 10

  var steps: [DataPathStep: StepProbe] = [:]
  private var namespace: ProbeNamespace?
  private var error: NetworkError?
  private var roundsWithError = 0

  var isSettled: Bool { steps.values.allSatisfy(\.history.isSettled) }

  /// Nil while there is nothing to probe.
  var report: DataPathReport? {
    if let error, roundsWithError >= Self.errorLimit { return DataPathReport(error: error.text) }
    guard namespace != nil else { return nil }
    var report = DataPathReport()
    for probe in steps.values.sorted(by: { $0.step < $1.step }) {
      switch probe.history.verdict {
      case .works: report.passed.append(probe.step)
      case .broken(let symptom): report.faults.append(.init(probe.step, symptom))
      case .undecided: break
      }
    }
    return report
  }

  mutating func round(_ targets: DataPathTargets?) async {
    guard let targets, ProbeNamespace.hasBridge else {
      if namespace != nil || error != nil { await ProbeNamespace.removeDevice() }
      self = Session()
      return
    }
    guard roundsWithError < Self.errorLimit || roundsWithError.isMultiple(of: Self.retryRounds) else {
      roundsWithError += 1
      return
    }
    do throws(NetworkError) {
      try await probe(targets)
      error = nil
      roundsWithError = 0
    } catch {
      self.error = error
      roundsWithError = roundsWithError + 1
      namespace = nil
      steps = [:]
    }
  }

  private mutating func probe(_ targets: DataPathTargets) async throws(NetworkError) {
    if namespace?.fits(targets) != true {
      steps = [:]
      namespace = try await ProbeNamespace(subnet: targets.subnet, mtu: targets.mtu)
    } else if let rounds = steps[.name]?.history.roundsWithoutPass, rounds % 30 == 2 {
      // Another program may have taken the probe's own device down or off the bridge.
      try await ProbeNamespace.attach(in: targets.subnet)
    }
    guard let namespace else { return }
    for (step, addresses) in targets.addresses {
      try steps[step, default: StepProbe(step)].round(
        to: addresses, gateway: targets.subnet.gateway, in: namespace)
    }
  }
}
