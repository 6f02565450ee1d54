import Testing
import Timing

@testable import Simulation

@Suite("The simulated network")
struct NetworkTests {
  @Test("an overtaken message arrives late, but not at a later process", arguments: [false, true])
  func overtaken(restarts: Bool) {
    var network = Network(machines: 2, chance: Chance(1))
    let flights = (0..<3).flatMap { _ in network.send(from: 0, to: 1, at: .origin) }
    var arrivals = [network.arrives(flights[1], from: 0, to: 1)]
    if restarts { network.noteStart(of: 1) }
    arrivals += [flights[0], flights[2]].map { network.arrives($0, from: 0, to: 1) }
    #expect(arrivals == [true, !restarts, true])
  }
}
