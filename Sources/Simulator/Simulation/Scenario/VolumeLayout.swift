/// The services, cron jobs and volumes of the stack `files`:
/// `app(data) proxy(data:ro certs @a) pack(job data) backup(data)`.
public struct VolumeLayout: Hashable, Sendable {
  struct Use: Hashable, Sendable {
    var volume: String
    var isReadOnly = false
  }

  struct Member: Hashable, Sendable {
    var name: String
    var uses: [Use] = []
    var isJob = false
    var replicas = 1
    var startsFirst = false
    /// Whether the member mounts `boundFile`.
    var bindsFile = false
    /// The zone that a constraint confines it to.
    var zone: String?
  }

  package static let boundFile = "/etc/tercet-scenario.conf"

  var members: [Member] = []
  /// The volumes with `x-backup`.
  var backedUp: [String] = []
  /// The volumes that also await the restore of another cluster's backup, as in `tercet cluster recover`.
  var imported: [String] = []

  /// The members' volumes, sorted.
  var volumes: [String] { Set(members.flatMap(\.uses).map(\.volume)).sorted() }

  var hasReplicas: Bool { members.contains { $0.replicas > 1 } }

  /// The layouts with one part less.
  var simpler: [VolumeLayout] {
    var found: [VolumeLayout] = []
    func add(_ change: (inout VolumeLayout) -> Void) {
      var layout = self
      change(&layout)
      if layout != self { found.append(layout) }
    }
    for place in members.indices { add { $0.members.remove(at: place) } }
    for place in backedUp.indices { add { $0.backedUp.remove(at: place) } }
    for place in imported.indices { add { $0.imported.remove(at: place) } }
    for place in members.indices {
      for use in members[place].uses.indices { add { $0.members[place].uses.remove(at: use) } }
      add { $0.members[place].zone = nil }
      add { $0.members[place].replicas = 1 }
      add { $0.members[place].startsFirst = false }
      add { $0.members[place].bindsFile = false }
    }
    return found
  }
}

/// An operator's request about the stack `files`.
public enum StackOperation: Hashable, Sendable {
  case deploy(VolumeLayout)
  case rollBack(service: String)
  case scale(service: String, replicas: Int)
  case remove
}

/// An operator's action on a volume, or on a service with its volumes.
public enum VolumeOperation: String, Hashable, Sendable, CaseIterable {
  case move
  case cancelMove = "cancel-move"
  case release
  /// Deploys `x-backup` with `stop`.
  case protect
  /// Deploys `x-backup` with `stop` and `database`, which gets `backup:`.
  case protectJointly = "protect-jointly"
  case backup, drill, restore
  case cancelBackup = "cancel-backup"
  /// Restores into a directory beside the volume.
  case restoreBeside = "restore-beside"
  /// Restores the volume in place, together with its database.
  case restoreJointly = "restore-jointly"
  /// Acts as `tercet release --restore`.
  case restoreElsewhere = "restore-elsewhere"
  case accept
  /// Ends the volume's containers and deletes it, behind Tercet's back.
  case delete
  /// Puts data into a volume that the cluster does not know yet, as Docker Compose would have.
  case fill

  var namesService: Bool { [.move, .cancelMove, .release].contains(self) }
  /// The stack `files` has no database.
  var isOnlyForStore: Bool { self == .protectJointly || self == .restoreJointly }
  var takesNode: Bool { [.move, .restore, .restoreElsewhere, .accept, .fill].contains(self) }
}
