package import APIDocuments
package import Cluster
import Control
import Manager
import Timing

extension ViewReader {
  /// `POST /v1/plan`: deploys the stack on a copy of the state and asks the scheduler.
  ///
  /// - Parameter located: by new volume, the node on which the client has found its data.
  package func forecast(for stack: Stack, located: [String: String] = [:]) -> PlacementForecast {
    var trial = state
    let proposal = Proposal(request: nil, origin: "plan", wallClockMilliseconds: 0, intent: .deploy(stack))
    if let reason = trial.apply(proposal, at: trial.appliedIndex + 1).outcome.refusalText {
      return PlacementForecast(refusal: reason, unplaceable: [], zoneLoss: [])
    }
    let searches = trial.storage.searches.filter { search in
      stack.services.contains { $0.template.mounts(anyOf: [search.source]) }
    }
    trial.assumeSearchesEnded(located: located)
    if let reason = trial.splitRefusal(ofStack: stack.name) {
      return PlacementForecast(refusal: reason.description, unplaceable: [], zoneLoss: [])
    }
    let forecast = Forecast(stack: stack.name, in: trial)
    let services = forecast.shortfalls.map {
      PlacementForecast.Finding(kind: .service, name: $0.service.service, reason: $0.reason)
    }
    // On one machine, a database's second zone is yet to come.
    let affected = stack.databases.filter {
      !state.nodes.hasOneManager || !$0.zones.contains(where: runsDatabases)
    }
    let databases = affected.flatMap { database in
      database.zones.filter { !runsDatabases($0) }.map {
        PlacementForecast.Finding(
          kind: .database, name: database.name, reason: "no available node in zone \($0) runs databases")
      }
    }
    var result = PlacementForecast(
      unplaceable: services + databases,
      zoneLoss: Set(state.nodes.values.map(\.zone)).sorted().map { loss(of: $0, forecast, stack.databases) })
    if !searches.isEmpty { result.volumeSearches = searches }
    let passwords = passwordWarnings(for: stack, in: trial)
    if !passwords.isEmpty { result.passwordWarnings = passwords }
    let warnings = volumeWarnings(for: stack, in: trial)
    if !warnings.isEmpty { result.volumeWarnings = warnings }
    return result
  }

  private func volumeWarnings(for stack: Stack, in trial: State) -> [String] {
    let blocked = stack.services.map { ServiceName(stack: stack.name, service: $0.name) }.compactMap { name in
      volumeObstacle(of: name, in: trial).map { "\(name) cannot start: \($0.message)" }
    }
    return blocked + VolumeSharing(state: trial).warnings(for: stack.name)
  }

  private func loss(
    of zone: String, _ forecast: Forecast, _ databases: [DatabaseSpecification]
  ) -> PlacementForecast.ZoneLoss {
    let voters = view.managers.filter(\.isVoter)
    let keepsQuorum = voters.count { $0.zone != zone && $0.isReachable } * 2 > voters.count
    var loss = PlacementForecast.ZoneLoss(zone: zone, stops: [], restarts: [])
    for (name, impact) in forecast.impacts(ofLosing: zone, keepsQuorum: keepsQuorum) {
      switch impact {
      case .restarts: loss.restarts.append(name.service)
      case .stops(let reason): loss.stops.append(.init(kind: .service, name: name.service, reason: reason))
      }
    }
    for database in databases where database.zones.contains(zone) && runsDatabases(zone) {
      if let reason = outage(of: database, without: zone, keepsQuorum: keepsQuorum) {
        loss.stops.append(.init(kind: .database, name: database.name, reason: reason))
      }
    }
    return loss
  }

  private func outage(of database: DatabaseSpecification, without zone: String, keepsQuorum: Bool) -> String?
  {
    guard database.zones.contains(where: { $0 != zone && runsDatabases($0) }) else {
      return "it has no copy in another available zone"
    }
    return keepsQuorum ? nil : "the remaining managers have no quorum to continue with one copy"
  }

  private func runsDatabases(_ zone: String) -> Bool {
    state.nodes.values.contains { $0.zone == zone && $0.description.runsDatabases && $0.health == .ready }
  }
}
