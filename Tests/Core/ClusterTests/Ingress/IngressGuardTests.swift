import Cluster
import Testing
import Timing

@Suite("The lifetime of an ingress address, and the guards' keys")
struct IngressGuardTests {
  private var fence = IngressFence(at: .origin)
  private var now = Instant.origin

  init() {
    let peers = ["a", "b", "c"].map { IngressPlan.Peer(name: $0, address: "", isManager: true) }
    fence.adopt([.init(stack: "shop", generation: 7, isHeld: true)], on: "a", peers: peers)
  }

  private mutating func run(milliseconds: Int, answer generation: UInt64? = nil) {
    for _ in 0..<milliseconds / 100 {
      now = now + IngressFence.interval
      fence.step(at: now)
      if let generation {
        fence.take([.init(stack: "shop", generation: generation, isHeld: false)], from: "c", at: now)
      }
    }
  }

  @Test("a new guard extends nothing until it has a renewal or a majority's answer")
  mutating func needsProof() {
    run(milliseconds: 200)
    #expect(fence.keeps("shop", at: now) && !fence.extends("shop", at: now))
    fence.renew(at: now, tolerance: .shortest)
    #expect(fence.extends("shop", at: now))
    run(milliseconds: 800)
    #expect(!fence.extends("shop", at: now))
    run(milliseconds: 5_000, answer: 7)
    #expect(fence.extends("shop", at: now))
    run(milliseconds: 1_000)
    #expect(!fence.extends("shop", at: now))
  }

  @Test(
    "after a stall an expired address returns only if a majority knows no later holder", arguments: [7, 9])
  mutating func stalls(generation: UInt64) {
    run(milliseconds: 3_000, answer: 7)
    #expect(!fence.restores("shop", at: now))
    now = now + .seconds(5)
    // A signal has waited for the process.
    fence.renew(at: now, tolerance: .shortest)
    run(milliseconds: 100)
    #expect(!fence.restores("shop", at: now))
    run(milliseconds: 100, answer: generation)
    fence.renew(at: now, tolerance: .shortest)
    #expect(fence.restores("shop", at: now) == (generation == 7))
  }

  @Test("a key is recorded, stays, and goes only to workers that have one")
  func keys() {
    var replica = Replica()
    var report = Report(
      description: NodeDescription(name: "a", zone: "a", address: "10.0.0.1"), process: 1, sequence: 1,
      appliedIndex: 0)
    let key = [UInt8](repeating: 7, count: 32)
    report.guardKey = key
    replica.accept(.raise(.current))
    replica.accept(.register(replica.state.description(from: report)))
    for unusable: [UInt8] in [[], [1, 2, 3]] {
      report.guardKey = unusable
      #expect(replica.state.description(from: report).guardKey == key)
    }
    var worker = NodeDescription(name: "w", zone: "a", address: "10.0.0.4")
    worker.isManager = false
    for own in [[], key] {
      worker.guardKey = own
      replica.accept(.register(worker))
      #expect(WorkerProjection(replica.state).state(for: "w").nodes["a"]?.description.guardKey == own)
    }
  }
}
