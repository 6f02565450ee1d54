import Cluster
import Timing

// MARK: Damping the moves of an ingress

// Overloaded machines look unfit in turn, for a few seconds each. So after a failover the next holder must be unfit for
// longer before it is replaced, until it has been above suspicion for a while. The log has the count of failovers,
// because overload also changes the leader.

extension Controllers {
  private static let damping = RetryPolicy(first: Duration.seconds(2), limit: Duration.seconds(30))
  /// Visitors get no answer at all meanwhile.
  private static let longestDampingWhileUnheld = Duration.seconds(6)
  /// The time until an ingress counts as steady after a single failover that nothing has followed.
  private static let steadyAfter = Duration.seconds(10)
  private static let steadyAfterFlapping = Duration.seconds(120)

  /// Whether another node has been fitter than the holder for long enough. It is asked in every pass in which one is.
  mutating func isDue(
    _ holder: HolderCondition, of stack: String, _ ingress: IngressState, reason: String,
    _ pass: inout ControllerPass
  ) -> Bool {
    // The time for which a restarting manager was away must not count towards a fault of its first moments.
    let timer: Condition =
      holder.isReached
      ? .ingressMayMove(stack: stack, generation: ingress.generation)
      : .ingressUnreached(stack: stack, generation: ingress.generation)
    let isSuspected = holder.fitness.grade > .leaving
    if isSuspected, !holder.isTaking, ingress.failovers > 0, !unsteadyIngresses.contains(stack) {
      unsteadyIngresses.append(stack)
    }
    guard timers.hasHeld(timer, for: holder.patience, &pass) else { return false }
    guard holder.fitness.grade != .leaving else { return true }
    var delay = Self.damping.delay(afterFailures: ingress.failovers)
    if holder.isUnheld { delay = min(delay, Self.longestDampingWhileUnheld) }
    if timers.hasHeld(timer, for: delay, &pass) { return true }
    pass.note(
      .ingressMoveDelayed,
      "ingress \(stack): \(reason); it has just failed over, so it moves only if that lasts "
        + "\(DurationText(delay))", subject: stack)
    return false
  }

  /// Ends the damping in time. It is asked in every pass in which no node is fitter than the holder.
  mutating func steadiness(of stack: String, _ ingress: IngressState, _ pass: inout ControllerPass)
    -> IngressChange?
  {
    guard ingress.failovers > 0 else { return nil }
    let hasFlapped = ingress.failovers > 1 || unsteadyIngresses.contains(stack)
    let timer = Condition.ingressSteady(stack: stack, generation: ingress.generation)
    return timers.hasHeld(timer, for: hasFlapped ? Self.steadyAfterFlapping : Self.steadyAfter, &pass)
      ? .steady(generation: ingress.generation) : nil
  }
}
