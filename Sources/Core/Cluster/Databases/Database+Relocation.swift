// A database leaves the nodes that were removed, and the zones that its stack file no longer names. Their data stays.

extension Database {
  /// The next step away from such a node.
  public enum Relocation: Hashable, Sendable {
    /// The primary goes on without its secondary.
    case release
    /// The primary switches over, once its secondary has every commit.
    case switchOver
    /// An operator has to act; the text has the remedy.
    case blocked(String)
  }

  /// Whether a node is in one of its zones, and still belongs to the cluster.
  public func belongs(on node: Node) -> Bool {
    node.isRemovedManager == nil && specification.zones.contains(node.zone)
  }

  /// The last partner of a lone primary, if that is not to return. No WAL is kept for it.
  public func releasedNode(among nodes: NodeMap) -> String? {
    guard case .solo(let primary) = mode,
      let pair = transitions.last(where: { $0.mode.members.count == 2 }),
      let former = pair.mode.members.first(where: { $0 != primary })
    else { return nil }
    return nodes[former].map(belongs(on:)) == true ? nil : former
  }

  /// The relocation that is due. Nil if the database's copies are where they belong, and while it has no
  /// primary.
  public func relocation(among nodes: NodeMap) -> Relocation? {
    func stays(_ node: String) -> Bool { nodes[node].map(belongs(on:)) != false }
    guard let primary, !members.allSatisfy(stays) else { return nil }
    let secondary = members.dropFirst().first
    if let secondary, nodes[secondary]?.isRemovedManager == true { return .release }
    if let reason = refusalWhilePaused { return .blocked(reason) }
    if let secondary, stays(secondary) {
      return nodes[secondary]?.availability == .active
        ? .switchOver : .blocked("\(secondary) is drained; run `tercet node activate \(secondary)`")
    }
    // A mistyped zone must not cost the second copy.
    let zones = specification.zones.filter { $0 != nodes[primary]?.zone }
    guard zones.isEmpty || zones.contains(where: { nodes.databaseHost(in: $0) != nil }) else {
      return .blocked(
        "no active node of zone \(zones.joined(separator: " or ")) runs databases; "
          + "see `tercet machine add`, or correct `zones`")
    }
    return secondary == nil ? .switchOver : .release
  }
}

extension NodeMap {
  /// The node that would get a new copy in a zone.
  public func databaseHost(in zone: String) -> String? {
    values.first { node in
      node.zone == zone && node.description.runsDatabases && node.health == .ready
        && node.availability == .active
    }?.name
  }
}

extension DatabaseMap {
  /// Why a database cannot do without a manager's node, with the remedy; nil if all can.
  public func conflict(ofRemoving node: String, among nodes: NodeMap) -> String? {
    for (name, database) in self where database.completeCopies.contains(node) {
      guard let primary = database.primary else {
        return "database \(name) is \(database.mode.summary); try again when it has a primary"
      }
      guard primary == node else {
        if nodes[primary]?.health == .ready, database.condition == .normal { continue }
        return
          "database \(name) may need its copy on \(node), because \(primary) does not serve it; see `tercet status`"
      }
      let remedy =
        if nodes[node]?.health == .lost {
          "replace the manager, restore the database, or run `tercet db promote \(name) --node NODE --accept-lost-commits`"
        } else if database.members.count > 1 {
          "run `tercet node drain \(node)` first"
        } else {
          "deploy it with another machine's zone in `zones` first, or remove the database"
        }
      let part = database.completeCopies.count > 1 ? "primary" : "only complete copy"
      return "\(node) has the \(part) of database \(name); \(remedy)"
    }
    return nil
  }
}
