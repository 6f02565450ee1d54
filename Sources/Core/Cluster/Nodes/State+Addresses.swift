import Raft

// MARK: A node's address changes

extension State {
  /// A manager has reported another address than before.
  mutating func follow(_ description: NodeDescription, from old: String) {
    guard featureLevel >= .movesNodes, description.address != old else { return }
    // During a replacement two managers share the name. An address that differed before is a forwarded one.
    if managers.change == nil {
      managers.joined.updateAll {
        if ($0.member.name, $0.member.address) == (description.name, old) {
          $0.member.address = description.address
        }
      }
    }
    replaceTasks(on: description, thatName: old)
    // Postgres opens its sockets only at its start. A standby restarts by itself, and after a refusal the status
    // shows the pending restart.
    for (name, database) in databases where database.primary == description.name {
      _ = change(database: name, .restart(nodes: [description.name]))
    }
  }

  /// Starts a rolling replacement of the services whose tasks on the node were given its former address. A new revision
  /// would run a finished task again, and continue a paused rollout.
  private mutating func replaceTasks(on node: NodeDescription, thatName old: String) {
    var former = node
    former.address = old
    for (name, service) in services where !isJob(name) && service.rollout?.isPaused != true {
      let own = tasks(of: name)
      let isOutdated = own.contains { task in
        guard task.node == node.name, let template = service.template(of: task.revision) else { return false }
        return template.filled(for: task, on: former) != template.filled(for: task, on: node)
      }
      if isOutdated, !own.contains(where: \.isDone) { _ = workloads.restart(name) }
    }
  }

  mutating func move(worker id: NodeID, to address: String) -> Outcome {
    guard let worker = access.workers[id] else {
      return .refused(reason: "there is no worker \(id.rawValue)")
    }
    guard worker.address != address else { return .unchanged }
    guard let new = IPAddress(address), new.isIPv6 == IPAddress(worker.address)?.isIPv6 else {
      return .refused(reason: "the new address must be of the same IP version as \(worker.address)")
    }
    // A cluster on one machine may use loopback addresses throughout.
    if featureLevel >= .refusesUnroutableWorkers, Self.isRoutable(worker.address), !Self.isRoutable(address) {
      return .refused(.coded(.unroutableAddress(worker: worker.name, address: new.description)))
    }
    let members = (access.workers.values + managers.joined.values.map(\.member)).map { ($0.name, $0.address) }
    for (name, taken) in members + nodes.map({ ($0, $1.description.address) })
    where name != worker.name && IPAddress(taken) == new {
      return .refused(
        reason: "node \(name) has the address \(address); move it, or remove and forget it first")
    }
    if let range = network?.range, range.contains(new) {
      return .refused(reason: "\(address) is in the cluster network's range \(range)")
    }
    for (stack, ingress) in ingresses
    where ingress.specification.interfaceAddresses.contains(where: { $0.address == new }) {
      return .refused(reason: "\(address) is the ingress address of stack \(stack)")
    }
    access.workers.update(id) { $0.address = address }
    nodes.update(worker.name) { $0.description.address = address }
    if let node = nodes[worker.name]?.description { replaceTasks(on: node, thatName: worker.address) }
    return .accepted
  }

  private static func isRoutable(_ address: String) -> Bool { IPPrefix(address)?.isRoutableHost ?? false }
}
