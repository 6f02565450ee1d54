internal import Cluster
internal import Manager
internal import Raft

/// An event of the scope `swarm`, as moby's `daemon/events.go` makes them.
struct SwarmEvent: Equatable, Sendable {
  let type: String
  let action: String
  let id: String
  let attributes: [String: String]
  let milliseconds: Int64

  var document: JSON {
    [
      "Type": type, "Action": action, "Actor": JSON(["ID": id, "Attributes": attributes]), "scope": "swarm",
      "time": milliseconds / 1_000, "timeNano": milliseconds &* 1_000_000,
    ]
  }
}

/// The parameters of `GET /events`. The engine reports any that are invalid.
struct EventQuery: Sendable {
  private static let nameFilters = [
    "config", "container", "daemon", "image", "network", "node", "plugin", "secret", "service", "volume",
  ]

  private let filters: Filters?
  private let since: Int64?
  private let until: Int64?

  init(_ request: APIRequest, at now: Int64) {
    filters = try? Filters(request, allowed: nil)
    since = request.query["since"].flatMap { SwarmView.milliseconds(of: $0, at: now) }
    until = request.query["until"].flatMap { SwarmView.milliseconds(of: $0, at: now) }
  }

  var includesPast: Bool { since != nil || until != nil }

  func includes(_ event: SwarmEvent) -> Bool {
    guard let filters, event.milliseconds >= since ?? .min, event.milliseconds <= until ?? .max else {
      return false
    }
    let name = event.attributes["name"] ?? ""
    return filters.accepts("type", event.type) && filters.accepts("event", event.action)
      && filters.accepts("scope", "swarm") && filters.accepts("label", labels: event.attributes)
      && Self.nameFilters.allSatisfy { key in
        filters.accepts(key) { event.id.hasPrefix($0) || name.hasPrefix($0) }
      }
  }
}

/// The parts of a view that events tell of. It holds no part of the state, which the manager would then have to copy.
struct EventSubjects: Sendable {
  private struct Subject: Equatable {
    let collection: Route.Collection
    let name: String
    /// The name that its ID is made from.
    let key: String
    var version: UInt64?
    /// An update has `KEY.old` and `KEY.new` for each that has changed.
    var facts: [String: String] = [:]

    var identity: String { "\(collection) \(key)" }
  }

  private let cluster: String
  private var subjects: [Subject]

  init(_ swarm: SwarmView) {
    let state = swarm.state
    let view = swarm.view
    cluster = state.cluster
    subjects = swarm.networkNames.map { Subject(collection: .networks, name: $0, key: $0) }
    for secret in state.secrets.values where secret.current != nil {
      subjects.append(
        Subject(
          collection: secret.id.kind == .secret ? .secrets : .configs, name: secret.id.name,
          key: secret.id.name,
          version: state.version(ofSecret: secret.id)))
    }
    for (name, node) in state.nodes {
      var facts = ["availability": node.swarmAvailability, "role": node.role, "state": node.swarmState]
      if let manager = view.managers.first(where: { $0.name == name }) {
        facts["leader"] = String(manager.id == view.leadership.leader)
        facts["reachability"] = manager.isReachable ? "reachable" : "unreachable"
      }
      subjects.append(
        Subject(collection: .nodes, name: name, key: name, version: state.version(ofNode: name), facts: facts)
      )
    }
    for (name, service) in swarm.allServices {
      var facts = ["image": service.specification.template.swarmImage]
      if case .replicated(let count) = service.specification.mode, service.specification.job == nil {
        facts["replicas"] = String(count)
      }
      facts["updatestate"] = service.rollout?.swarmStatus.state
      subjects.append(
        Subject(
          collection: .services, name: name.swarmName, key: name.description,
          version: state.version(ofService: name), facts: facts))
    }
  }

  func events(since earlier: EventSubjects, at milliseconds: Int64) -> [SwarmEvent] {
    guard subjects != earlier.subjects else { return [] }
    func event(_ action: String, _ subject: Subject, _ details: [String: String] = [:]) -> SwarmEvent {
      let collection = subject.collection
      return SwarmEvent(
        type: collection.singular, action: action,
        id: collection == .nodes ? subject.key : SwarmView.id(collection, subject.key, cluster: cluster),
        attributes: details.merging(["name": subject.name]) { $1 }, milliseconds: milliseconds)
    }
    let known = Dictionary(earlier.subjects.map { ($0.identity, $0) }) { $1 }
    let present = Set(subjects.map(\.identity))
    var events = earlier.subjects.reversed().filter { !present.contains($0.identity) }.map {
      event("remove", $0)
    }
    for subject in subjects where known[subject.identity] != subject {
      guard let old = known[subject.identity] else {
        events.append(event("create", subject))
        continue
      }
      var details: [String: String] = [:]
      for (key, value) in subject.facts where old.facts[key] != value {
        details[key + ".old"] = old.facts[key]
        details[key + ".new"] = value
      }
      events.append(event("update", subject, details))
    }
    return events
  }
}
