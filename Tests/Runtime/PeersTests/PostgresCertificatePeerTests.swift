import ClusterAuthority
import Eventually
import Peers
import Raft
import TestTraits
import Testing

@Suite("A Postgres certificate between managers", .timed(.servers))
struct PostgresCertificatePeerTests {
  private static func postgres() throws -> Credentials {
    try TestManager.authority.issuePostgres(node: "zone-2", addresses: ["127.0.0.1"])
  }

  @Test("the peer port refuses it as a client")
  func asClient() async throws {
    let member = Peers.Member(node: NodeID(2), name: "zone-2", host: "127.0.0.1", port: 1)
    let one = try await TestManager.start(1, members: [member], timings: TestManager.patient)
    try await TestManager.stopping([one]) {
      let unknownPeer = try await UnknownPeer.connect(to: one, as: Self.postgres())
      unknownPeer.hello(as: 2)
      unknownPeer.send(Frame(kind: .payload, payload: [1]))
      try await unknownPeer.untilClosed()
      try await eventually("the refusal is logged") { !one.recorder.lines(reason: "no-identity").isEmpty }
      #expect(one.recorder.events.isEmpty)
    }
  }

  @Test("a manager that dials a peer refuses it as the server's")
  func asServer() async throws {
    let hello = Hello(node: NodeID(2), incarnation: .random(), cluster: "portal", software: "1")
    let impostor = try await Impostor.listen(as: Self.postgres(), answering: hello)
    let member = Peers.Member(node: NodeID(2), name: "zone-2", host: "127.0.0.1", port: impostor.port)
    let one = try await TestManager.start(1, members: [member], timings: TestManager.patient)
    try await TestManager.stopping([one]) {
      one.peers.send(to: NodeID(2), frame: [1])
      try await eventually("the refusal is logged") { !one.recorder.lines(reason: "no-identity").isEmpty }
      #expect(one.recorder.events.isEmpty)
      #expect(one.peers.status().first?.connection == nil)
    }
    try await impostor.close()
  }
}
