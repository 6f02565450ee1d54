import Cluster
import Timing

// MARK: Outages of the services that jobs observe

extension Controllers {
  /// A node that has just returned or joined needs a moment to probe its peers.
  private static let unreachedAfter = Duration.seconds(5)

  /// Commits each change of the tasks that serve for an observed service. The log then says that a run is due,
  /// whichever leader sees the service return. Returns whether it proposed anything.
  mutating func recordOutages(_ input: ControllerInput, _ pass: inout ControllerPass) -> Bool {
    let wasUnobserved = followsLeaderlessPeriod(input)
    let before = pass.intents.count
    for (name, state) in input.state.jobs {
      let job = input.state.services[name]?.specification.job
      for service in job?.runsAfterOutageOf ?? [] {
        let observed = ServiceName(stack: name.stack, service: service)
        let known = state.servers(of: service) ?? []
        let found: [String]? = wasUnobserved ? [] : servers(of: observed, known: known, input, &pass)
        guard let found, found != known else { continue }
        pass.propose(.job(name, .observe(service: service, servers: found)))
      }
    }
    if wasUnobserved, pass.intents.count == before { recordedLeaderless = input.leaderlessUntil }
    return pass.intents.count > before
  }

  /// A service's serving tasks, or a database's primary. Nil while a node's first report is on its way.
  private mutating func servers(
    of name: ServiceName, known: [String], _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> [String]? {
    var candidates: [(server: String, node: String, serves: Bool)] = input.index.tasks(of: name).map {
      ($0.id.description, $0.node, input.phase(of: $0) == .serving)
    }
    for (key, database) in input.state.databases
    where database.stack == name.stack && database.specification.service?.name == name.service {
      guard let primary = database.primary else { continue }
      candidates.append((primary, primary, input.database(key, on: primary)?.primary != nil))
    }
    // Requests outlast a shorter silence, so it is no outage.
    let limit = max(settings.nodeHeardWithin, settings.tolerance.extending(.zero))
    candidates.removeAll { candidate in
      input.state.nodes[candidate.node]?.health != .ready || input.engineless.contains(candidate.node)
        || input.silenceAsLeader(of: candidate.node) >= limit
    }
    // A new leader gives known servers time to speak, but a return needs a node that it has really heard.
    candidates.removeAll { !known.contains($0.server) && input.age(of: $0.node) >= settings.nodeHeardWithin }
    guard candidates.allSatisfy({ input.reports.has($0.node) }) else { return nil }
    let serving = candidates.filter { $0.serves }
    for candidate in serving {
      let silence = input.silenceAsLeader(of: candidate.node)
      pass.wait(until: input.now + Duration(nanoseconds: limit.nanoseconds - silence.nanoseconds))
    }
    guard isReached(name, on: serving.map { $0.node }, input, &pass) else { return [] }
    return serving.map { $0.server }.sorted()
  }

  /// Whether this leadership began soon after a period without a leader, in which nobody watched the services, and has
  /// not recorded that period yet. The leader that ended the period may have died before it recorded anything.
  private func followsLeaderlessPeriod(_ input: ControllerInput) -> Bool {
    guard let end = input.leaderlessUntil else { return false }
    return end != recordedLeaderless && end + settings.nodeLostAfter >= input.leadingSince
  }

  /// Two data nodes may be cut off from each other while the leader hears both.
  private mutating func isReached(
    _ name: ServiceName, on nodes: [String], _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    guard let network = input.state.network, network.isActive, !nodes.isEmpty else { return true }
    var isReached = true
    for (client, report) in input.reports
    where !nodes.contains(client) && input.state.nodes.takesTasks(client) {
      guard let reached = report.network?.reached, !nodes.contains(where: { reached.contains($0) }),
        input.state.tasks(on: client).contains(where: { $0.service.stack == name.stack && !$0.isDone })
      else { continue }
      if timers.hasHeld(.unreached(name, from: client), for: Self.unreachedAfter, &pass) { isReached = false }
    }
    return isReached
  }
}
