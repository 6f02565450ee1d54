import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization
import Timing

/// An operator's request, and the register that it sets.
struct Request: Sendable {
  var intent: OperatorIntent
  var register: String?
  var value = 0
  var disruption = Disturbance.Disruption.none
  var chosenCopy: Zone?
  var order: ClientHistory.RestoreOrder?
  /// Whether the request sets its register at some time after the answer, or never.
  var isDeferred = false

  init(_ intent: OperatorIntent, disruption: Disturbance.Disruption = .none) {
    self.intent = intent
    self.disruption = disruption
  }

  var summary: String {
    if case .deploy(let stack) = intent { "deploy \(stack.name)" } else { intent.intent.summary }
  }

  static func scale(_ service: ServiceName, to replicas: Int) -> Request {
    var request = Request(.scale(service, replicas: replicas), disruption: replicas == 0 ? .web : .none)
    request.register = service.description
    request.value = replicas
    return request
  }

  static func deploy(_ stack: Stack, setting service: ServiceName, to replicas: Int) -> Request {
    var request = Request(.deploy(stack))
    request.register = service.description
    request.value = replicas
    return request
  }

  static func setDrained(_ isDrained: Bool, _ zone: Zone) -> Request {
    var request = Request(isDrained ? .drain(node: zone.rawValue) : .activate(node: zone.rawValue))
    request.register = ClientHistory.register(drained: zone)
    request.value = isDrained ? 1 : 0
    request.disruption = isDrained ? .database : .none
    return request
  }

  static func evacuate(_ zone: Zone) -> Request {
    var request = setDrained(true, zone)
    request.intent = .batch(.evacuate(node: zone.rawValue))
    request.isDeferred = true
    return request
  }

  static func forget(_ zone: Zone) -> Request {
    var request = Request(.forget(node: zone.rawValue), disruption: .web)
    // A forgotten node comes back as a new one, at any time.
    request.register = ClientHistory.register(drained: zone)
    request.value = ClientHistory.unknownValue
    return request
  }

  static func takeOver(_ database: String, on zone: Zone) -> Request {
    var request = Request(.takeOver(database: database, node: zone.rawValue), disruption: .failover)
    request.chosenCopy = zone
    return request
  }

  static let enableNetwork = Request(.enableNetwork(NetworkSettings()))
}

extension Clients {
  /// Real containers cannot follow several changes a second. Beyond this pace the load changes `CounterStack`.
  private static let secondsBetweenChanges = 5.0

  // MARK: Single requests

  /// Submits the request, and returns whether it was applied.
  @discardableResult
  func submit(_ request: Request, at zone: Zone, with api: OperatorAPI) -> Bool {
    var call = ClientHistory.Call(zone: zone, summary: request.summary, called: observer.now)
    observer.count(.intents)
    let response = api.submit(request.intent, at: zone)
    finish(&call, response)
    if let register = request.register { call.writes = [register: request.value] }
    call.disruption = request.disruption
    call.chosenCopy = request.chosenCopy
    call.order = request.order
    let reply = try? JSONDecoder().decode(IntentReply.self, from: response.body)
    call.index = reply?.index
    if let reason = reply?.reason {
      observer.note(.said("refused `\(request.summary)`: \(reason)"), in: zone)
    }
    if request.isDeferred, call.result == .done { call.result = .unknown }
    history.withLock { $0.calls.append(call) }
    return call.result == .done
  }

  /// A linearizable read of all registers. Returns whether it was answered.
  @discardableResult
  func read(at zone: Zone, with api: OperatorAPI) -> Bool {
    var call = ClientHistory.Call(zone: zone, summary: "read", called: observer.now)
    let response = api.get("/v1/status?current=1", at: zone)
    finish(&call, response)
    if let status = try? JSONDecoder().decode(Status.self, from: response.body) {
      call.reads = registers(in: status)
    }
    history.withLock { $0.calls.append(call) }
    return call.reads != nil
  }

  func registers(in status: Status) -> [String: Int] {
    var values: [String: Int] = [:]
    for name in [workload.service, CounterStack.service] {
      values[name.description] = status.service(name)?.desired
    }
    for node in status.nodes {
      values[ClientHistory.register(drained: node.name)] = node.availability == "drained" ? 1 : 0
    }
    return values
  }

