/// Where services may run because of their volumes. `VolumeHomes` has the rules, and `ServicePins` those of earlier releases.
public protocol VolumePins {
  var services: ServiceMap { get }
  /// Whether the log refuses to separate a service from its data.
  var isEnforced: Bool { get }

  /// The only node that may run the service, because its data is there; nil if any node may. If its volumes are on
  /// different nodes, it is the first one's.
  ///
  /// - Parameter revision: nil for the current one.
  func pinnedNode(of name: ServiceName, revision: UInt64?) -> String?
  /// The nodes whose data a service may take for this volume; empty if the volume does not pin it.
  func homeNodes(ofVolume name: String, for user: ServiceName) -> [String]
  /// Whether a task on this node would find the data of all its volumes. An update command has its service's.
  func hasData(for name: ServiceName, revision: UInt64, on node: String) -> Bool
  /// Why no node can give the service all of its volumes; nil if one can.
  func volumeSplit(of name: ServiceName) -> String?
  /// The volumes that pin a service, those that it only reads included; sorted.
  func pinningVolumes(of name: ServiceName) -> [String]
  /// The node on which a slot of a service with local volumes ran last.
  func previousNode(of name: ServiceName, slot: Int) -> String?
  /// The node that the service was released from, until its next task is placed.
  func releasedNode(of name: ServiceName) -> String?
  /// The removed services whose containers may still write to the service's volumes.
  func formerWriters(besides name: ServiceName) -> [ServiceName]
  /// The service and all pinned services that its volumes connect it to, directly or through others; sorted. They are
  /// placed, moved, restored and released together.
  ///
  /// - Parameter node: only the volumes there connect; by default the service's pinned node, and without one all do.
  func pinGroup(of name: ServiceName, on node: String?) -> [ServiceName]
  /// The volumes that pin these services to a node, or with nil all that could pin them; sorted.
  func storageNames(of group: [ServiceName], on node: String?) -> [String]
}

extension VolumePins {
  public func pinnedNode(of name: ServiceName) -> String? { pinnedNode(of: name, revision: nil) }
  public func pinGroup(of name: ServiceName) -> [ServiceName] { pinGroup(of: name, on: nil) }

  /// Whether a task of the service, or of its update command, may decide where another service runs.
  public func sharesVolumes(_ name: ServiceName) -> Bool {
    let owner = services.updatedService(of: name) ?? name
    let names = storageNames(of: [owner], on: nil)
    return !names.isEmpty && services.users(of: names).contains { $0 != name }
  }

  /// The nodes with volumes that pin the service, its pinned node first.
  func pinningNodes(of name: ServiceName) -> [String] {
    guard let pinned = pinnedNode(of: name) else { return [] }
    let homes = services[name]?.volumeNames(for: name).map { homeNodes(ofVolume: $0, for: name) } ?? []
    return [pinned] + Set(homes.filter { !$0.contains(pinned) }.compactMap(\.first)).sorted()
  }

  /// Why an assignment would separate a service from its data; nil if it would not.
  func pinConflict(of assignment: Assignment) -> String? {
    let name = assignment.service
    guard isEnforced, !hasData(for: name, revision: assignment.revision, on: assignment.node)
    else { return nil }
    guard let node = pinnedNode(of: name, revision: assignment.revision), node != assignment.node else {
      return "node \(assignment.node) lacks a volume of \(name)"
    }
    return "the data of \(name) is on node \(node)"
  }

  /// Why forgetting a node would lose a deployed service's data; nil if it would not.
  func pinConflict(ofForgetting node: String) -> String? {
    guard isEnforced else { return nil }
    return services.keys.first { pinningNodes(of: $0).contains(node) }.map { name in
      let remedy =
        pinnedNode(of: name) == node
        ? "release \(name)" : "volume accept \(storageNames(of: [name], on: node)[0]) --node NODE"
      return "the data of \(name) is on node \(node); abandon it with `tercet \(remedy)` first"
    }
  }
}
