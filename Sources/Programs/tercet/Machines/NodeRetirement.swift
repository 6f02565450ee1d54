import APIClient
import APIDocuments
import Cluster
import Support

/// Takes a node out of the cluster. Each step is skipped if it is done, so a second run continues the first.
struct NodeRetirement {
  let name: String
  let client: OperatorClient
  let options: ClusterOptions
  let timeout: TimeLimit

  func run() async throws {
    let status = try await client.status(isCurrent: true)
    if let reason = status.refusal(ofRemoving: name) {
      throw CommandFailure(.error, "\(reason). Nothing was changed")
    }
    let node = status.nodes.first { $0.name == name }
    if node?.health == .ready, node?.removed != true {
      try await drain(managers: status.managers.map(\.name))
    }
    options.say("\(name): revoking its certificate")
    if node?.isWorker == true { try await client.revokeWorkerIfKnown(name) }
    // A replacement that is under way has the higher ID, and is cancelled first.
    for id in status.managers.filter({ $0.name == name }).compactMap(\.id).sorted(by: >) {
      try await remove(manager: id)
    }
    try await options.wait("\(name) is released", within: timeout) {
      let status = try await client.status(isCurrent: true)
      let held = status.databases.filter { $0.primary == name || $0.secondary == name }
      let isReady = status.nodes.contains { $0.name == name && $0.health == .ready }
      return isReady ? ["it is not lost yet"] : held.map { "database \($0.name): \($0.summary)" }
    }
    try await submitPatiently(.forget(node: name))
  }

  private func drain(managers: [String]) async throws {
    options.say("\(name): draining")
    let tasks = await InterruptedTask.announce(on: name, client)
    let index = try await client.submit(.drain(node: name)).index
    do {
      _ = try await Waiting(client: client, options: .until(timeout), isSilent: options.json)
        .wait(for: DrainGoal(index: index, node: name, managers: managers, interrupted: tasks))
    } catch let failure as CommandFailure {
      let note =
        "\n\(name) is not removed. Run the command again, or end its drain with `tercet node activate \(name)`."
      throw CommandFailure(failure.code, (failure.message ?? "") + note)
    }
  }

  private func remove(manager id: UInt64) async throws {
    try await submitPatiently(.removeManager(id: id))
    try await options.wait("\(name) is not a manager", within: timeout) {
      let status = try await client.status(isCurrent: true)
      guard status.managers.contains(where: { $0.id == id }) else { return [] }
      return [
        status.problemDetails?.first { $0.code == .managerChangeWaiting }?.message ?? "it is still listed"
      ]
    }
  }

  /// An earlier change may be ending, or a task moving. Each refusal is in the history, so there are few attempts.
  private func submitPatiently(_ intent: OperatorIntent) async throws {
    _ = try await retry(every: .seconds(3), within: min(timeout.duration, .seconds(30))) {
      try await client.submit(intent)
    } while: { error in
      if case ClientError.rejected = error { false } else { true }
    }
  }
}

extension OperatorClient {
  /// No document lists a worker that has never reported, so only the refusal tells that there is none.
  func revokeWorkerIfKnown(_ name: String) async throws(ClientError) {
    do throws(ClientError) {
      _ = try await submit(.removeWorker(name))
    } catch {
      guard case .refused = error else { throw error }
    }
  }
}

extension ClusterStatus {
  /// Why a removal could not end; nil if it may begin.
  func refusal(ofRemoving name: String) -> String? {
    guard managers.contains(where: { $0.name != name }) else {
      return "\(name) is the last manager; add another machine first"
    }
    return refusal(ofLeavingDataOn: name)
  }

  /// On any other machine, the node's services would start without their current data.
  func refusal(ofSucceeding name: String, on survey: MachineSurvey) -> String? {
    let hasLeft = !managers.contains { $0.name == name }
    return hasLeft && isMachine(of: name, survey) ? nil : refusal(ofLeavingDataOn: name)
  }

  private func refusal(ofLeavingDataOn name: String) -> String? {
    let isReady = nodes.contains { $0.name == name && $0.health == .ready }
    // A drain waits for a secondary to catch up. A lost primary that could fail over has done so.
    if let database = databases.first(where: { $0.primary == name && ($0.secondary == nil || !isReady) }) {
      let remedy =
        isReady
        ? "give it a secondary in another zone, or see `tercet db remove`"
        : "bring \(name) back, or see `tercet db promote --accept-lost-commits` and `tercet backup restore`"
      return "\(name) has the only current copy of database \(database.name); \(remedy)"
    }
    guard let service = services.first(where: { $0.pin?.nodes.contains(name) == true }) else { return nil }
    let help = service.pin?.node == name ? "`tercet release --help`" : "`tercet volume accept --help`"
    let remedy =
      isReady
      ? "move it with `tercet node drain \(name) --move-volumes`, or give its uploads `x-shared`"
      : "see \(help)"
    return "\(name) holds the data of \(service.name); \(remedy)"
  }

  /// Whether the surveyed machine is the machine that the cluster knows by this name, and not an earlier one.
  func isMachine(of name: String, _ survey: MachineSurvey) -> Bool {
    guard survey.facts["cluster"] == cluster, survey.facts["node"] == name else { return false }
    let ids: [String] = managers.filter { $0.name == name }.map { String($0.id ?? 0) }
    guard ids.isEmpty else { return ids.contains(survey.facts["id"] ?? "") }
    return nodes.contains { $0.name == name && $0.address == survey.facts["address"] }
  }

  /// Why a destination does not tell which node to remove; nil if it does, or if it only needs cleaning.
  ///
  /// - Parameters:
  ///   - name: from its configuration, or else from `machines.json`.
  ///   - survey: nil if ssh did not reach it.
  func doubt(about destination: String, as name: String?, _ survey: MachineSurvey?) -> String? {
    guard let name else {
      let lost = nodes.filter { $0.health != .ready }.map(\.name).joined(separator: ", ")
      return "\(destination) is not a node" + (lost.isEmpty ? "" : "; name a lost one by its name: \(lost)")
    }
    guard lists(name) else { return nil }
    if let survey, isMachine(of: name, survey) || hasSuccessor(of: survey) { return nil }
    return
      "\(destination) may not be the present machine of \(name); to remove that node, run `tercet machine remove \(name)`"
  }

  /// Whether the machine's name has passed to another.
  func hasSuccessor(of survey: MachineSurvey) -> Bool {
    let name = survey.facts["node"]
    let isWorker = nodes.contains { $0.name == name && $0.isWorker == true }
    let isManager = managers.contains { $0.name == name }
    return hasRemoved(survey) && (isWorker || isManager)
  }

  /// Whether a machine still has the files of a node that has left this cluster. In doubt, it has not left. The status
  /// must be current, and newer than the survey.
  func hasRemoved(_ survey: MachineSurvey) -> Bool {
    guard survey.facts["cluster"] == cluster, let name = survey.facts["node"] else { return false }
    guard survey.facts["role"] != "worker" else {
      guard let node = nodes.first(where: { $0.name == name && $0.isWorker == true }) else { return true }
      return node.health == .ready && node.address != (survey.facts["address"] ?? node.address)
    }
    guard let id = survey.facts["id"].flatMap({ UInt64($0) }), id < nextManagerID ?? 0 else { return false }
    return !managers.contains { $0.id == id }
  }
}
