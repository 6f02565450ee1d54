import Cluster
import Manager
import Timing

// MARK: Operators' requests

extension ClusterSimulation {
  /// Submits an operation; returns the requests' tokens, or none if no manager runs to take it.
  mutating func operate(_ operation: Operation, via target: Target?) -> [UInt64] {
    // A deletion ends containers, and no manager is asked.
    if case .volume(.delete, _, _) = operation { excuse([.services], .destructiveFault) }
    let candidates = machines(target ?? .all).filter { machines[$0].process != nil }
    guard let index = candidates.first else { return [] }
    followWithSearch(operation, via: index)
    switch operation {
    case .deploy(let image, let order, let pauses):
      var replicas = 3
      if case .replicated(let count)? = newestState?.services[ExampleStack.web]?.specification.mode {
        replicas = count
      }
      let stack = ExampleStack.stack(
        image: image, replicas: replicas, order: order, failureAction: pauses ? .pause : .rollBack,
        zones: dataZones, hasAgents: hasAgents,
        agentsAreCaches: agentsAreCaches, jobs: jobs, hasStore: hasStore, namesDatabase: hasActiveNetwork)
      return [
        submit(
          .deploy(
            addingSecret(
              to: addingExtras(to: keepingChoices(in: pinningImages(of: stack))), image: image)),
          to: index)
      ]
    case .scale(let replicas): return [submit(.scale(ExampleStack.web, replicas: replicas), to: index)]
    case .redeploy(let replicas):
      return redeploy(ExampleStack.web.stack, via: index) { stack in
        guard let web = stack.services.firstIndex(where: { $0.name == ExampleStack.web.service }) else {
          return
        }
        stack.services[web].mode = .replicated(replicas ?? 1)
        stack.services[web].replicaOrigin = replicas == nil ? .unstated : nil
      }
    case .tolerance(let time): return [submit(.settings(.tolerance(Tolerance(time))), to: index)]
    case .rollBack: return [submit(.rollBack(ExampleStack.web), to: index)]
    case .rollBackStack: return [submit(.rollBackStack(ExampleStack.web.stack), to: index)]
    case .restart: return [submit(.restart(ExampleStack.web), to: index)]
    case .promote: return [submit(.promote(database: ExampleStack.database), to: index)]
    case .takeOver(let node):
      return machines(node).map {
        submit(.takeOver(database: ExampleStack.database, on: machines[$0].name), to: index)
      }
    case .purgeBy(let way, let path): return [edit(path, purgingBy: way, at: index)]
    case .purge(let path, nil): return [edit(path, at: index)]
    case .purge(let path, let pages?): return [purge(Self.pages(pages, beneath: path), at: index)]
    case .drain(let node): return machines(node).map { submit(.drain(node: machines[$0].name), to: index) }
    case .activate(let node):
      return machines(node).map { submit(.activate(node: machines[$0].name), to: index) }
    case .forget(let node): return machines(node).map { submit(.forget(node: machines[$0].name), to: index) }
    case .label(let node, let isExcluded):
      return machines(node).map {
        submit(ExampleStack.labelling(machines[$0].name, isExcluded: isExcluded), to: index)
      }
    case .evacuate(let node):
      return machines(node).map {
        submit(.volume(.beginBatch(.evacuate(node: machines[$0].name))), to: index)
      }
    case .cancel(let kind): return cancelOperation(ofKind: kind, via: index)
    case .cluster(let request, let stack):
      return operate(request, onStack: stack ?? ExampleStack.web.stack, via: index)
    case .database(let operation, let name):
      return operate(operation, onDatabase: name ?? ExampleStack.database, via: index)
    case .release: return operate(.release, of: nil, on: nil, via: index)
    case .volume(let operation, let subject, let node):
      return operate(operation, of: subject, on: node, via: index)
    case .stack(let operation): return [operate(operation, via: index)]
    case .shared(let request): return operate(request, via: index)
    case .team(let request): return operate(request, via: index)
    case .exports(let request): return operate(request, via: index)
    case .route(let request): return hasRoutes ? [submit(.deploy(request.stack), to: index)] : []
    case .network(.enable): return [submit(.network(.enable(Self.networkSettings)), to: index)]
    case .network(.join): return [submit(.network(.join), to: index)]
    case .replace(let node), .add(let node):
      return machines(node).compactMap { setUpManager(of: $0, via: index) }
    case .remove(let node): return machines(node).compactMap { removeManager(of: $0, via: index) }
    }
  }

  /// Addresses of a kibibyte each.
  private static func pages(_ count: Int, beneath path: String) -> [Purge] {
    (0..<count).map { page in
      let start = "\(path)/\(page)/"
      return .address(host: nil, path: start + String(repeating: "x", count: 1_024 - start.utf8.count))
    }
  }

  /// The zones that carry data, in the machines' order.
  public var dataZones: [String] {
    var zones: [String] = []
    for machine in machines where machine.node.runsDatabases && !zones.contains(machine.zone) {
      zones.append(machine.zone)
    }
    return Array(zones.prefix(2))
  }

  /// Caches a page everywhere, edits it, and requests its purge at a machine's zone endpoint.
  @discardableResult
  mutating func edit(_ path: String, purgingBy way: PurgeWay? = nil, at index: Int) -> UInt64 {
    let edition = editions[path, default: 0]
    for machine in machines.indices { machines[machine].fetch(path, version: edition) }
    editions[path] = edition + 1
    let token = request(purgeOf: path, by: way, at: index)
    edits.append(Edit(path: path, edition: edition + 1, token: token, way: way))
    return token
  }

  private mutating func request(purgeOf path: String, by way: PurgeWay?, at index: Int) -> UInt64 {
    let stack = ExampleStack.web.stack
    guard let way else { return purge([.address(host: nil, path: path)], at: index) }
    guard way != .flush else { return submit(.purge([.flush(stack: stack)]), to: index) }
    let request = ForwardedPurge(
      stack: way == .stackHeader ? stack : nil, host: nil, path: "/.*",
      headers: [Setting(CacheModel.pageHeader, path)])
    return purge([.address(host: nil, path: request.path), .request(request)], at: index)
  }
}
