import Raft

// MARK: Databases

extension DatabaseBackups {
  func checkInvariants(_ check: InvariantCheck) {
    for (name, database) in databases {
      check(database.specification.name == name, "a database is stored under its name")
      check(
        database.epoch > removedDatabases[name]?.epoch ?? 0,
        "a database's epoch is above that of a removed one of its name")
      database.checkInvariants(at: log.index, check)
    }
  }

  func checkTransition(from old: Self, _ check: InvariantCheck) {
    databases.forEachKept(from: old.databases) { $0.checkTransition(from: $1, check) }
    // A node tells the data of a removed database from that of a new one by the epoch alone.
    let ended = old.databases.filter { !databases.has($0.0) }
    check(
      ended.allSatisfy { removedDatabases[$0.0]?.epoch ?? 0 > $0.1.epoch }
        && old.removedDatabases.allSatisfy { removedDatabases[$0.0]?.epoch ?? 0 >= $0.1.epoch },
      "a removed database's last epoch stays recorded")
  }
}

extension Database {
  fileprivate func checkInvariants(at applied: Index, _ check: InvariantCheck) {
    let members = members
    check(members.count < 2 || members[0] != members[1], "a node has one part in a database")
    check(!isPaused || primary != nil, "a paused database has a primary")
    check(incarnation <= epoch && lineage.since <= epoch, "no epoch of a database is in its future")
    if let primary {
      check(!lineage.formerCopies.contains(primary), "a primary is not among the copies that were given up")
    }
    if case .conflict(let other) = condition {
      check(primary != nil && primary != other, "a conflict is between the primary and another copy")
    }
    if let uncompared = lineage.uncompared {
      check(!members.contains(uncompared.node), "a copy is compared before it joins")
    }
    check(
      transitions.count <= DatabaseTransition.capacity
        && transitions.lazy.map(\.index).ascends(through: applied),
      "a database's transitions are bounded, and in the order of the log")
  }

  fileprivate func checkTransition(from old: Database, _ check: InvariantCheck) {
    check(epoch >= old.epoch, "a database's epoch never falls")
    check(mode == old.mode || epoch > old.epoch, "a database's mode changes only with its epoch")
    // A restore in place makes a new database, whose history has not begun.
    if let position = old.lineage.acknowledged, lineage.since == old.lineage.since, mode != .waiting {
      check(
        lineage.acknowledged.map { $0 >= position } ?? false,
        "the acknowledged position never falls within one history")
    }
  }
}
