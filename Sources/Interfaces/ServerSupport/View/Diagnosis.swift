import APIDocuments

/// Derives a cluster's problems from its status document. `tercet status` prints them first.
struct Diagnosis {
  private let status: ClusterStatus

  init(_ status: ClusterStatus) { self.status = status }

  /// The worst first.
  var problems: [String] {
    leadership + managers + outside + databases + services + jobs + caches + nodes + network
  }

  private var jobs: [String] { status.jobs?.flatMap(\.problems) ?? [] }

  private var network: [String] {
    guard let network = status.network, network.active, !network.notJoined.isEmpty else { return [] }
    return [
      "not on the cluster network yet: \(network.notJoined.joined(separator: ", ")); run `tercet network join`"
    ]
  }

  private var leadership: [String] {
    var problems: [String] = []
    if status.leader == nil { problems.append("no leader is known: nothing can be changed") }
    if status.takesPart == false {
      problems.append(
        "\(status.answeredBy) is quarantined, or has not heard from a leader since it started: this status may be stale"
      )
    } else if let warning = status.freshness.warning {
      problems.append(warning)
    }
    return problems
  }

  private var managers: [String] {
    status.managers.compactMap { manager in
      let name = "manager \(manager.name) in zone \(manager.zone)"
      if let diagnostic = manager.diagnostic { return "\(name): \(diagnostic)" }
      return manager.reachable ? nil : "\(name) is not reachable from \(status.answeredBy)"
    }
  }

  private var outside: [String] {
    let cutOff = status.nodes.filter { $0.reachesOutside == false }
    if cutOff.count > 1, !status.nodes.contains(where: { $0.reachesOutside == true }) {
      return ["no node reaches the outside, so no database is moved; check the uplinks and `outside.targets`"]
    }
    return cutOff.map { "node \($0.name) in zone \($0.zone) does not reach the outside" }
  }

  private var databases: [String] {
    status.databases.flatMap { DatabaseDiagnosis($0, isCurrent: status.isCurrent).problems }
  }

  private var services: [String] {
    status.services.flatMap { service -> [String] in
      var problems: [String] = []
      if service.serving < service.desired {
        problems.append("service \(service.name): \(service.serving) of \(service.desired) tasks ready")
      }
      if let pin = service.pin, pin.waiting != nil {
        problems.append(
          "service \(service.name) \(pin.summary); `tercet release \(service.name)` moves it without the data"
        )
      }
      switch service.rollout?.phase {
      case .paused: problems.append("service \(service.name): rollout paused: \(service.why)")
      case .rollingBack: problems.append("service \(service.name): rolling back: \(service.why)")
      case .rolledBack: problems.append("service \(service.name): rolled back: \(service.why)")
      case .updating, .completed, nil: break
      }
      return problems
    }
  }

  private var caches: [String] {
    status.caches.flatMap { cache -> [String] in
      if !cache.reachable { return ["cache \(cache.name) is unreachable (\(cache.backlog))"] }
      guard let lag = cache.lag, lag < Self.noticeableLag else {
        return ["cache \(cache.name): \(cache.backlog)"]
      }
      return []
    }
  }

  private var nodes: [String] {
    let known = Set(restatements)
    return status.nodes.flatMap { node -> [String] in
      let lost = node.health == "lost" ? [node.lostProblem] : []
      let drained = node.availability == "drained" ? ["node \(node.name) is drained"] : []
      return lost + drained + node.problems.filter { !known.contains($0) }.map { "node \(node.name): \($0)" }
    }
  }

  /// The leader's report includes its controllers' notes. These are the notes that only repeat a problem listed here,
  /// in the controllers' wording. A note that adds a cause or a remedy is not among them.
  private var restatements: [String] {
    let nodes = status.nodes.filter { $0.health == "lost" }.map(\.lostProblem)
    let caches = status.caches.filter { !$0.reachable }.map {
      "cache \($0.name) does not answer; its pages may be stale"
    }
    let databases = status.databases.flatMap {
      DatabaseDiagnosis($0, isCurrent: status.isCurrent).restatements
    }
    return nodes + caches + databases
  }

  /// A busy site always has some purges in flight.
  private static let noticeableLag = 1_000
}

extension ClusterStatus.Node {
  fileprivate var lostProblem: String { "node \(name) in zone \(zone) is lost" }
}

extension ClusterStatus.Service {
  fileprivate var why: String { rollout?.reason ?? "no reason was given" }
}

extension CacheStatus {
  fileprivate var backlog: String {
    switch lag {
    case nil:
      "a full flush is pending: it missed more purges than are kept, or was never purged\(age)"
    case 0: "no purges pending"
    case 1: "1 purge pending\(age)"
    case let count?: "\(count) purges pending\(age)"
    }
  }
  private var age: String {
    guard staleSinceMilliseconds != nil, let staleMilliseconds else { return "" }
    return ", the oldest for \(staleMilliseconds / 1_000) s"
  }
}
