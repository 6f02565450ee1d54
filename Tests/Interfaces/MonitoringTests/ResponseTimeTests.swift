import APIDocuments
import Testing

@testable import LoadBalancer
@testable import Monitoring

@Suite("Response times and requests in flight")
struct ResponseTimeTests {
  private func usage(_ node: String, at time: Int64, _ counts: [Int: UInt64], inFlight: Int = 0) -> NodeUsage
  {
    var service = NodeUsage.Service(name: "shop/web")
    service.responseTimes = ResponseTimes(counts)
    service.requestsInFlight = inFlight
    var usage = NodeUsage(node: node, zone: node)
    usage.sampledMilliseconds = time
    usage.services = [service]
    return usage
  }

  private func traffic(process: String, _ entries: [String]) -> Traffic {
    var traffic = Traffic()
    traffic.process = process
    traffic.timings = RouteTiming.all(in: entries.map { "0x1: key=\($0)\n" }.joined())
    return traffic
  }

  @Test("a percentile is the time of the response with its rank")
  func percentiles() {
    #expect(ResponseTimes().medianMilliseconds == nil)
    #expect(ResponseTimes([10: 95, 3_000: 5]).p95Milliseconds == 10)
    #expect(ResponseTimes([10: 94, 3_000: 6]).p95Milliseconds == 3_000)
    #expect(ResponseTimes([10: 1, 20: 1, 3_000: 1]).medianMilliseconds == 20)
  }

  @Test("a service's figures are those of the window's responses on all nodes together")
  func merged() throws {
    let earlier = [usage("a", at: 0, [5: 10_000]), usage("b", at: 0, [:])]
    let later = [
      usage("a", at: 2_000, [5: 10_010], inFlight: 1), usage("b", at: 2_000, [3_000: 90], inFlight: 2),
    ]
    let load = try #require(ServiceLoad.all(from: earlier, to: later).first)
    #expect(load.medianMilliseconds == 3_000)
    #expect(load.responseMilliseconds == 2_701)
    #expect(load.requestsInFlight == 3)
    #expect(ServiceLoad.all(from: later, to: later).first?.medianMilliseconds == nil)
  }

  @Test("a node of version 0.6.0 is recognised, and leaves the other nodes' percentiles as they are")
  func olderNode() throws {
    let text = """
      {"node":"b","zone":"b","sampledMilliseconds":2000,"tasks":[],"history":[],"services":[{"name":"shop/web",
      "responses":[0,9,0,0,0],"connections":0,"responseMilliseconds":185,"restarts":0,"outOfMemoryKills":0}]}
      """
    let old = try JSON.decode(NodeUsage.self, from: text.utf8)
    let new = try JSON.decode(NodeUsage.self, from: JSON.text(usage("a", at: 2_000, [3_000: 1])).utf8)
    #expect(!old.timesRequests && new.timesRequests)
    #expect(ServiceLoad.all(from: [usage("a", at: 0, [:])], to: [new, old]).first?.p95Milliseconds == 3_000)
  }

  @Test("HAProxy's counts are added across a reload, and only requests without a response are in flight")
  func readings() {
    let first = traffic(process: "1", ["port:web/entered/30 use=0 exp=0 conn_cnt=4 conn_cur=0"])
    var second = traffic(
      process: "1",
      [
        "port:web/entered/30 use=1 exp=0 shard=0 conn_cnt=6 conn_cur=1",
        "port:web/entered/ use=2 exp=0 conn_cnt=2 conn_cur=2",
        "port:web/entered/open use=7 exp=0 conn_cnt=12 conn_cur=7",
        "port:web/forwarded/open use=1 exp=0 conn_cnt=3 conn_cur=1",
        "port:web/forwarded/90 use=0 exp=0 conn_cnt=2 conn_cur=0",
        "purger:web/entered/500 use=0 exp=0 conn_cnt=2 conn_cur=0",
      ])
    func added(replaced: [[String: RouteTiming]]) -> ServiceTraffic? {
      ServiceTraffic.all(from: first, to: second, replaced: replaced, owners: ["web": "shop/web"])["shop/web"]
    }
    #expect(added(replaced: [])?.responseTimes == ResponseTimes([30: 2]))
    #expect(added(replaced: [])?.meanMilliseconds == 60)
    #expect(added(replaced: [])?.requestsInFlight == 4)
    second.process = "2"
    #expect(added(replaced: [second.timings])?.responseTimes == ResponseTimes([30: 6]))
    #expect(added(replaced: [second.timings])?.requestsInFlight == 8)
  }
}
