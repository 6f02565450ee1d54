import APIDocuments
import Cluster

/// The volumes that `tercet volume remove` deletes, and those that it leaves, with the reasons.
struct VolumeRemoval {
  /// The volumes that nothing uses.
  private(set) var volumes: [VolumeList.Volume] = []
  private(set) var anonymousVolumes: [KeptAnonymousVolume] = []
  /// By name, why the other volumes cannot be deleted.
  private(set) var obstacles: [String: String] = [:]
  /// Whether an obstacle ends by itself, as a removed task's container stops.
  private(set) var awaitsContainers = false
  private let silentNodes: Set<String>

  /// - Parameter list: only the chosen volumes.
  init(of list: VolumeList) {
    silentNodes = Set((list.unreachable ?? [:]).keys)
    for volume in list.volumes {
      if let obstacle = Self.obstacle(toDeleting: volume) {
        obstacles[volume.name] = obstacle
        if volume.obstacle == nil, volume.ownVolumes.contains(where: \.awaitsContainers) {
          awaitsContainers = true
        }
      } else {
        volumes.append(volume)
      }
    }
    for volume in list.anonymousVolumes ?? [] {
      if let obstacle = volume.obstacle {
        obstacles[volume.shortName] = obstacle
      } else {
        anonymousVolumes.append(volume)
      }
    }
  }

  var count: Int { volumes.count + anonymousVolumes.count }

  /// The record makes a later deploy wait for the data. So it stays while a node that did not answer may have the data.
  func mayForget(_ volume: VolumeList.Volume) -> Bool {
    guard let used = volume.usedOn else { return false }
    return used.isEmpty ? silentNodes.isEmpty : silentNodes.isDisjoint(with: used + volume.nodes)
  }

  /// A line for everything that is deleted, and for everything that an operator may expect to be deleted and that stays.
  var lines: [String] {
    (volumes.flatMap(Self.lines(about:)) + anonymousVolumes.map(\.summary)).map(\.escapingControls)
  }

  private static func obstacle(toDeleting volume: VolumeList.Volume) -> String? {
    if let obstacle = volume.obstacle ?? volume.activity {
      let hasLocalCopy = volume.isInDatabase && !volume.ownVolumes.isEmpty
      return obstacle + (hasLocalCopy ? "; to delete only its kept local copy, add --local-copy" : "")
    }
    if let found = volume.ownVolumes.first(where: { $0.obstacle != nil }) {
      return "on node \(found.node), \(found.obstacle ?? "")"
    }
    // These lie beside the host path, and no command would list them after the record is gone.
    guard let kept = volume.copies?.first(where: { $0.kind == .kept && volume.filesStay(on: $0.node) }) else {
      return nil
    }
    return "node \(kept.node) keeps its copy \(kept.path ?? ""); "
      + "delete that first with `tercet volume prune \(volume.source) --force`"
  }

  private static func lines(about volume: VolumeList.Volume) -> [String] {
    var lines: [String] = []
    if let shared = volume.shared { lines.append("\(volume.name) in database \(shared.database)") }
    for found in volume.engineVolumes ?? [] {
      let place = "\(volume.name) on \(found.node)"
      if found.isForeign {
        lines.append("\(place) stays, because nothing shows that the cluster has written to it there")
      } else if let device = found.device {
        lines.append("\(place), without its files in \(device)")
      } else {
        lines.append(place + (volume.copy(on: found.node).map { " (\($0.size))" } ?? " (empty)"))
        lines += (volume.copies ?? []).filter { $0.node == found.node && $0.kind != .volume }
          .map { "  with its copy \($0.path ?? "") (\($0.size))" }
      }
    }
    if volume.ownVolumes.isEmpty, volume.shared == nil {
      lines.append(
        "\(volume.name): only the cluster's record" + (volume.isHostPath ? "; its files stay" : ""))
    }
    return lines + (volume.formerServices ?? []).map { "  a rollback of \($0) would mount it again" }
  }
}

extension VolumeList.Volume {
  /// The engines' volumes that the cluster has used. Those with the present data come last, so that they remain if a
  /// deploy interrupts the deletion.
  var ownVolumes: [EngineVolume] {
    let own = (engineVolumes ?? []).filter { !$0.isForeign }
    return own.filter { !nodes.contains($0.node) } + own.filter { nodes.contains($0.node) }
  }

  /// The kept local copy of a shared volume, as a volume of its own.
  var localCopy: VolumeList.Volume {
    var copy = self
    copy.shared = nil
    copy.writers = []
    copy.readers = []
    copy.formerServices = nil
    copy.lastBackupMilliseconds = nil
    copy.obstacle = obstacleToDeletingLocalCopy
    return copy
  }

  private var obstacleToDeletingLocalCopy: String? {
    guard let shared else { return "it is not shared, so its local files are the only ones" }
    guard shared.inDatabase, !shared.isFilling else {
      return "database \(shared.database) does not have its files"
    }
    // A restore may have taken the files from the database, which only a mount finds out.
    guard shared.mounts.contains(where: { $0.condition == .ready }) else {
      return "no node has it mounted, so it is not known whether database \(shared.database) has its files"
    }
    return ownVolumes.isEmpty && usedOn == nil ? "it has no local copy" : nil
  }

  fileprivate var isHostPath: Bool { source.hasPrefix("/") }

  fileprivate func filesStay(on node: String) -> Bool {
    isHostPath || engineVolumes?.contains { $0.node == node && $0.device != nil } == true
  }
}
