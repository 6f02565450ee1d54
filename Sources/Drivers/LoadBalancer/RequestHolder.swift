public import Cluster
import Foundation
import Logging
import Support
import Synchronization
import Timing

/// Keeps a `HoldPlan` in force in HAProxy, and observes the requests that still run.
///
/// HAProxy knows only a deadline, which this renews. So a hold ends by itself when the manager dies or
/// freezes.
public final class RequestHolder: Sendable {
  private struct Desired {
    var plan: HoldPlan
    var since = ContinuousClock.now
  }

  private struct Reloads: Equatable {
    var begun = 0
    var ended = 0
  }

  private let worker: Worker
  private let master: Master
  private let logger: Logger
  /// The desired hold, which is written by the manager's loop, and read by `run` and for reloads.
  private let desired = Mutex<Desired?>(nil)
  private let reloads = Mutex(Reloads())
  private let changes: AsyncStream<Void>
  private let didChange: AsyncStream<Void>.Continuation

  init(worker: Worker, master: Master, logger: Logger) {
    self.worker = worker
    self.master = master
    self.logger = logger
    (changes, didChange) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
  }

  /// Sets the hold and returns at once; nil releases all requests.
  public func hold(_ plan: HoldPlan?) {
    let isNew = desired.withLock { desired in
      guard desired?.plan != plan else { return false }
      desired = plan.map { Desired(plan: $0) }
      return true
    }
    if isNew { didChange.yield() }
  }

  /// Carries out the plans until cancelled. Call it once.
  public func run(_ report: @Sendable (HoldObservation) -> Void) async {
    for await _ in changes {
      await withTaskGroup(of: Void.self) { group in
        // Apart from `enforce`, which waits for the master while that reloads.
        group.addTask {
          while await pause(for: .milliseconds(250)) { if self.plan != nil { await self.renewLease() } }
        }
        await enforce(report)
        group.cancelAll()
      }
      // If this fails, the hold expires.
      _ = try? await apply(HoldSettings())
    }
  }

  /// Without a plan, it ends the lease. `enforce` reports a worker that does not answer.
  func renewLease() async {
    _ = try? await worker.setVariable(HoldSettings.untilVariable, to: settings.until)
  }

  /// Returns when there is no plan.
  private func enforce(_ report: @Sendable (HoldObservation) -> Void) async {
    var applied: (plan: HoldPlan, version: Int, reloads: Reloads)?
    var last: HoldObservation?
    var hasFailed = false
    while let plan, !Task.isCancelled {
      do throws(LoadBalancerError) {
        let before = reloads.withLock { $0 }
        // A new worker has version 0.
        let version = try await worker.variable(HoldSettings.versionVariable)
        if applied?.plan != plan || applied?.version != version || applied?.reloads != before {
          applied = (plan, try await apply(HoldSettings(plan)), before)
        }
        // An observation confirms the plan, which the worker from a simultaneous reload may lack.
        if plan.isDraining, before.begun == before.ended {
          let seen = try await observe(plan)
          if seen != last, reloads.withLock({ $0 }) == before {
            report(seen)
            last = seen
          }
        }
      } catch {
        if !hasFailed { logger.warning("requests cannot be held", metadata: ["reason": "\(error)"]) }
        hasFailed = true
      }
      // A new plan ends the pause.
      _ = try? await waitUntil(every: .milliseconds(10), within: .milliseconds(plan.isDraining ? 50 : 250)) {
        self.plan != plan
      }
    }
  }

  /// Returns the settings with which the new worker starts. Their lease also covers the time until then.
  func beginReload() -> HoldSettings {
    reloads.withLock { $0.begun += 1 }
    guard let plan else { return HoldSettings() }
    var settings = HoldSettings(plan)
    settings.until += master.socket.timeoutMilliseconds
    return settings
  }

  func endReload() { reloads.withLock { $0.ended += 1 } }

  /// The settings for a worker that starts now.
  var settings: HoldSettings { plan.map { HoldSettings($0) } ?? HoldSettings() }

  /// The limit also applies if the manager's loop no longer decides.
  private var plan: HoldPlan? {
    let limit = Swift.Duration.milliseconds(PlannedStop.holdLimit.milliseconds)
    return desired.withLock { $0.flatMap { ContinuousClock.now - $0.since < limit ? $0.plan : nil } }
  }

  /// Returns the new version, which sends every held request back to the router.
  private func apply(_ settings: HoldSettings) async throws(LoadBalancerError) -> Int {
    try await worker.replaceList(HoldSettings.exemptList, with: settings.exempt)
    try await worker.replaceList(HoldSettings.routesList, with: settings.routes)
    try await worker.setVariable(HoldSettings.untilVariable, to: settings.until)
    let version = try await worker.raiseHoldVersion()
    // Replaced workers pass their held requests to the current one. Failing that, their deadline does.
    for old in (try? await master.oldWorkers()) ?? [] {
      // A worker that still accepts connections would get its own requests back, and let them through.
      guard (try? await old.worker.isStopping()) == true else { continue }
      _ = try? await old.worker.setVariable(HoldSettings.untilVariable, to: HoldSettings().until)
      _ = try? await old.worker.raiseHoldVersion()
    }
    return version
  }

  private func observe(_ plan: HoldPlan) async throws(LoadBalancerError) -> HoldObservation {
    var seen = HoldObservation(plan: plan, clients: [], running: SortedMap())
    try await worker.addTraffic(at: try await worker.servers().filter(\.isBusy), to: &seen)
    for old in try await master.oldWorkers() {
      do throws(LoadBalancerError) {
        try await old.worker.addTraffic(at: old.busy, to: &seen)
      } catch {
        // The worker may have exited meanwhile. Otherwise its requests must not count as finished.
        guard try await master.exits(old.worker) else { throw error }
      }
    }
    return seen
  }
}

extension HoldSettings {
  /// Creates the settings with a full lease from now.
  fileprivate init(_ plan: HoldPlan) {
    self.init(
      until: Int(Date().timeIntervalSince1970 * 1_000) + HoldPlan.lease.milliseconds,
      routes: plan.routes.flatMap { ["\(Route.Kind.service):\($0)", "\(Route.Kind.port):\($0)"] }
        + plan.closed.map(\.backend),
      exempt: plan.exempt.map(\.description))
  }
}
