import Cluster
import Timing

extension Controllers {
  /// Lets each database take its next step. `DatabaseDecision` has the rules.
  mutating func decideDatabases(_ input: ControllerInput, _ pass: inout ControllerPass) {
    flapDampers.removeAll { name, _ in !input.state.databases.has(name) }
    outsideMoves.removeAll { name, _ in !input.state.databases.has(name) }
    for (name, database) in input.state.databases {
      flapDampers[name, default: FlapDamper()].observe(database, at: input.now)
      var decision = DatabaseDecision(
        input: input, settings: settings, copies: input.copies(of: database, within: settings.nodeLostAfter),
        flapDamper: flapDampers[name] ?? FlapDamper(), outsideMoves: outsideMoves[name], timers: timers,
        pass: pass)
      decision.decide()
      outsideMoves[name] = decision.outsideMoves
      timers = decision.timers
      pass = decision.pass
    }
  }
}