  func purge(_ path: String, pages: Int? = nil, at zone: Zone, with api: OperatorAPI) {
    var call = ClientHistory.Call(zone: zone, summary: "purge \(path)", called: observer.now)
    if let pages {
      let purges = (0..<pages).map { page in
        Purge.address(
          host: nil, path: "\(path)/\(page)/".padding(toLength: 1_024, withPad: "x", startingAt: 0))
      }
      finish(&call, api.submit(.purge(purges), at: zone))
    } else {
      finish(&call, api.purge(path, host: workload.host, at: zone))
    }
    if call.result == .done { observer.count(.purges) }
    history.withLock { $0.calls.append(call) }
  }

  private func finish(_ call: inout ClientHistory.Call, _ response: HTTPClient.Response) {
    call.returned = observer.now
    call.error = response.error
    switch response.status {
    case 200: call.result = .done
    case 400..<429:
      call.result = .refused
      observer.count(.refusals)
    case 429, 503:
      observer.count(response.text.contains("overloaded") || response.status == 429 ? .overloads : .timeouts)
    default: break
    }
  }

  /// Changes the release, and returns the request that deploys it.
  func deployment(_ change: (inout Release) -> Void) -> Request {
    let release = desired.withLock { desired in
      change(&desired.release)
      return desired.release
    }
    var request = Request.deploy(workload.stack(release), setting: workload.service, to: release.replicas)
    request.disruption = release.order == .stopFirst ? .web : .none
    return request
  }

  func scaling(to replicas: Int) -> Request {
    desired.withLock { $0.release.replicas = replicas }
    return .scale(workload.service, to: replicas)
  }

  // MARK: The load

  /// As in the simulator, each client picks a machine at random, and waits for its answer before it asks again.
  /// Its inserts have a second thread with the same draws, so that their number does not depend on how slowly real
  /// managers answer.
  func startLoad(_ load: Scenario.Load, seed: UInt64) {
    let tickets = load.mix.reduce(0) { $0 + $1.weight }
    guard load.requestsPerSecond > 0, tickets > 0 else { return }
    let mean = Double(load.clients) / Double(load.requestsPerSecond)
    let threads = (0..<UInt64(load.clients)).flatMap { [($0, true), ($0, false)] }
    for (client, isForInserts) in threads {
      crew.start { [self] in
        let api = OperatorAPI(layout) { self.crew.isStopping }
        var random = RandomSource(seed: Chance(seed).draw(.client, client))
        var next = observer.now
        while true {
          next = max(next + mean * (0.5 + Double(random.below(1_000)) / 1_000), observer.now)
          guard next < load.until.inSeconds, crew.sleep(next - observer.now) else { return }
          var ticket = random.below(tickets)
          for share in load.mix {
            if ticket < share.weight {
              let zone = Zone.allCases[Int(random.below(3))]
              let draw = Int(random.below(1 << 30))
              if (share.kind == .insert) == isForInserts { ask(share.kind, at: zone, draw: draw, with: api) }
              break
            }
            ticket -= share.weight
          }
        }
      }
    }
  }

  private func ask(_ kind: Scenario.Load.Kind, at zone: Zone, draw: Int, with api: OperatorAPI) {
    guard kind != .insert else { return waitingRows.withLock { $0[zone, default: 0] += 1 } }
    guard observer.manager(zone).isRunning else { return }
    let node = Zone.allCases[draw / 8 % 3]
    switch kind {
    case .insert: break
    case .purge: purge("/\(draw % 40)", at: zone, with: api)
    case .read: read(at: zone, with: api)
    case .promote: submit(promotion, at: zone, with: api)
    case .forget: submit(.forget(node), at: zone, with: api)
    case .drain:
      let drained = api.status(at: zone)?.nodes.first { $0.availability == "drained" }
      submit(.setDrained(drained == nil, drained?.name ?? node), at: zone, with: api)
    case .scale, .deploy:
      guard mayChangeService() else {
        submit(.scale(CounterStack.service, to: 1 + draw % 6), at: zone, with: api)
        return
      }
      let request =
        kind == .scale
        ? scaling(to: 1 + draw % 6)
        : deployment {
          $0.image = "shop:\(draw % 4)"
          $0.order = draw % 8 < 4 ? .startFirst : .stopFirst
        }
      submit(request, at: zone, with: api)
    }
  }

  var promotion: Request { Request(.promote(database: workload.login.name), disruption: .database) }

  private func mayChangeService() -> Bool {
    desired.withLock { desired in
      guard workload.followsLoad, uptime - desired.changedAt >= Self.secondsBetweenChanges else {
        return false
      }
      desired.changedAt = uptime
      return true
    }
  }
}
