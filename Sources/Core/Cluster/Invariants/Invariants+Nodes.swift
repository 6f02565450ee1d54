import Timing

// MARK: Nodes, managers and access

extension NodeMap {
  func checkInvariants(_ check: InvariantCheck) {
    for (name, node) in self {
      check(node.name == name, "a node is stored under its name")
      check(
        node.isDrainedForShutdown == nil || node.availability == .drained,
        "a node that is drained for a shutdown is drained")
      check(
        node.assignedLabels.map { !$0.isEmpty && $0.lazy.map(\.name).ascends() } ?? true,
        "a node's assigned labels are sorted, and nil if there are none")
    }
  }
}

extension ManagerRoster {
  func checkInvariants(_ check: InvariantCheck) {
    check(removed.ascends() && excluded.ascends(), "removed and excluded managers are sorted")
    check(!removed.contains(where: joined.has), "a removed manager's identity is not in use")
    if let new = change?.change.adding {
      check(joined[new.node]?.member == new, "the manager that is being added is in the roster")
    }
  }

  func checkTransition(from old: ManagerRoster, _ check: InvariantCheck) {
    check(old.removed.allSatisfy(removed.contains), "a removed manager stays removed")
    joined.forEachKept(from: old.joined) { new, old in
      check(old.disk == nil || new.disk == old.disk, "a manager's disk never changes")
    }
  }
}

extension Access {
  func checkInvariants(_ check: InvariantCheck) {
    check(
      operators.count <= Self.maximumOperators && tokens.count <= Self.maximumTokens,
      "operators and tokens stay within their limits")
    check(
      workers.values.map(\.name).isUnique && workers.values.map(\.address).isUnique,
      "a worker has a name and an address of its own")
    check(
      removedWorkers.ascends() && !removedWorkers.contains(where: workers.has),
      "removed workers are sorted, and their identities are not in use")
  }

  func checkTransition(from old: Access, _ check: InvariantCheck) {
    check(Set(old.removedWorkers).isSubset(of: removedWorkers), "a removed worker stays removed")
    for (name, record) in old.operators where record.wasRevoked {
      check(operators[name]?.wasRevoked == true, "a revocation is never forgotten")
    }
    tokens.forEachKept(from: old.tokens) { new, old in
      check(old.usedBy == nil || new.usedBy == old.usedBy, "a token is used once")
    }
  }
}
