import Cluster
import Foundation
import Testing
import Timing

@testable import DockerEngine

@Suite("A container's listening sockets")
struct SocketTableTests {
  @Test("connections, Docker's resolver, repetitions and broken lines are left out")
  func parsing() {
    let table = """
        sl  local_address rem_address   st tx_queue rx_queue
         0: 0100007F:1F90 00000000:0000 0A 00000000:00000000
         1: 0100007F:1F90 00000000:0000 0A 00000000:00000000
         2: 0B00007F:A1B2 00000000:0000 0A 00000000:00000000
         3: 0200000A:0016 0100000A:C001 01 00000000:00000000
         4: 00007F:0016 00000000:0000 0A 00000000:00000000
         0: 00000000000000000000000001000000:0050 00000000000000000000000000000000:0000 0A 00000000:00000000
         1: 0000000000000000FFFF00000100007F:0051 00000000000000000000000000000000:0000 0A 00000000:00000000
         2: 000000000000
      """
    #expect(
      SocketTable.listeners(in: table).map(\.description) == ["[::1]:80", "127.0.0.1:81", "127.0.0.1:8080"])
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
      at: directory.appending(path: "1/net"), withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    try Data("store".utf8).write(to: directory.appending(path: "1/cgroup"))
    func inspect(_ health: ContainerObservation.Health, address: String, after last: Inspection?) throws
      -> Inspection
    {
      let table = "0: \(address):1F90 00000000:0000 0A 00000000:00000000"
      try Data(table.utf8).write(to: directory.appending(path: "1/net/tcp"))
      let identity = TaskIdentity(service: ServiceName(stack: "shop", service: "store"), slot: 1, revision: 1)
      var inspection = Inspection(
        observation: ContainerObservation(
          task: TaskID(1), identity: identity, name: "store", container: "store",
          condition: .running,
          health: health))
      inspection.process = ContainerProcess(1, container: "store", in: directory.path)
      inspection.readListeners(after: last, age: .seconds(3_600))
      return inspection
    }
    let starting = try inspect(.starting, address: "0100007F", after: nil)
    let healthy = try inspect(.healthy, address: "00000000", after: starting)
    #expect(starting.observation.listeningPorts == [])
    #expect(healthy.observation.listeningPorts == [8080])
  }
}
