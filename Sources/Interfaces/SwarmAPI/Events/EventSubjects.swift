internal import Cluster
internal import Manager
internal import Raft

/// The parts of a view that events tell of. It holds no part of the state, which the manager would then have to copy.
///
/// Every write builds one, so names and attributes are rendered only for the objects that have changed.
struct EventSubjects: Sendable {
  private struct Subject: Equatable {
    let object: ObjectName
    var version: UInt64?
    var facts = Facts.plain([:])
  }

  private enum Facts: Equatable {
    case plain([String: String])
    case service(image: String, digest: String?, replicas: Int?, updateState: String?)

    init(_ service: ServiceState) {
      var replicas: Int?
      if case .replicated(let count) = service.specification.mode, service.specification.job == nil {
        replicas = count
      }
      self = .service(
        image: service.specification.template.image, digest: service.specification.template.imagePin?.digest,
        replicas: replicas, updateState: service.rollout?.swarmStatus.state)
    }

    /// An update has `KEY.old` and `KEY.new` for each attribute that has changed.
    var attributes: [String: String] {
      switch self {
      case .plain(let attributes): return attributes
      case .service(let image, let digest, let replicas, let updateState):
        var attributes = ["image": TaskTemplate.swarmImage(image, pinnedTo: digest)]
        attributes["replicas"] = replicas.map { String($0) }
        attributes["updatestate"] = updateState
        return attributes
      }
    }
  }

  private let cluster: String
  private var subjects: [Subject]

  init(_ swarm: SwarmView) {
    let state = swarm.state
    let view = swarm.view
    cluster = state.cluster
    subjects = swarm.networkNames.map { Subject(object: .network($0)) }
    for secret in state.secrets.values where secret.current != nil {
      subjects.append(Subject(object: .secret(secret.id), version: state.version(ofSecret: secret.id)))
    }
    for (name, node) in state.nodes {
      var facts = ["availability": node.swarmAvailability, "role": node.role, "state": node.swarmState]
      if let manager = view.managers.first(where: { $0.name == name }) {
        facts["leader"] = String(manager.id == view.leadership.leader)
        facts["reachability"] = manager.isReachable ? "reachable" : "unreachable"
      }
      subjects.append(
        Subject(object: .node(name), version: state.version(ofNode: name), facts: .plain(facts)))
    }
    for (name, service) in state.services where service.isListed {
      subjects.append(
        Subject(object: .service(name), version: state.version(ofService: name), facts: Facts(service)))
    }
  }

  func events(since earlier: EventSubjects, at milliseconds: Int64) -> [SwarmEvent] {
    func event(_ action: String, of subject: Subject, details: [String: String] = [:]) -> SwarmEvent {
      let (collection, id, name) = identity(of: subject.object)
      return SwarmEvent(
        type: collection.singular, action: action, id: id, attributes: details.merging(["name": name]) { $1 },
        milliseconds: milliseconds)
    }
    // Most writes change one object, so both lists have the same start and the same end.
    let start = zip(earlier.subjects, subjects).prefix { $0 == $1 }.count
    let end = zip(earlier.subjects[start...].reversed(), subjects[start...].reversed()).prefix { $0 == $1 }
      .count
    let before = earlier.subjects[start...].dropLast(end)
    let after = subjects[start...].dropLast(end)
    let known = Dictionary(before.map { ($0.object, $0) }) { $1 }
    let present = Set(after.map(\.object))
    var events = before.reversed().filter { !present.contains($0.object) }.map { event("remove", of: $0) }
    for subject in after where known[subject.object] != subject {
      guard let old = known[subject.object] else {
        events.append(event("create", of: subject))
        continue
      }
      let former = old.facts.attributes
      let current = subject.facts.attributes
      guard old.version != subject.version || former != current else { continue }
      var details: [String: String] = [:]
      for (key, value) in current where former[key] != value {
        details[key + ".old"] = former[key]
        details[key + ".new"] = value
      }
      events.append(event("update", of: subject, details: details))
    }
    return events
  }

  private func identity(of object: ObjectName) -> (collection: Route.Collection, id: String, name: String) {
    switch object {
    case .node(let name): return (.nodes, name, name)
    case .network(let name): return (.networks, SwarmView.id(.networks, name, cluster: cluster), name)
    case .service(let name):
      return (.services, SwarmView.id(.services, name.description, cluster: cluster), name.swarmName)
    case .secret(let secret):
      let collection: Route.Collection = secret.kind == .secret ? .secrets : .configs
      return (collection, SwarmView.id(collection, secret.name, cluster: cluster), secret.name)
    }
  }
}
