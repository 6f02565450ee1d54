import APIDocuments
import Cluster

/// A finished drain. The command waits while work moves or may still move, and gives up when it is blocked.
struct DrainGoal: Goal {
  let index: UInt64
  let node: String
  let managers: [String]
  /// The goal includes these tasks' replacements. Any other task leaves the node only when its replacement
  /// serves.
  var interrupted: [InterruptedTask] = []

  func progress(in report: ProgressReport) -> Progress {
    let status = DrainStatus(report.drainInput(of: node, managers: managers))
    // A holder cannot leave before the handover to it has ended, except to the node that it came from.
    let stuck = (report.ingresses ?? []).filter { ingress in
      ingress.handoverFrom == node
        || ingress.holder == node && !ingress.fitNodes.contains { $0 == ingress.handoverFrom }
    }
    if status.phase != .notDrained, let failure = stuck.compactMap({ $0.failure(after: index) }).first {
      return failure
    }
    return switch status.phase {
    case .notDrained: .failed("\(node) was activated meanwhile")
    case .moving, .waiting: .moving
    case .blocked: replacementProgress(in: report) ?? blocked(by: status.obstacles)
    case .finished: replacementProgress(in: report) ?? .done
    }
  }

  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    guard DrainStatus(report.drainInput(of: node, managers: managers)).phase <= .blocked else { return [] }
    let awaited = interrupted.filter { $0.progress(in: report) != .done }.map(\.service)
    return report.services.filter { awaited.contains($0.name) }
  }

  /// The replacements' progress, or nil once the replacements of all interrupted tasks are ready.
  private func replacementProgress(in report: ProgressReport) -> Progress? {
    let open = interrupted.map { $0.progress(in: report) }.filter { $0 != .done }
    return open.contains(.moving) ? .moving : open.first
  }

  private func blocked(by obstacles: [DrainStatus.Obstacle]) -> Progress {
    // A task also lacks a replacement until the leader's controllers have run.
    for case .unplacedTask in obstacles { return .halted(downtime(of: obstacles)) }
    return .stuck(downtime(of: obstacles))
  }

  /// Names the work that cannot leave the node.
  func downtime(of obstacles: [DrainStatus.Obstacle]) -> String {
    var tasks: [String] = []
    var pinned: [String] = []
    var databases: [String] = []
    for case .unplacedTask(let name) in obstacles { tasks.append(name) }
    for case .pinnedService(let name) in obstacles { pinned.append(name) }
    for case .onlyCopy(let name) in obstacles { databases.append(name) }
    var stacks: [String] = []
    for case .onlyIngressNode(let name) in obstacles { stacks.append(name) }
    func list(_ names: [String]) -> String? { names.isEmpty ? nil : names.joined(separator: ", ") }
    let reasons = [
      list(tasks).map { "no other node takes \($0) (see ports, constraints, limits and reservations)" },
      list(pinned).map {
        "\(node) holds the data of \($0) (see `tercet release --help`, or `x-shared` for uploads)"
      },
      list(databases).map { "no other zone has a copy of \($0)" },
      list(stacks).map { "no other node can hold the ingress of \($0)" },
    ].compactMap(\.self)
    return reasons.joined(separator: ", ") + ": unavailable while \(node) is down"
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let input = report.drainInput(of: node, managers: managers)
    let tasks = input.services.flatMap(\.tasks).count { $0.node == node && !$0.hasEnded }
    var items = [ProgressDisplay.Item(name: node, text: "\(tasks + input.orphans.count) tasks left")]
    items += report.services.filter { $0.serving < $0.desired }.flatMap { ServicesGoal.items($0).prefix(1) }
    for obstacle in DrainStatus(input).obstacles {
      guard let item = item(for: obstacle, in: report), !items.contains(where: { $0.name == item.name })
      else { continue }
      items.append(item)
    }
    return items
  }

  /// The display's item, or nil for a task or a container, which the node's line counts.
  private func item(for obstacle: DrainStatus.Obstacle, in report: ProgressReport) -> ProgressDisplay.Item? {
    switch obstacle {
    case .runningJob(let name): .init(name: name, text: "waiting for the job's run to end")
    case .switchover(let name), .noSuccessor(let name), .noPrimary(let name), .onlyCopy(let name):
      report.databases.first { $0.name == name }.map { .init(name: name, text: $0.summary) }
    case .leadershipTransfer, .noOtherLeader, .election: .init(name: "leader", text: report.leader ?? "none")
    case .movingIngress(let stack), .onlyIngressNode(let stack):
      report.ingress(of: stack).map { ingress in
        guard ingress.holder == node, ingress.rateLimit != nil else { return ingress.progressItem }
        return .init(name: "ingress \(stack)", text: "waiting for its rate limit")
      }
    case .noIngressSuccessor(let stack):
      report.ingress(of: stack).map { .init(name: "ingress \(stack)", text: $0.obstacles) }
    case .operation(let operation):
      .init(name: operation.id, text: "waiting for its end; see `tercet operation --help`")
    case .movingTask, .stoppingContainer, .taskInRollout, .unplacedTask, .pinnedService: nil
    }
  }
}
