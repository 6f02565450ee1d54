import Cluster
import Timing

extension Controllers {
  /// A node that stays in touch for so long has renewed its guards' leases.
  private static let leasesRenewedWithin = Duration.seconds(2)

  /// Puts a shorter tolerance in force once the guards of all primaries and ingress holders have it.
  mutating func decideSettings(_ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let change = input.state.settings.formerTolerance?.replacedAt else { return }
    let guarded = input.state.nodes.keys.filter { node in
      input.state.databases.values.contains { $0.mayServe(on: node) }
        || input.state.ingresses.values.contains { $0.holder == node }
    }
    let haveApplied = guarded.allSatisfy {
      input.reports[$0]?.appliedIndex ?? 0 >= change && input.age(of: $0) < settings.nodeHeardWithin
        && !input.isDeaf($0)
    }
    guard haveApplied,
      guarded.isEmpty
        || timers.hasHeld(.toleranceLeased(replacedAt: change), for: Self.leasesRenewedWithin, &pass)
    else { return }
    pass.propose(.settings(.endFormerTolerance(replacedAt: change)))
  }
}
