import Cluster
import Timing

extension Controllers {
  /// The time that a client has to create its container. A container that was removed is forgotten as late.
  private static let oneOffPatience = Duration.seconds(30)

  /// Ends the one-off containers that their nodes do not have. Those of a silent node keep their addresses.
  mutating func decideOneOffs(_ input: ControllerInput, _ pass: inout ControllerPass) {
    var ended: [TaskID] = []
    for task in input.state.oneOffs.values {
      if !input.state.nodes.has(task.node) {
        ended.append(task.id)
      } else if let report = input.report(of: task.node, within: settings.nodeLostAfter), !report.lacksEngine,
        report.appliedIndex >= task.id.placedAt, !report.oneOffs.contains(task.id),
        timers.hasHeld(.done(task.id), for: Self.oneOffPatience, &pass)
      {
        ended.append(task.id)
      }
    }
    if !ended.isEmpty { pass.propose(.oneOff(.end(ended))) }
  }
}
