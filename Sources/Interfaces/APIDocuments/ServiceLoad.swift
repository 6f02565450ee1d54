/// One service's traffic and resource use on all nodes, between two samples. Property names are the JSON keys.
public struct ServiceLoad: Hashable, Encodable, Sendable {
  public struct Use: Hashable, Encodable, Sendable {
    public var cpuCores = 0.0
    public var cpuLimitCores: Double?
    public var memoryBytes: UInt64 = 0
    public var memoryLimitBytes: Int64?
  }

  public struct Task: Hashable, Encodable, Sendable {
    public var id: String
    public var slot: Int
    public var node: String
    public var use: Use
  }

  /// The name, as `stack/service`.
  public var name: String
  public var requestsPerSecond = 0.0
  /// Responses with a status of 500 or more.
  public var errorsPerSecond = 0.0
  /// The mean response time. If no response was timed between the samples, it is the latest mean of the slowest node.
  /// Missing before the first request.
  public var responseMilliseconds: Int?
  /// The median and the 95th percentile of the response times; missing if no response was timed between the samples.
  public var medianMilliseconds: Int?
  public var p95Milliseconds: Int?
  /// The requests that wait for their response's header, at the later sample.
  public var requestsInFlight = 0
  /// The restarts since the managers started.
  public var restarts: UInt64 = 0
  public var outOfMemoryKills: UInt64 = 0
  public var total = Use()
  public var tasks: [Task] = []

  /// The services' loads, sorted by name. A node without an earlier sample adds no rates and no response
  /// times.
  package static func all(from earlier: [NodeUsage], to later: [NodeUsage]) -> [ServiceLoad] {
    var loads: [String: ServiceLoad] = [:]
    var times: [String: ResponseTimes] = [:]
    for node in later {
      let before = earlier.first { $0.node == node.node && $0.sampledMilliseconds < node.sampledMilliseconds }
      let seconds = Double(node.sampledMilliseconds - (before?.sampledMilliseconds ?? 0)) / 1_000
      func rate(_ now: UInt64, _ old: UInt64?) -> Double {
        old.map { now > $0 ? Double(now - $0) / seconds : 0 } ?? 0
      }
      for service in node.services {
        let old = before?.services.first { $0.name == service.name }
        var load = loads[service.name] ?? ServiceLoad(name: service.name)
        load.requestsPerSecond += rate(service.requests, old?.requests)
        load.errorsPerSecond += rate(service.errors, old?.errors)
        load.responseMilliseconds = [load.responseMilliseconds, service.responseMilliseconds].compactMap(
          \.self
        ).max()
        load.requestsInFlight &+= service.requestsInFlight ?? 0
        if let total = service.responseTimes, let earlierTotal = old?.responseTimes {
          times[service.name, default: ResponseTimes()].add(total.since(earlierTotal))
        }
        load.restarts &+= service.restarts
        load.outOfMemoryKills &+= service.outOfMemoryKills
        loads[service.name] = load
      }
      for task in node.tasks {
        let use = Use(
          cpuCores: rate(task.cpuNanoseconds, before?.tasks.first { $0.id == task.id }?.cpuNanoseconds) / 1e9,
          cpuLimitCores: task.cpuLimit.map { Double($0) / 1e9 }, memoryBytes: task.memoryBytes,
          memoryLimitBytes: task.memoryLimitBytes)
        loads[task.service, default: ServiceLoad(name: task.service)].add(
          Task(id: task.id, slot: task.slot, node: node.node, use: use))
      }
    }
    for (name, merged) in times { loads[name]?.summarize(merged) }
    return loads.values.sorted { $0.name < $1.name }
  }

  private mutating func summarize(_ times: ResponseTimes) {
    responseMilliseconds = times.meanMilliseconds ?? responseMilliseconds
    medianMilliseconds = times.medianMilliseconds
    p95Milliseconds = times.p95Milliseconds
  }

  private mutating func add(_ task: Task) {
    tasks = (tasks + [task]).sorted { ($0.slot, $0.node) < ($1.slot, $1.node) }
    total.cpuCores += task.use.cpuCores
    total.memoryBytes &+= task.use.memoryBytes
    if let limit = task.use.cpuLimitCores { total.cpuLimitCores = (total.cpuLimitCores ?? 0) + limit }
    if let limit = task.use.memoryLimitBytes {
      total.memoryLimitBytes = (total.memoryLimitBytes ?? 0) &+ limit
    }
  }
}
