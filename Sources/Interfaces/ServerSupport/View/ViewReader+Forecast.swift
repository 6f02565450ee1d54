package import APIDocuments
package import Cluster
import Control
import Manager
import Timing

extension ViewReader {
  /// `POST /v1/plan`: deploys the stack on a copy of the state, and runs the controllers on that copy.
  ///
  /// - Parameters:
  ///   - located: by new volume, the node on which the client has found its data.
  ///   - origin: the operator who would deploy.
  package func forecast(for stack: Stack, located: [String: String] = [:], origin: String = "plan")
    -> PlacementForecast
  {
    if let reason = view.refusal(toPropose: stack.withoutPlaceholders, origin: origin) {
      return PlacementForecast(refusal: reason)
    }
    var trial = state
    let proposal = Proposal(
      request: nil, origin: origin, wallClockMilliseconds: view.wallClockMilliseconds,
      intent: .deploy(stack.fillingPlaceholders))
    if let reason = trial.apply(proposal, at: trial.appliedIndex + 1).outcome.refusalText {
      return PlacementForecast(refusal: reason)
    }
    let sources = Set(stack.services.flatMap(\.template.mounts).map(\.source))
    let searches = trial.storage.searches.filter { sources.contains($0.source) }
    trial.assumeSearchesEnded(located: located)
    if !located.isEmpty, let reason = trial.splitRefusal(ofStack: stack.name) {
      return PlacementForecast(refusal: reason.description)
    }
    let deployed = trial
    let sharing = trial.sharedVolumes(concerning: stack.name).filter { !$0.isDeleted }.map {
      self.sharing(of: $0, in: trial)
    }
    trial.assumeVolumesFilled()
    let forecast = Forecast(
      stack: stack.name, in: trial, after: state, reports: state.nodes.keys.compactMap(freshReport))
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
      zoneLoss: Set(state.nodes.values.map(\.zone)).sorted().map { zone in
        loss(of: zone, for: stack, forecast: forecast, in: trial)
      })
    addWork(of: deployed, to: &result)
    if !forecast.downtimes.isEmpty { result.downtime = forecast.downtimes.map { describe($0, in: deployed) } }
    if !sharing.isEmpty { result.sharedVolumes = sharing.sorted { $0.name < $1.name } }
    let shareable = shareableVolumes(of: stack, in: trial)
    if !shareable.isEmpty { result.shareableVolumes = shareable }
    if !searches.isEmpty { result.volumeSearches = searches }
    let passwords = passwordWarnings(for: stack, in: trial).map(\.text)
    if !passwords.isEmpty { result.passwordWarnings = passwords }
    let warnings = volumeWarnings(for: stack, in: trial).map(\.text)
    if !warnings.isEmpty { result.volumeWarnings = warnings }
    return result
  }

  /// Adds the updates and the runs that the deploy has begun.
  private func addWork(of deployed: State, to forecast: inout PlacementForecast) {
    let updates = deployed.services.filter { name, service in
      !service.isJob && service.revision == deployed.appliedIndex && state.services.has(name)
    }
    if !updates.isEmpty { forecast.updates = updates.map(\.0.description) }
    let runs = deployed.jobs.filter { name, job in
      job.runs.last?.number ?? 0 > state.jobs[name]?.runs.last?.number ?? 0
    }
    if !runs.isEmpty { forecast.runs = runs.map(\.0.description) }
  }

  private func volumeWarnings(for stack: Stack, in trial: State) -> [DeployWarning] {
    let blocked = stack.services.map { ServiceName(stack: stack.name, service: $0.name) }.compactMap { name in
      volumeObstacle(of: name, in: trial).map {
        DeployWarning(.taskMayWait, "\(name) cannot start: \($0.message)")
      }
    }
    return blocked
      + VolumeSharing(state: trial).warnings(for: stack.name).map { DeployWarning(.asWritten, $0) }
  }

  private func sharing(of volume: SharedVolume, in trial: State) -> PlacementForecast.Sharing {
    let database = volume.specification.database
    var sharing = PlacementForecast.Sharing(name: volume.name, source: volume.source, database: database)
    sharing.backedUp = trial.databases[database]?.specification.backup != nil
    sharing.isNew = volume.fill != nil
    sharing.hosts = trial.possibleHosts(of: volume)
    sharing.copiedFrom = sharing.hosts.isEmpty ? nil : trial.copyingNode(of: volume)
    sharing.stopsServices =
      trial.hasLiveOrigin(volume) && state.storage.mountingUser(ofVolume: volume.source) != nil
    return sharing
  }

  /// The named volumes that pin a service of the stack, although another zone could run it.
  private func shareableVolumes(of stack: Stack, in trial: State) -> [String] {
    let hosts = trial.nodes.values.filter(\.description.runsContainers)
    guard Set(hosts.map(\.zone)).count > 1 else { return [] }
    let pinned = trial.services.filter { $0.0.stack == stack.name && $0.1.needsPin }
    let mounts = pinned.flatMap(\.1.specification.template.mounts).filter { mount in
      mount.kind != .bind && mount.isLocalStorage && mount.isPlainDirectory && !mount.isReadOnly
        && !mount.source.contains("{") && !trial.storage.isMeantToDiffer(mount.source)
    }
    // A backup's profile says that the files are a database's.
    let databases = (stack.volumes ?? []).filter { $0.procedure.profile != nil }.map(\.source)
    return Set(mounts.map(\.source)).subtracting(databases).sorted()
  }

  private func loss(
    of zone: String, for stack: Stack, forecast: Forecast, in trial: State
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
    for (name, service) in trial.services
    where name.stack == stack.name && trial.services.updatedService(of: name) == nil {
      let volumes = service.specification.template.sharedSources.compactMap { trial.sharedVolumes[$0] }
      let lost = volumes.first { volume in
        guard let database = trial.databases[volume.specification.database] else { return false }
        return outage(of: database, without: zone, keepsQuorum: keepsQuorum) != nil
      }
      guard let lost, !loss.stops.contains(where: { $0.name == name.service }) else { continue }
      loss.restarts.removeAll { $0 == name.service }
      let reason = "its volume \(lost.source) stops with database \(lost.specification.database)"
      loss.stops.append(.init(kind: .service, name: name.service, reason: reason))
    }
    for (name, database) in trial.databases where database.stack == stack.name {
      if let reason = outage(of: database, without: zone, keepsQuorum: keepsQuorum) {
        loss.stops.append(.init(kind: .database, name: name, reason: reason))
      }
    }
    return loss
  }

  /// The forecast assumes that the database has a copy in sync wherever it can have one.
  private func outage(of database: Database, without zone: String, keepsQuorum: Bool) -> String? {
    let zones = database.specification.zones.filter(runsDatabases)
    guard zones.contains(zone) else { return nil }
    guard zones.contains(where: { $0 != zone }) else { return "it has no copy in another available zone" }
    guard keepsQuorum else { return "the remaining managers have no quorum to continue with one copy" }
    let primaryZone = database.primary.flatMap { state.nodes[$0]?.zone } ?? zones[0]
    return database.obstacle(toLosing: zone == primaryZone ? .primary : .secondary)?.description
  }

  private func runsDatabases(_ zone: String) -> Bool {
    state.nodes.values.contains { $0.zone == zone && $0.description.runsDatabases && $0.health == .ready }
  }
}

extension Stack {
  /// The stack as a deploy submits it, after the deploy has uploaded the large contents.
  package var withoutPlaceholders: Stack {
    var stack = self
    for (place, secret) in (secrets ?? []).enumerated() where secret.placeholderBytes != nil {
      stack.secrets?[place].content = nil
    }
    return stack
  }

  /// The stack with contents of the sizes that the placeholders state, so that the limits of the secrets
  /// apply. Beyond the limit of all secrets the deploy is refused anyway.
  fileprivate var fillingPlaceholders: Stack {
    var stack = self
    var total = 0
    for (place, secret) in (secrets ?? []).enumerated() where total <= SecretMap.maximumSecretBytes {
      guard let bytes = secret.placeholderBytes else { continue }
      stack.secrets?[place].content = SecretContent(Array(repeating: UInt8(ascii: "x"), count: bytes))
      total += bytes
    }
    return stack
  }
}
