import Cluster
import Foundation
import Testing
import Timing

@testable import DockerEngine

@Suite("A container's listening sockets")
struct SocketTableTests {
  @Test("Docker's resolver and repetitions are left out")
  func selection() throws {
    let sockets = try [("127.0.0.1", 8080), ("127.0.0.1", 8080), ("127.0.0.11", 41394), ("::1", 80)].map {
      let address = try #require(IPAddress($0))
      return TCPSocket(
        cookie: 1, state: .listening, localAddress: address, localPort: $1, remoteAddress: address)
    }
    #expect(SocketTable.listeners(among: sockets).map(\.description) == ["[::1]:80", "127.0.0.1:8080"])
  }

  @Test("a process outside the container is not read")
  func foreignProcess() {
    #expect(ContainerProcess(1, container: "no-such-container") == nil)
  }

  @Test(
    "a container is read again after a tenth of its age, at each inspection of its start, and at least once a minute",
    arguments: [
      (5, 1, true), (60, 5, false), (60, 6, true), (600, 10, true), (3_600, 59, false), (3_600, 60, true),
    ])
  func repetition(ageSeconds: Int, secondsSinceRead: Int, isDue: Bool) {
    #expect(
      SocketTable.isReadDue(age: .seconds(ageSeconds), sinceLastRead: .seconds(secondsSinceRead)) == isDue)
  }

  @Test("a container that turns healthy is not judged by the sockets of its start")
  func changeOfHealth() throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "tercet-proc-\(UUID())")
    try FileManager.default.createDirectory(
      at: directory.appending(path: "1"), withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    try Data("store".utf8).write(to: directory.appending(path: "1/cgroup"))
    func inspect(_ health: ContainerObservation.Health, address: String, after last: Inspection?) throws
      -> Inspection
    {
      let socket = ListeningSocket(address: try #require(IPAddress(address)), port: 8080)
      let identity = TaskIdentity(service: ServiceName(stack: "shop", service: "store"), slot: 1, revision: 1)
      var inspection = Inspection(
        observation: ContainerObservation(
          task: TaskID(1), identity: identity, name: "store", container: "store",
          condition: .running,
          health: health))
      inspection.process = ContainerProcess(1, container: "store", in: directory.path)
      inspection.readListeners(after: last, age: .seconds(3_600)) { _ in [socket] }
      return inspection
    }
    let starting = try inspect(.starting, address: "127.0.0.1", after: nil)
    let healthy = try inspect(.healthy, address: "0.0.0.0", after: starting)
    #expect(starting.observation.listeningPorts == [])
    #expect(healthy.observation.listeningPorts == [8080])
  }
}
