import ArgumentParser
import Quantities
import Simulation
import StandardStreams

struct Workers: ParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Simulates clusters with workers: through random faults, or at a size to be measured.",
    discussion: """
      Each seed cuts, restarts and shuts down nodes, deploys, purges and removes a worker, on a network that loses, \
      repeats and delays frames. No worker may learn another task's secrets, every acknowledged purge must reach its \
      cache, and the cluster must converge. Every second seed also has a shared volume, whose mounts crash.

      With --nodes it measures the traffic between nodes and the leader's scheduling pass instead.

      Examples:
        tercet-sim workers --seeds 100
        tercet-sim workers --nodes 50 --tasks 2000
      """)

  @Option(help: "The first seed.")
  var fromSeed: UInt64 = 1

  @Option(help: "How many seeds to run.")
  var seeds: UInt64 = 20

  @Option(help: "Measure a cluster of so many nodes, three of them managers.")
  var nodes: Int?

  @Option(help: "With --nodes: the number of tasks, in services of 20. (default: 40 for each node)")
  var tasks: Int?

  func validate() throws {
    guard (4...64).contains(nodes ?? 4), (20...10_000).contains(tasks ?? 20) else {
      throw ValidationError("--nodes takes 4 to 64, and --tasks 20 to 10000")
    }
  }

  func run() throws {
    if let nodes { return try measure(nodes: nodes, tasks: tasks ?? nodes * 40) }
    var failed = 0
    for seed in (0..<seeds).lazy.map({ fromSeed &+ $0 }) {
      var run = WorkerRun(
        workers: 3, services: 3, replicas: 3, seed: seed, sharesVolume: seed.isMultiple(of: 2))
      run.runFaults()
      guard let failure = run.failure else { continue }
      failed += 1
      console.line("FAILED seed \(seed): \(failure)")
    }
    console.line("\(seeds) runs, \(failed) failed")
    if failed > 0 { throw ExitCode(1) }
  }

  private func measure(nodes: Int, tasks: Int) throws {
    var run = WorkerRun(workers: nodes - 3, services: tasks / 20, replicas: 20, seed: fromSeed)
    let rest = run.trafficAtRest()
    console.line("\(nodes) nodes, \(tasks / 20 * 20) tasks")
    console.line("at rest: \(rest.frames) frames and \(SizeText(bytes: rest.bytes)) a second")
    for losesWorker in [false, true] {
      guard let pass = run.schedulingPass(losesWorker: losesWorker) else { break }
      var placed = 0
      let times = (0..<101).map { _ in ContinuousClock().measure { placed = pass() } }.sorted()
      let milliseconds = (times[50] / .milliseconds(1) * 100).rounded() / 100
      console.line("a scheduling pass that places \(placed) tasks: \(milliseconds) ms (median)")
    }
    let change = run.trafficOfScaling()
    console.line("3 s with one new task: \(change.frames) frames and \(SizeText(bytes: change.bytes))")
    guard let failure = run.failure else { return }
    console.line("FAILED: \(failure)")
    throw ExitCode(1)
  }
}
