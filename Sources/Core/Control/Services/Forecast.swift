public import Cluster
import Timing

/// A dry run of the scheduler for one stack: which tasks find no node, and what the loss of a zone would do.
public struct Forecast {
  /// A service of which some tasks find no node.
  public struct Shortfall: Hashable, Sendable {
    public let service: ServiceName
    public let reason: String
  }

  /// The effect of a zone's loss on a service that has all of its tasks there.
  public enum Impact: Hashable, Sendable {
    /// It is down until a task has started in another zone.
    case restarts
    /// It is down until the zone returns.
    case stops(reason: String)
  }

  /// Sorted by service.
  public private(set) var shortfalls: [Shortfall] = []
  private var scheduler: Scheduler
  private let services: [(name: ServiceName, service: ServiceState)]
  private var state: State { scheduler.input.state }

  /// - Parameter state: a state in which the stack is deployed; its tasks need not be placed yet.
  public init(stack: String, in state: State) {
    var state = state
    state.assumeSearchesEnded()
    state.assumeVolumesFilled()
    var input = ControllerInput(
      state: state, reports: SortedMap(), heard: SortedMap(), listeningSince: .origin, leadingSince: .origin,
      now: .origin)
    input.index = TaskIndex(of: state)
    scheduler = Scheduler(input, settings: ControlSettings(), setbacks: Setbacks())
    services = state.services.filter { $0.0.stack == stack }.map { (name: $0.0, service: $0.1) }
    for task in state.tasks.values where task.service.stack == stack { scheduler.release(task) }
    let kept = services.map { keepTasks(of: $0.name, $0.service) }
    for ((name, service), count) in zip(services, kept) {
      if let reason = placeTasks(of: name, service, besides: count) {
        shortfalls.append(Shortfall(service: name, reason: reason))
      }
    }
  }

  /// The services that the loss of a zone would interrupt, sorted.
  ///
  /// - Parameter keepsQuorum: whether the managers outside the zone can still reschedule tasks.
  public func impacts(ofLosing zone: String, keepsQuorum: Bool) -> [(service: ServiceName, impact: Impact)] {
    var trial = scheduler
    trial.excludedZone = zone
    return services.compactMap { name, service in
      let nodes = scheduler.nodes(of: name)
      let lost = nodes.filter { state.nodes[$0]?.zone == zone }
      guard let node = lost.first else { return nil }
      let impact: Impact =
        if service.needsPin {
          .stops(reason: "its data (\(service.localVolumes.joined(separator: ", "))) is on node \(node)")
        } else if service.specification.mode == .global {
          .stops(reason: "it runs in no other zone")
        } else if !keepsQuorum {
          .stops(reason: "the remaining managers have no quorum to reschedule it")
        } else {
          Self.reschedule(lost.count, of: name, service, with: &trial)
        }
      // The next run of a job goes elsewhere.
      if service.specification.job != nil, impact == .restarts { return nil }
      return lost.count == nodes.count ? (name, impact) : nil
    }
  }

  /// Every lost task is placed, because its reservation reduces the room for the services after it.
  private static func reschedule(
    _ count: Int, of name: ServiceName, _ service: ServiceState, with scheduler: inout Scheduler
  ) -> Impact {
    if case .failure(let failure) = scheduler.place(name, service) { return .stops(reason: failure.cause) }
    for _ in 1..<count { _ = scheduler.place(name, service) }
    return .restarts
  }

  /// Counts the tasks that can stay where they are or are done, and returns their number.
  private mutating func keepTasks(of name: ServiceName, _ service: ServiceState) -> Int {
    guard case .replicated(let desired) = service.specification.mode else {
      let nodes = state.eligibleNodes(for: service.specification)
      for node in nodes { scheduler.keep(name, on: node) }
      return nodes.count
    }
    var slots: Set<Int> = []
    for task in state.tasks(of: name) where slots.count < desired && !slots.contains(task.slot) {
      if task.isDone, service.specification.job != nil { continue }
      if !task.isDone || task.revision != service.revision {
        guard let node = state.nodes[task.node],
          scheduler.misfit(of: name, service, revision: service.revision, on: node) == nil
        else {
          continue
        }
        scheduler.keep(name, on: node.name)
      }
      slots.insert(task.slot)
    }
    return slots.count
  }

  /// Places the remaining tasks; returns why some of them find no node.
  private mutating func placeTasks(of name: ServiceName, _ service: ServiceState, besides kept: Int)
    -> String?
  {
    guard case .replicated(let desired) = service.specification.mode else {
      return kept == 0 ? "no available node fits its constraints" : nil
    }
    for placed in kept..<desired {
      if case .failure(let failure) = scheduler.place(name, service, slot: placed + 1) {
        return desired == 1 ? failure.cause : "\(desired - placed) of \(desired) tasks: \(failure.cause)"
      }
    }
    return nil
  }
}
