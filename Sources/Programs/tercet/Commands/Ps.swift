import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Timing

struct Ps: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "ps",
    abstract: "Lists the tasks of all services, of one stack, or of one service.",
    discussion: """
      It also lists the containers that still run although their tasks were removed. An image from \
      `deploy --build` is followed by its Git commit, with -dirty if the build had uncommitted changes.

      Examples:
        tercet ps
        tercet ps shop
        tercet ps shop/web --all
      """)

  @Argument(
    help: ArgumentHelp("A stack or a service; all stacks if left out.", valueName: "stack[/service]"),
    completion: .names(.stack, .service))
  var name: String?

  @Flag(name: .shortAndLong, help: "Also list the last five ended tasks of each slot.")
  var all = false

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    var (list, failures) = try await tasks(in: name.map { StackScope($0) }, client)
    AgeWarning.show(list.freshness)
    // A removed stack or service is listed for as long as it has containers or ended tasks.
    if let name, list.services.isEmpty, list.orphans == nil, (list.ended ?? []).isEmpty {
      let scope = try StackScope(name, in: await client.status())
      if scope != StackScope(name) { (list, failures) = try await tasks(in: scope, client) }
    }
    let now = Int64(Date().timeIntervalSince1970 * 1_000)
    cluster.show(list, or: Self.table(list, now: now).text)
    for (node, reason) in failures.sorted(by: { $0.key < $1.key }) {
      StandardError.line("tercet: the ended tasks of \(node) are missing: \(reason)")
    }
    if !failures.isEmpty { throw CommandFailure(.error, nil) }
  }

  /// - Returns: the tasks, and by node the reason why its ended tasks are missing.
  private func tasks(in scope: StackScope?, _ client: OperatorClient) async throws
    -> (ServiceList, failures: [String: String])
  {
    func isListed(_ service: String?) -> Bool { scope?.contains(service: service) ?? true }
    var list = try await client.services(ofStack: scope?.stack)
    list.services.removeAll { !isListed($0.name) }
    let orphans = (list.orphans ?? []).filter { isListed($0.service) }
    list.orphans = orphans.isEmpty ? nil : orphans
    let ended = await EndedTasks(ofStack: scope?.stack, at: all ? client.nodes : [], client)
    if all { list.ended = EndedTask.latest(ended.tasks.filter { isListed($0.service) }) }
    return (list, ended.failures)
  }

  static func table(_ list: ServiceList, now: Int64) -> TextTable {
    var table = TextTable(["task", "node", "image", "state", "age", "message"])
    for (task, service) in list.services.flatMap({ service in service.tasks.map { ($0, service) } }) {
      // A task that has failed on its volume says so itself.
      let data = (task.phase == .failed ? nil : service.volumeObstacle?.message) ?? service.pin?.summary
      table.add([
        "\(task.service).\(task.slot)", task.node, image(task.image, task.build),
        task.phase.words + progress(hung: task.hung) + (task.desired ? "" : ", to be stopped"),
        age(task.placedMilliseconds, now: now),
        [task.message, data].compactMap(\.self).joined(separator: "; "),
      ])
    }
    for orphan in list.orphans ?? [] {
      let slot = orphan.service.flatMap { service in orphan.slot.map { "\(service).\($0)" } }
      table.add([
        slot ?? orphan.container, orphan.node, orphan.image ?? "-",
        (orphan.serving ? "removed, still serving" : "stopping") + progress(hung: orphan.hung), "-",
        "container \(orphan.container)",
      ])
    }
    for service in list.services where service.tasks.count < service.desired {
      table.add([
        service.name, "-", image(service.image, service.build), "waiting", "",
        "\(service.desired - service.tasks.count) of \(service.desired) tasks have no place yet"
          + ((service.volumeObstacle?.message ?? service.volumeWait ?? service.pin?.summary).map { "; \($0)" }
            ?? ""),
      ])
    }
    // A task that has ended is listed above until it is replaced.
    let current = Set(list.services.flatMap(\.tasks).map(\.id))
    for task in list.ended ?? [] where !current.contains(task.id) {
      table.add([
        "\(task.service).\(task.slot)", task.node, task.image,
        "\(task.state) \(age(task.endedMilliseconds, now: now)) ago", "-", task.summary,
      ])
    }
    return table
  }

  private static func image(_ name: String, _ build: BuildStatus?) -> String {
    guard let build else { return name }
    return "\(name) (\(build.source?.summary ?? "no commit"))"
  }

  private static func progress(hung: Bool?) -> String { hung.map { $0 ? ", hung" : ", busy" } ?? "" }

  /// The age, in the largest suitable unit.
  static func age(_ since: Int64?, now: Int64) -> String {
    guard let since else { return "-" }
    return DurationText(seconds: max(0, (now - since) / 1_000)).rounded().compact
  }
}
