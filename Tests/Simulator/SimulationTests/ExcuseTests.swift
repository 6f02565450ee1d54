import Cluster
import TestTraits
import Testing
import Timing

@testable import Simulation

@Suite("Excuses")
struct ExcuseTests {
  private func simulation(after steps: String) throws -> ClusterSimulation {
    let text = "scenario x v1\nnodes m1@a m2@b m3@c\nmisses allowed\n\(steps)"
    var run = ScenarioRun(try Scenario(parsing: text, file: "x"), seed: 1)
    let failure = run.run().failure
    #expect(failure == nil)
    return run.simulation
  }

  @Test("an excuse counts against the invariants in its scope, for as long as it lasts")
  func timeInForce() throws {
    let tally = try simulation(after: "at 10s internet a down\nat 15s internet a up\nat 20s purge /").excused
    #expect((0.7...0.8).contains(tally.shareInForce(.siteIsServed)))
    #expect(tally.suspensions(of: .siteIsServed).map(\.excuse) == [.unprobedUplink])
    #expect(tally.shareInForce(.noLostRow) == 1)
  }

  @Test("rows that are written after a recovery has lost a failover may not be lost", .slow)
  func laterWrites() throws {
    var recovered = try simulation(
      after: """
        load clients 2 rate 10/s mix insert:100 until 20s
        at 1s isolate m1
        at 6s kill all; poweroff m2; recover m1; heal all; start m1
        """)
    #expect(recovered.excused.cases[.lostFailover] == 1)
    recovered.machines[0].databases["shop"]?.revert(to: DatabaseModel())
    recovered.machines[0].databases["shop"]?.startPrimary()
    recovered.insert(.max, into: "shop", at: 0)
    recovered.run(for: .seconds(1))
    #expect(recovered.violation?.invariant == .noLostRow)
  }

  @Test(
    "a route may go back only from a certificate that a recovery has lost, and only to the one that it kept")
  func lostCertificate() {
    var history = RouteCertificateHistory()
    history.note(1, of: "shop.test", at: 10)
    history.note(3, of: "shop.test", at: 20)
    history.note(3, of: "shop.test", at: 30)
    history.note(4, of: "www.shop.test", at: 30)
    history.note(6, of: "shop.test", at: 40)
    history.note(0, of: "new.test", at: 40)
    #expect(!history.mayReturn("shop.test", from: 6, to: 3))

    history.loseEntries(after: 20)
    history.note(7, of: "shop.test", at: 25)
    #expect(history.mayReturn("shop.test", from: 6, to: 3))
    #expect(history.mayReturn("www.shop.test", from: 4, to: 0))
    #expect(history.mayReturn("new.test", from: 0, to: -1))
    for (old, new) in [(0, -1), (6, 1), (6, 0), (6, -1), (3, 1), (7, 3)] {
      #expect(!history.mayReturn("shop.test", from: old, to: new), "from \(old) to \(new)")
    }
  }

  @Test("only a fault that the majority has to react to gives the site more time")
  func siteClock() throws {
    let cut = try simulation(after: "at 0s isolate m1\nat 3s purge /")
    let lost = Target.named("m1")
    let serving = Target.named("m2")
    for fault: Incident in [.kill(lost), .cut(lost, serving, .bothWays), .varnish(serving, .restart)] {
      #expect(!cut.hitsMajority(fault), "\(fault.text)")
    }
    #expect(cut.hitsMajority(.postgres(serving, .crash)))
  }
}
