import Simulation
import TestTraits
import Testing

@Suite("Clusters with workers")
struct WorkerTests {
  @Test(
    "they converge after faults, and no worker learns another task's secrets", .slow,
    arguments: UInt64(1)...20)
  func faults(seed: UInt64) {
    var run = WorkerRun(
      workers: 3, services: 3, replicas: 3, seed: seed, sharesVolume: seed.isMultiple(of: 2))
    run.runFaults()
    #expect(run.failure == nil)
  }

  @Test("each further worker adds the same traffic")
  func traffic() {
    let measured = [2, 6, 10].map { workers in
      var run = WorkerRun(workers: workers, services: workers + 2, replicas: 4, seed: 1)
      defer { #expect(run.failure == nil) }
      return run.trafficAtRest()
    }
    for values in [measured.map(\.frames), measured.map(\.bytes)] {
      #expect(values[1] > values[0] && (values[2] - values[1]) * 100 < (values[1] - values[0]) * 130)
    }
  }
}
