import Cluster
import Testing

@testable import LoadBalancer

@Suite("Tasks in HAProxy's names")
struct TaskServerTests {
  private static let task = TaskID(123_456)

  private func row(_ proxy: String, _ name: String, status: String = "UP") -> StatisticsRow {
    StatisticsRow(
      proxy: proxy, name: name, status: status, checkStatus: "L4OK", endpoint: "", currentSessions: 0,
      queuedSessions: 0, totalSessions: 0, secondsSinceChange: 0)
  }

  private func observation(_ rows: [StatisticsRow]) -> BalancerObservation {
    BalancerObservation(ServerState.tasks(in: rows))
  }

  @Test(
    "the servers of a configuration are read back as they were planned",
    arguments: ["web", "route_80", "a_b.2"])
  func roundTrip(service: String) {
    let server = Balancing.Server(task: Self.task, address: "10.0.0.2", port: 8_080)
    let routed = HostRoute.frontendName(of: ServiceName(stack: "my_shop", service: service), port: 80)
    var routing = ServiceRouting(gateway: "10.0.0.1")
    routing.services = [
      .init(
        name: "my_shop_\(service)", address: "10.1.0.1", httpPorts: [], tcpPorts: [],
        servers: [Balancing.Server(task: Self.task, address: "10.0.0.2", port: 0)])
    ]
    let balancing = Balancing(
      frontends: [
        .init(name: "my_shop_\(service)_81", port: 81, servers: [server]),
        .init(name: "my_shop_\(service)_82", port: 82, servers: [server]),
        .init(name: routed, port: 0, servers: [server]),
      ], routing: routing)
    let rows = balancing.taskRoutes.flatMap { route in
      route.servers.flatMap {
        [row(route.backend(.local, .http), $0.name), row(route.backend(.local, .tcp), $0.name)]
      }
    }
    #expect(balancing.taskServers.count == 4)
    #expect(observation(rows) == BalancerObservation(serving: balancing.taskServers))
  }

  @Test("only a new server without a result awaits its first check")
  func firstCheck() {
    func awaitsFirstCheck(status: String, check: String, ageSeconds: Int = 0) -> Bool {
      var server = row("shop_web_80", "1_8080", status: status)
      server.checkStatus = check
      server.secondsSinceChange = ageSeconds
      return ServerState.tasks(in: [server]).contains(where: \.awaitsFirstCheck)
    }
    #expect(awaitsFirstCheck(status: "UP 1/2", check: "INI"))
    #expect(!awaitsFirstCheck(status: "UP", check: "L4OK"))
    #expect(!awaitsFirstCheck(status: "DOWN", check: "L4CON"))
    #expect(!awaitsFirstCheck(status: "no check", check: ""))
    #expect(!awaitsFirstCheck(status: "UP 1/2", check: "L4CON", ageSeconds: 60))
  }

  @Test("the first release's backends, which have the frontend's name, are understood")
  func firstRelease() {
    let rows = [row("shop_web_80", "1_8080"), row("shop_web_80", "2_8080", status: "DOWN")]
    #expect(
      observation(rows)
        == BalancerObservation(
          serving: [TaskServer(task: TaskID(1), published: 80, target: 8_080)],
          closed: [TaskServer(task: TaskID(2), published: 80, target: 8_080)]))
    #expect(rows.map(\.task) == [TaskID(1), TaskID(2)])
  }

  @Test(
    "a task's address is read without its port",
    arguments: [("10.0.0.2:80", "10.0.0.2"), ("10.0.0.2", "10.0.0.2"), ("[fd00::2]:80", "fd00::2")])
  func address(endpoint: String, address: String) {
    var server = row("shop_web_80", "1_80", status: "DOWN")
    server.endpoint = endpoint
    #expect(observation([server]).addresses[TaskID(1)] == address)
  }

  @Test("peers, HAProxy's own servers and those of a foreign configuration are not tasks")
  func others() {
    let rows = [
      row("port:shop_web_80:remote:http", "a_1"), row("shop_web_80.elsewhere", "a_1"),
      row("port:shop_web_80:local:http", "tercet:reroute"), row("purger:shop:local:http", "tercetd"),
      row("web", "one"),
    ]
    #expect(observation(rows) == BalancerObservation(serving: []))
    #expect(rows.allSatisfy { $0.task == nil })
  }
}
