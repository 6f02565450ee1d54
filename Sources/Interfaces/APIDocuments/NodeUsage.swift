/// `GET /v1/usage`: resources and traffic on one node. Property names are the JSON keys. Counts begin when the manager
/// starts.
public struct NodeUsage: Hashable, Codable, Sendable {
  public var node: String
  public var zone: String
  /// When the tasks and counts were read; milliseconds since 1970.
  public var sampledMilliseconds: Int64 = 0
  /// The running containers.
  public var tasks: [Task] = []
  public var services: [Service] = []
  /// Intervals with responses or with requests in flight, from the last 15 minutes; oldest first.
  public var history: [Interval] = []

  package init(node: String, zone: String) {
    self.node = node
    self.zone = zone
  }

  /// False for a node of version 0.6.0, which counts neither response times nor requests in flight.
  package var timesRequests: Bool { services.allSatisfy { $0.responseTimes != nil } }

  public struct Task: Hashable, Codable, Sendable {
    public var id: String
    /// The service, as `stack/service`.
    public var service: String
    public var slot: Int
    /// The CPU time since the container started.
    public var cpuNanoseconds: UInt64 = 0
    /// The CPU limit, in billionths of a core; missing without a limit.
    public var cpuLimit: Int64?
    /// The memory in use, without page cache that can be reclaimed, as in `docker stats`.
    public var memoryBytes: UInt64 = 0
    public var memoryLimitBytes: Int64?

    package init(id: String, service: String, slot: Int) {
      self.id = id
      self.service = service
      self.slot = slot
    }
  }

  /// A service's traffic at this node's load balancer. Responses and connections count on the node of the task. Response
  /// times and requests in flight count on the node at which a request enters, so they include holds and forwarding.
  public struct Service: Hashable, Codable, Sendable {
    public var name: String
    /// Five counts, for the status classes 1xx to 5xx.
    public var responses: [UInt64] = [0, 0, 0, 0, 0]
    /// Connections that were passed through as TCP, such as those with TLS.
    public var connections: UInt64 = 0
    /// The mean time to the response's header of the latest responses, at most 5 s of them, that have passed
    /// this node; missing before the first.
    public var responseMilliseconds: Int?
    /// The response times, without streams, uploads and 503s. This key and the next are missing from version
    /// 0.6.0.
    public var responseTimes: ResponseTimes? = ResponseTimes()
    /// The requests that wait for their response's header now.
    public var requestsInFlight: Int? = 0
    public var restarts: UInt64 = 0
    public var outOfMemoryKills: UInt64 = 0

    package init(name: String) { self.name = name }

    public var requests: UInt64 { responses.reduce(0, &+) }
    public var errors: UInt64 { responses.last ?? 0 }
  }

  public struct Interval: Hashable, Codable, Sendable {
    public static let milliseconds: Int64 = 5_000

    public var service: String
    /// A multiple of the interval's length.
    public var startMilliseconds: Int64
    public var requests: UInt64 = 0
    /// Responses with a status of 500 or more.
    public var errors: UInt64 = 0
    /// The response time, as in `Service`.
    public var responseMilliseconds = 0
    /// The response times; missing if no response was timed.
    public var responseTimes: ResponseTimes?
    /// The requests in flight at the interval's end; missing if there were none.
    public var requestsInFlight: Int?

    package init(service: String, startMilliseconds: Int64) {
      self.service = service
      self.startMilliseconds = startMilliseconds
    }
  }
}
