import Cluster
import Timing

// MARK: Spikes of traffic

extension ClusterSimulation {
  /// Gives `web` the times of the Plone example's backend.
  func addingPloneCheck(to stack: Stack) -> Stack {
    var stack = stack
    for place in stack.services.indices
    where hasPloneCheck && stack.services[place].name == ExampleStack.web.service {
      stack.services[place].template.healthcheck = Healthcheck(
        test: ["CMD", "true"], interval: .seconds(5), timeout: .seconds(5), startPeriod: .seconds(300),
        retries: 4)
      stack.services[place].template.stopGracePeriod = .seconds(60)
    }
    return stack
  }

  /// The tasks of `web` on these machines that get requests from their load balancer, and work on them.
  func webTasksWithTraffic(on hosts: some Sequence<Int>) -> [(host: Int, task: TaskID)] {
    hosts.flatMap { host in
      machines[host].containers.running.filter {
        $0.isOfWeb && machines[host].containers.answers($0) && machines[host].balancer.has($0.task)
      }.map { (host, $0.task) }
    }
  }

  /// Returns false if no task there gets traffic.
  mutating func spike(_ work: Duration, on hosts: [Int]) -> Bool {
    let tasks = webTasksWithTraffic(on: hosts)
    let now = now
    for (host, task) in tasks { machines[host].containers.enqueue(work, for: task, at: now) }
    return !tasks.isEmpty
  }

  /// The requests in the queue of a removed task fail. Their visitors try again, which loads the other tasks.
  mutating func dropQueue(_ work: Duration) {
    guard work > .zero else { return }
    counters[.droppedQueues] += 1
    let others = Int64(max(1, webTasksWithTraffic(on: machines.indices).count))
    _ = spike(Duration(nanoseconds: work.nanoseconds / others), on: Array(machines.indices))
  }

  mutating func runHealthChecks(on index: Int) {
    let now = now
    checkHangs(on: index)
    let failed = machines[index].containers.checkQueues(at: now)
    if failed > 0 {
      disturbedAt = max(disturbedAt, now)
      harm.wasOverloaded = true
    }
    counters[.overloadedTasks] += UInt64(failed)
  }
}
