import APIDocuments
import Cluster
import DockerEngine
import Glibc
import Logging
import Support
import Timing

/// Follows the kills, restarts and limits of this node's tasks, of its servers and of the machine. It reads counters,
/// and so needs no list of causes. The actor guards the last readings.
actor KernelWatch {
  private typealias Source = DisruptionLedger.Source

  private struct Container {
    var source: Source
    /// True if the container has started after the daemon, so its counters have started at zero.
    var isNew: Bool
    var hasExited = false
    /// The container's control group, or nil until the engine has named the container's process.
    var group: KernelFiles.Group?
  }

  private static let interval = Swift.Duration.seconds(5)
  private static let roundsForLimits = 3
  /// The most processes of one container. The workers of one program have similar numbers of open files.
  private static let maximumProcesses = 16
  /// A lower use is not reported, so that the document of an idle node does not grow.
  private static let reportedShare = 0.8

  private let engine: DockerEngine?
  private let logger: Logger
  private let files = KernelFiles()
  private let startedMilliseconds = wallClock()
  private var ledger = DisruptionLedger()
  private var containers: [String: Container] = [:]
  private var hasObserved = false
  private var servers: [HostServer] = []
  private var units: [Source: KernelFiles.Group] = [:]
  /// Whether the machine's own counters describe this node alone.
  private var ownsMachine = false
  private(set) var limits: [NodeMonitoring.Limit] = []

  init(engine: DockerEngine?, logger: Logger) {
    self.engine = engine
    self.logger = logger
  }

  var disruptions: [NodeMonitoring.Disruption] { ledger.disruptions(at: .now) }
  var totals: [DisruptionLedger.Key: UInt64] { ledger.totals }

  /// - Parameter state: from before the cluster could react, so a task that it lacks was stopped deliberately.
  func observe(_ observed: [ContainerObservation], in state: State) {
    let present = Set(observed.map(\.container))
    containers = containers.filter { present.contains($0.key) }
    for observation in observed where observation.condition != .created {
      let id = observation.container
      if containers[id] == nil, let task = state.tasks[observation.task] {
        let source = Source(id: id, holder: .init(service: task.service.description), revision: task.revision)
        let isNew = hasObserved && observation.startedMilliseconds >= startedMilliseconds
        containers[id] = Container(source: source, isNew: isNew, hasExited: observation.hasExited && !isNew)
      }
      guard case .exited(let code, let isOutOfMemory, _) = observation.condition,
        let container = containers[id], !container.hasExited
      else { continue }
      containers[id]?.hasExited = true
      // A stop may end with SIGKILL too, and the engine keeps its mark from a worker's kill.
      guard state.tasks[observation.task] != nil else { continue }
      let wasKilled = code == 128 + Int(SIGKILL)
      if isOutOfMemory {
        ledger.noteOutOfMemoryExit(of: container.source, wasKilled: wasKilled, at: .now)
      } else if wasKilled {
        readCounters()
        ledger.noteUnmarkedKill(of: container.source, at: .now)
      }
    }
    hasObserved = true
  }

  func observe(_ found: [HostServer]) {
    guard found != servers else { return }
    servers = found
    ownsMachine = found.contains { $0.processes.contains(getpid()) && $0.unit != nil } && files.isOnHost
    units = [:]
    for server in found {
      let holder = NodeMonitoring.Holder(server: server.name)
      if let unit = server.unit, let process = server.processes.first {
        units[Source(id: unit, holder: holder)] = files.group(of: process, named: unit)
      }
      for restarts in server.restarts {
        let source = Source(id: restarts.supervisor, holder: holder)
        note(.restart, value: restarts.count, of: source, initial: restarts.initial)
      }
    }
  }

  /// - Parameter state: gives the current state.
  func run(state: @Sendable () async -> State) async {
    var round = 0
    repeat {
      await findGroups()
      readCounters()
      if round % Self.roundsForLimits == 0 {
        readLimits()
        prune(to: await state())
      }
      round += 1
    } while await nextTick(of: Self.interval)
  }

  func readCounters() {
    for container in containers.values where !container.hasExited {
      read(container.group?.counters ?? [], of: container.source, initial: container.isNew ? 0 : nil)
    }
    for (source, group) in units { read(group.counters, of: source, initial: nil) }
    if ownsMachine { read([files.machineKills], of: Source(id: "", holder: .machine), initial: nil) }
  }

  private func read(_ counters: [KernelFiles.Counter], of source: Source, initial: UInt64?) {
    for counter in counters {
      if let value = counter.value { note(counter.kind, value: value, of: source, initial: initial) }
    }
  }

  private func note(_ kind: DisruptionLedger.Kind, value: UInt64, of source: Source, initial: UInt64?) {
    let increase = ledger.note(kind, value: value, of: source, initial: initial, at: .now)
    guard increase > 0 else { return }
    let holder = source.holder.service ?? source.holder.server ?? "machine"
    logger.warning(
      "processes were killed, refused or restarted",
      metadata: ["kind": "\(kind.rawValue)", "of": "\(holder)", "count": "\(increase)"])
  }

  /// The engine is asked once for each container. If it does not answer, the next round asks again.
  private func findGroups() async {
    for (id, container) in containers where container.group == nil && !container.hasExited {
      do {
        let details = try await engine?.details(of: id, within: .seconds(2))
        containers[id]?.group = details?.state.process.map { files.group(of: Int32(clamping: $0), named: id) }
      } catch {
        return
      }
    }
  }

  private func readLimits() {
    var processes: [NodeMonitoring.Holder: [Int32]] = [:]
    for container in containers.values where !container.hasExited {
      processes[container.source.holder, default: []] +=
        (container.group?.processes ?? []).prefix(Self.maximumProcesses)
    }
    for server in servers { processes[.init(server: server.name)] = server.processes }
    let fullest = processes.compactMap { holder, processes in
      processes.compactMap { files.openFiles(of: $0, holder: holder) }.max { $0.usedShare < $1.usedShare }
    }
    limits = (fullest + (ownsMachine ? files.machineLimits : []))
      .filter { $0.usedShare >= Self.reportedShare }.sorted { $0.usedShare > $1.usedShare }
  }

  private func prune(to state: State) {
    var revisions: [String: Set<UInt64>] = [:]
    for (name, service) in state.services {
      // A job has no task between its runs.
      let running = state.tasks(of: name).map(\.revision)
      revisions[name.description] = Set(running.isEmpty ? [service.revision] : running)
    }
    ledger.prune(containers: Set(containers.keys), revisions: revisions, at: .now)
  }
}
