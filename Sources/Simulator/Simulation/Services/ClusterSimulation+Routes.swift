import Cluster
import Manager
import Raft
import Timing

// MARK: Routes by host name

extension ClusterSimulation {
  static let routedHosts = ["shop.test", "www.shop.test"]
  /// This host never passes validation.
  static let strayHost = "old.shop.test"

  var hasRoutes: Bool { issuer?.servesRoutes == true }

  mutating func addRoutes() {
    var model = IssuerModel(lifetime: .seconds(30))
    model.servesRoutes = true
    model.strayDomains = [Self.strayHost]
    issuer = model
  }

  /// Consecutive releases listen on different ports.
  private static func port(ofImage image: String) -> Int { 8_000 + Int(image.utf8.last ?? 0) % 3 }

  func addingRoutes(to stack: Stack) -> Stack {
    guard hasRoutes, let place = stack.services.firstIndex(where: { $0.name == ExampleStack.web.service })
    else { return stack }
    var stack = stack
    var settings = RouteTLS()
    settings.directory = "https://issuer.test/dir"
    let port = Self.port(ofImage: stack.services[place].template.image)
    stack.services[place].template.ports = []
    stack.services[place].setRoutes((Self.routedHosts + [Self.strayHost]).map { .init(host: $0, port: port) })
    stack.services[place].endpoint?.routeTLS = settings
    return stack
  }

  /// The ports without a published one on which a task's program listens.
  func routedPorts(of launch: TaskLaunch) -> [Int] {
    hasRoutes && launch.task.service == ExampleStack.web ? [Self.port(ofImage: launch.template.image)] : []
  }

  mutating func noteListener(of launch: TaskLaunch) {
    guard hasRoutes else { return }
    let service = launch.task.service
    let port = service == ExampleStack.web ? Self.port(ofImage: launch.template.image) : RouteRequest.port
    issuer?.listeners.insert("\(service.stack)_\(service.service) \(launch.task.id)_\(port)")
  }

  /// Whether a deploy has removed the host's last route, as the machine knows. Its certificate then goes too.
  private func hasRemoved(host: String, on index: Int) -> Bool {
    guard let state = machines[index].manager?.state else { return false }
    return !state.services.values.contains { $0.specification.routes.contains { $0.host == host } }
  }

  /// Called before a load balancer takes a configuration.
  mutating func checkRoutes(of desired: Balancing, on index: Int) {
    guard hasRoutes else { return }
    let machine = machines[index].name
    checkHandovers(of: desired, on: index)
    for frontend in desired.frontends where frontend.isRouted {
      let service = frontend.name.split(separator: "_").dropLast().joined(separator: "_")
      for server in frontend.servers where issuer?.listeners.contains("\(service) \(server.name)") != true {
        violate(.routesServe, "\(machine) routes to \(server.name), where no task of \(service) listens")
      }
    }
    for old in machines[index].balancer.balancing.certificates {
      let new = desired.certificates.first { $0.name == old.name }?.serial ?? -1
      if new < 0, hasRemoved(host: old.name, on: index) { continue }
      if new < old.serial {
        violate(
          .certificatesMoveForward, "\(machine) replaces certificate \(old.serial) of \(old.name) by \(new)",
          unless: [
            .lostRecords: issuer?.routeCertificates.mayReturn(old.name, from: old.serial, to: new) ?? false
          ])
      }
    }
  }

  /// The delays after failed orders, according to `certificates.md`.
  private static let orderRetries = RetryPolicy<Duration>(
    first: .seconds(30), limit: .seconds(14_400), factor: 4)

  /// Whether a host lacks its first certificate after two or more failed orders, and the next order is not due yet.
  ///
  /// An order that ended after `lastEntry` had no reason to fail, and an arrival has to follow a failed validation. So
  /// their delays do not count.
  func hostAwaitsRetry(ofOrderEndedBy lastEntry: Index) -> Bool {
    guard hasRoutes, let leader, let state = newestState else { return false }
    return Self.routedHosts.contains { host in
      guard let certificate = state.certificates["example/\(host)"], certificate.issued == nil,
        certificate.order == nil, certificate.failures > 1, certificate.failedDomains.isEmpty,
        certificate.resultIndex <= lastEntry
      else { return false }
      let delay = Self.orderRetries.delay(afterFailures: certificate.failures)
      return abs(wallMilliseconds(of: leader) - certificate.orderedMilliseconds) < delay.milliseconds
    }
  }

  /// A host that some load balancer does not serve with the log's issued certificate.
  var hostShortfall: String? {
    guard hasRoutes, let state = newestState, state.services.has(ExampleStack.web) else { return nil }
    for machine in machines where state.nodes[machine.name]?.description.runsBalancer == true {
      guard machine.process != nil, !state.isRemovedNode(machine.name) else { continue }
      let balancing = machine.balancer.balancing
      if let shortfall = handoverShortfall(of: balancing, in: state) {
        return "\(machine.name): \(shortfall)"
      }
      // A rehearsal orders no certificate.
      for host in Self.routedHosts where !desk.isRehearsing {
        guard let issued = state.certificates["example/\(host)"]?.issued else {
          return "\(host) has no issued certificate"
        }
        guard balancing.frontends.flatMap(\.routes).contains(where: { $0.host == host }),
          balancing.certificates.contains(where: { $0.hosts == [host] && $0.serial == Int(issued.serial) })
        else { return "\(machine.name) does not serve \(host) with certificate \(issued.serial)" }
      }
    }
    return nil
  }
}

extension Balancing.Certificate {
  /// The model's chains hold nothing else.
  var serial: Int { Int(String(decoding: chain, as: UTF8.self)) ?? -1 }
}
