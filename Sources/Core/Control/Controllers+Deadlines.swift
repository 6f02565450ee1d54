import Cluster
import Timing

extension Controllers {
  /// Whether an operation has used up its time. It commits the elapsed time every 1 to 5 seconds, and a change of
  /// leader loses no more than that and the election.
  mutating func hasExpired(
    _ deadline: ClusterOperation.Deadline?, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    guard let deadline else { return false }
    let running = Condition.deadline(deadline.key, elapsed: deadline.elapsed)
    let isOver = timers.hasHeld(running, for: deadline.remaining, &pass)
    let interval = min(max(Duration(nanoseconds: deadline.limit.nanoseconds / 20), .seconds(1)), .seconds(5))
    if deadline.remaining > .zero, isOver || timers.hasHeld(running, for: interval, &pass) {
      let record = Intent.elapsed(deadline: deadline.key, deadline.elapsed + timers.duration(of: running))
      if !pass.intents.contains(record) { pass.propose(record) }
    }
    return isOver
  }

  /// The old data is set aside by now, so giving up would start the services without any. An operator has to choose.
  func noteOverdue(_ run: BackupRun, of name: String, _ pass: inout ControllerPass) {
    pass.note(
      .restoreOverdue,
      "the restored data of \(name) has not started on node \(run.node) in time, and its stack is stopped",
      subject: name, node: run.node)
  }
}
