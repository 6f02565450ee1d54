public import Timing

/// The progress of the jobs that point a provider's address or a DNS record at an ingress's holder.
public enum Rerouting: Hashable, Sendable {
  /// - Parameter reason: why its run has not started; may be empty.
  case pending(job: ServiceName, reason: FailureText)
  /// Further attempts may follow.
  ///
  /// - Parameter task: the attempt that failed last.
  case failed(job: ServiceName, reason: FailureText, task: JobTask?)
  case done

  /// A provider may refuse one or two calls while it is busy.
  public static let toleratedFailures = 2
}

extension PlanningState {
  public func reroutes(_ job: ServiceName) -> Bool {
    services[job]?.specification.job?.runsAfterIngressMove == true
  }
}

extension State {
  private static let usualPropagationDelay = Duration.seconds(30)

  /// The stack's jobs that run after each move of its ingress.
  public func reroutingJobs(ofStack stack: String) -> [ServiceName] {
    jobs.keys.filter { $0.stack == stack && reroutes($0) }
  }

  /// For how long visitors may reach a former holder after the jobs have succeeded. Nil if they follow the
  /// announcement of the address at once.
  public func propagationDelay(ofStack stack: String) -> Duration? {
    guard let ingress = ingresses[stack]?.specification else { return nil }
    let isIndirect = ingress.addresses.isEmpty || !reroutingJobs(ofStack: stack).isEmpty
    return ingress.propagationDelay ?? (isIndirect ? Self.usualPropagationDelay : nil)
  }

  /// The rerouting for the present holder.
  public func rerouting(ofStack stack: String) -> Rerouting {
    let all = reroutingJobs(ofStack: stack).map(jobs.rerouting(by:))
    return all.first { if case .failed = $0 { true } else { false } } ?? all.first { $0 != .done } ?? .done
  }

  /// Whether the visitors go to no working node until the jobs have succeeded.
  public func strandsVisitors(ofStack stack: String) -> Bool {
    guard let ingress = ingresses[stack], ingress.holder != nil, rerouting(ofStack: stack) != .done else {
      return false
    }
    return ingress.handover.flatMap { nodes[$0.node]?.health } != .ready
  }

  /// Whether a task must stay on its drained node, because the visitors of an ingress still come there.
  public func isNeededByVisitors(_ task: DesiredTask) -> Bool {
    guard !ingresses.isEmpty,
      nodes[task.node].map({ $0.availability == .drained && $0.health == .ready }) == true
    else { return false }
    return ingresses.contains { stack, ingress in
      var isPublisher: Bool { publishers(ofStack: stack).contains { $0.name == task.service } }
      // The ingress stays, and only a global service's task would end without a replacement.
      if ingress.holder == task.node, ingressNodes(ofStack: stack).allSatisfy({ $0.name == task.node }) {
        return services[task.service]?.specification.mode == .global && isPublisher
      }
      let isReached =
        ingress.holder == task.node
        ? propagationDelay(ofStack: stack) != nil
        : ingress.handover?.node == task.node && ingress.handover?.isRerouting == true
      // The cluster network leads from the published ports to the other services, wherever they run.
      return isReached && (network?.isActive != true || isPublisher)
    }
  }
}

extension JobMap {
  fileprivate func rerouting(by job: ServiceName) -> Rerouting {
    let history = self[job]?.runs ?? []
    // Every later run is told the present holder too, whatever has started it.
    let runs = history[(history.lastIndex { $0.trigger == .ingress } ?? 0)...]
    if runs.contains(where: { $0.phase == .succeeded }) { return .done }
    guard let run = runs.last(where: \.phase.isActive) else {
      let reason = runs.last { $0.phase == .stopped || $0.phase == .failed }?.reason ?? "it has not run"
      return .failed(job: job, reason: "\(reason); repeat it with `tercet job run \(job)`", task: nil)
    }
    if run.phase == .waiting, run.reason.isUnplaceable {
      return .failed(job: job, reason: run.reason.stored, task: nil)
    }
    let failure = run.latestTasks.first {
      $0.phase != .running && $0.phase != .succeeded && $0.attempt >= Rerouting.toleratedFailures
    }
    guard let failure else { return .pending(job: job, reason: run.reason.stored) }
    return .failed(
      job: job, reason: "attempt \(failure.attempt + 1) failed on \(failure.node)", task: failure)
  }
}

// MARK: The rate limit

extension IngressState {
  mutating func countAttempts(_ count: Int, at milliseconds: Int64) {
    guard let window = specification.rateLimit?.window else { return }
    attemptMilliseconds += Array(repeating: milliseconds, count: count)
    attemptMilliseconds = attemptMilliseconds.suffix(window.count)
  }

  /// The least time between the retries of a job. They are spread out once half of the rate limit is used.
  public func retrySpacing(at milliseconds: Int64) -> Duration {
    guard let window = specification.rateLimit?.window,
      attempts(in: window, at: milliseconds).count * 2 >= window.count
    else { return .zero }
    return window.spacing
  }

  private func attempts(in window: RateLimit, at milliseconds: Int64) -> [Int64] {
    let length = Int64(window.period.milliseconds)
    // A clock that was set back must not block the attempts until it has caught up.
    return attemptMilliseconds.filter { $0 > milliseconds - length && $0 < milliseconds + length }
  }

  /// How long an attempt has to wait for the rate limit; nil if it may start.
  ///
  /// - Parameters:
  ///   - isUrgent: it may use the attempts that are reserved for failovers.
  ///   - starting: the attempts that were decided and are not counted yet.
  public func rateLimitDelay(isUrgent: Bool, starting: Int = 0, at milliseconds: Int64) -> Duration? {
    guard let window = specification.rateLimit?.window else { return nil }
    let length = Int64(window.period.milliseconds)
    let recent = attempts(in: window, at: milliseconds) + Array(repeating: milliseconds, count: starting)
    let allowed = window.count - (isUrgent ? 0 : window.reserve)
    guard recent.count >= allowed else { return nil }
    return .milliseconds(Int(recent.sorted()[recent.count - allowed] + length - milliseconds))
  }
}
