import APIDocuments
import Cluster
import ServerSupport
import Testing

@Suite("Judging data paths")
struct DataPathTests {
  /// The nodes that fail `/serving`. `ab` is a's probe of b, and `aa` its own resolver.
  private func withdrawn(of nodes: String, broken: [String], alternatives: String? = nil) -> String {
    let names = nodes.map(String.init)
    var reports: [String: DataPathReport] = [:]
    for node in names {
      var report = DataPathReport(passed: [.service])
      for other in names {
        let step = other == node ? DataPathStep.name : .peer(other)
        if broken.contains(node + other) {
          report.faults.append(.init(step, .dropped))
        } else {
          report.passed.append(step)
        }
      }
      reports[node] = report
    }
    let verdicts = DataPathVerdicts(reports)
    return names.filter { verdicts.withdraws($0, alternatives: (alternatives ?? nodes).map(String.init)) }
      .joined()
  }

  @Test("the node that the evidence points to is withdrawn")
  func blame() {
    let cases: [(nodes: String, broken: String, expected: String)] = [
      ("ab", "", ""), ("ab", "aa", "a"), ("ab", "aa bb", ""), ("a", "aa", ""),
      // A dropped tunnel between two nodes is neither's.
      ("ab", "ab ba", ""), ("ab", "ab ba bb", "b"), ("abc", "ab ba", ""),
      // Docker's raw table on b; with two nodes it cannot be told from a rule on a.
      ("ab", "ab", ""), ("abc", "ab cb", "b"),
      // The tunnel of b, in both directions and in one.
      ("abc", "ab ba cb bc", "b"), ("abc", "ba bc", "b"),
    ]
    for (nodes, broken, expected) in cases {
      let probes = broken.split(separator: " ").map { String($0) }
      #expect(withdrawn(of: nodes, broken: probes) == expected, "\(broken) of \(nodes)")
    }
  }

  @Test("no combination of faults withdraws all nodes that take visitors")
  func neverAll() {
    let probes = ["aa", "ab", "ac", "ba", "bb", "bc", "ca", "cb", "cc"]
    for bits in 0..<(1 << probes.count) {
      let broken = probes.indices.filter { bits >> $0 & 1 == 1 }.map { probes[$0] }
      for alternatives in ["abc", "ab", "a"] {
        let gone = withdrawn(of: "abc", broken: broken, alternatives: alternatives)
        #expect(!alternatives.allSatisfy { gone.contains($0) }, "\(broken)")
      }
    }
  }

  @Test("a node without results is neither withdrawn nor an alternative")
  func unknown() {
    let broken = DataPathReport(faults: [.init(.name, .dropped)])
    for other in [nil, DataPathReport(), DataPathReport(error: "no veth")] {
      let verdicts = DataPathVerdicts(["a": broken, "b": other].compactMapValues { $0 })
      #expect(!["a", "b"].contains { verdicts.withdraws($0, alternatives: ["a", "b"]) })
    }
  }

  private func faults(_ faults: DataPathReport.Fault...) -> [DataPathStatus.Fault] {
    DataPathDiagnosis(DataPathReport(faults: faults), gateways: ["b"], port: 7445).status.faults
  }

  @Test("faults with one cause are one finding, which names it")
  func causes() {
    let firewall = faults(.init(.name, .dropped), .init(.service, .dropped), .init(.database("db"), .dropped))
    #expect(firewall.map(\.remedy) == ["accept that input; with ufw: `ufw allow in on tercet0`"])
    let balancer = faults(.init(.service, .closed), .init(.database("db"), .closed))
    #expect(balancer.map(\.step) == [.service] && balancer[0].message.contains("original destination"))
    #expect(faults(.init(.database("db"), .closed)).map(\.targets) == [["db"]])
    let peers = faults(.init(.peer("b"), .dropped), .init(.peer("c"), .dropped), .init(.peer("d"), .dropped))
    #expect(peers.map(\.targets) == [["c", "d"], ["b"]])
    #expect(peers[0].remedy.contains("UDP port 7445") && peers[1].message.contains("raw table"))
  }
}
