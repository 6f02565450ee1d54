import Cluster
import Control
import Manager
package import Raft

extension Scenario {
  /// How many tasks the example's service has at the beginning.
  package var replicas: Int {
    for case .replicas(let count) in settings { return count }
    return 3
  }

  /// The cluster's tolerance at the beginning, and those that the steps ask for.
  package var tolerances: [Duration] {
    var all = [Tolerance.shortest.duration]
    for case .tolerance(let time) in settings { all = [time] }
    for case .operate(.tolerance(let time), _) in steps.flatMap(\.incidents) { all.append(time) }
    return all
  }

  package var jobs: Int {
    for case .jobs(let count) in settings { return count }
    return 0
  }

  package var relaxAfter: Duration? {
    for case .relaxAfter(let patience) in settings { return patience }
    return .seconds(2)
  }
}

extension Manager.Configuration {
  mutating func adopt(_ settings: [Scenario.ScenarioSetting]) {
    // Shortened for tests.
    control.rebalanceAfter = .seconds(5)
    var kept = 2_000
    var chunk = 256 << 10
    var uncommitted = 32 << 20
    var inFlight = 64
    for setting in settings {
      switch setting {
      case .rebalanceAfter(let time): control.rebalanceAfter = time
      case .transferAfter(let time): transferAfter = time
      case .snapshotEntries(let count): snapshotEntries = count
      case .entriesKept(let count): kept = count
      case .chunkBytes(let bytes): chunk = bytes
      case .uncommittedBytes(let bytes): uncommitted = bytes
      case .inFlight(let count): inFlight = count
      case .noWitness:
        node.runsContainers = true
        node.runsDatabases = true
        node.runsBalancer = true
        node.cache = "varnish-\(node.name)"
      case .certificate, .routes, .ploneCheck, .tightMemory, .scheduler, .deployers, .anonymousVolumes: break
      case .program(let program): featureLevel = program.featureLevel
      case .tolerance(let time): initialTolerance = Tolerance(time)
      case .events, .commands, .dependent, .awaited, .purger, .latePorts: break
      case .relaxAfter, .replicas, .agents, .jobs, .cron, .volume, .network, .probe, .ingress, .proxy,
        .provider, .addressInUse, .stacks, .mortalGuards, .rehearsal, .sharing:
        break
      }
    }
    do throws(SettingsError) {
      raft = try Settings(
        maximumInFlightMessages: inFlight, maximumUncommittedBytes: uncommitted, snapshotChunkBytes: chunk,
        entriesKeptAfterSnapshot: kept)
    } catch {
      preconditionFailure("a scenario's sizes are within the bounds of Raft's: \(error)")
    }
  }
}
