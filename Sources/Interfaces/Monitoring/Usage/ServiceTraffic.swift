import APIDocuments
import LoadBalancer

/// One service's traffic at this node's HAProxy, between two readings.
struct ServiceTraffic {
  /// The numbers of responses for the status classes 1xx to 5xx.
  private(set) var responses: [UInt64] = [0, 0, 0, 0, 0]
  private(set) var connections: UInt64 = 0
  /// The times of the requests that have entered at this node.
  private(set) var responseTimes = ResponseTimes()
  private var forwardedTimes = ResponseTimes()
  /// The requests in flight at the later reading.
  private(set) var requestsInFlight = 0

  var requests: UInt64 { responses.reduce(0, &+) }
  var errors: UInt64 { responses[4] }

  /// The mean includes the requests from other nodes, so that every node with a task has one.
  var meanMilliseconds: Int? {
    var all = responseTimes
    all.add(forwardedTimes)
    return all.meanMilliseconds
  }

  /// - Parameters:
  ///   - replaced: the timings of the workers that a reload has replaced.
  ///   - owners: the service of each route.
  /// - Returns: the traffic by service.
  static func all(
    from earlier: Traffic, to later: Traffic, replaced: [[String: RouteTiming]], owners: [String: String]
  ) -> [String: ServiceTraffic] {
    let earlier = earlier.process == later.process ? earlier : nil
    var all: [String: ServiceTraffic] = [:]
    for (name, backend) in later.backends {
      guard let service = owners[backend.route] else { continue }
      all[service, default: ServiceTraffic()].add(backend, since: earlier?.backends[name])
    }
    for (route, timing) in later.timings {
      guard let service = owners[route] else { continue }
      all[service, default: ServiceTraffic()].add(timing, since: earlier?.timings[route] ?? RouteTiming())
    }
    for (route, timing) in replaced.joined() {
      guard let service = owners[route] else { continue }
      all[service, default: ServiceTraffic()].requestsInFlight += timing.inFlight
    }
    return all
  }

  private mutating func add(_ backend: Traffic.Backend, since earlier: Traffic.Backend?) {
    func increase(to now: UInt64, from before: UInt64?) -> UInt64 {
      guard let before, before <= now else { return now }
      return now - before
    }
    for index in responses.indices {
      responses[index] &+= increase(to: backend.responses[index], from: earlier?.responses[index])
    }
    connections &+= increase(to: backend.connections, from: earlier?.connections)
  }

  private mutating func add(_ timing: RouteTiming, since earlier: RouteTiming) {
    responseTimes.add(ResponseTimes(timing.entered).since(ResponseTimes(earlier.entered)))
    forwardedTimes.add(ResponseTimes(timing.forwarded).since(ResponseTimes(earlier.forwarded)))
    requestsInFlight += timing.inFlight
  }
}
