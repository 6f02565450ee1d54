import Cluster
import Eventually
import Logging
import NIOPosix
import NodeNetwork
import Synchronization
import TestTraits
import Testing
import Timing

@Suite("Observing the network", .serialized, .needs("root and the network tools"), .timed(.servers))
struct ObservationTests {
  private final class Reports: Sendable {
    private let all = Mutex<[Observation]>([])

    func add(_ observation: Observation) { all.withLock { $0.append(observation) } }

    /// Waits for an observation, and forgets it and all before it.
    func expect(_ observation: Observation, line: Int = #line) async throws {
      try await eventually("\(observation)", line: line) {
        all.withLock { list in
          guard let index = list.firstIndex(of: observation) else { return false }
          list.removeFirst(index + 1)
          return true
        }
      }
    }
  }

  /// Runs `body` while `observer` runs.
  private func observing(
    _ observer: @escaping @Sendable (Reports) async -> Void, _ body: (Reports) async throws -> Void
  ) async throws {
    let reports = Reports()
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { await observer(reports) }
      try await body(reports)
      group.cancelAll()
    }
  }

  @Test("a peer counts as reached while its resolver answers through the tunnel")
  func peers() async throws {
    try await Machine.run {
      let site = try Site()
      try await Neighbour.start()
      try await site.apply()
      try await observing({ [driver = site.driver] reports in await driver.run { reports.add($0) } }) {
        reports in
        try await reports.expect(.network(.reached([], NetworkSettings())))
        // Written out, because a node of another release has to fit.
        try await shell(
          """
          \(Neighbour.enter) ip -batch - <<END
          link add tunnel address 02:74:ac:10:08:01 up type vxlan id 7445 remote \(Machine.address) dstport 7445
          address add 172.16.8.1/16 dev tunnel
          END
          """)
        try await servePage(at: "172.16.8.1:7453", prefix: Neighbour.enter)
        try await reports.expect(.network(.reached(["b"], NetworkSettings())))
        try await shell("\(Neighbour.enter) ip link set tunnel down")
        try await reports.expect(.network(.reached([], NetworkSettings())))
      }
    }
  }

  @Test("the outside is reachable while one target answers, and an error status is no answer")
  func outside() async throws {
    try await Machine.run {
      let targets: [OutsideProbe.Target] = [
        .tcp(host: "127.0.0.1", port: 81), .http(url: "http://127.0.0.1/", host: "127.0.0.1"),
      ]
      let probe = OutsideProbe(
        configuration: .init(targets: targets, intervalMilliseconds: 50, timeoutMilliseconds: 10_000),
        group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "outside"))
      func report(_ isReachable: Bool) -> Observation {
        .outside(OutsideReport(isReachable: isReachable, detectionTime: .milliseconds(10_050)))
      }
      try await observing({ reports in await probe.run { reports.add($0) } }) { reports in
        try await reports.expect(report(false))
        try await servePage(at: "127.0.0.1:80")
        try await reports.expect(report(true))
        try await shell("rm /run/www/index.html")
        try await reports.expect(report(false))
        try await servePage(at: "127.0.0.1:81")
        try await reports.expect(report(true))
      }
    }
  }
}
