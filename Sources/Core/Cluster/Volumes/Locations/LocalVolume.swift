public import Raft
public import WireFormat

/// A named volume or a host directory that services write to: where its data is, and how the node recognizes it. Like the
/// data, the record outlives tasks, services and stacks.
public struct LocalVolume: Hashable, Sendable {
  /// A node that has the data.
  public struct Home: Hashable, Sendable {
    public enum Role: UInt64, Hashable, Sendable {
      /// The services that mount the volume and follow it run here.
      case sole = 0
      /// The volume's services run here, but nothing has written to the volume yet, so it still follows the
      /// volumes that services connect it to.
      case planned = 1
      /// Only replicated services write to the volume, and their tasks on other nodes have copies of their
      /// own.
      case spread = 2
    }

    public var node: String
    public var role: Role
    /// The data's identity, with which the node marks the directory; 0 if the data is not checked.
    public var epoch: UInt64 = 0
    /// The mark that the directory is known to have; 0 while the node adopts whatever it finds.
    public var confirmedEpoch: UInt64 = 0
  }

  struct Slot: Hashable, Comparable, Sendable {
    var service: ServiceName
    var number = 1

    static func < (left: Slot, right: Slot) -> Bool {
      (left.service, left.number) < (right.service, right.number)
    }
  }

  /// The result of `Mount.volumeName(for:)`.
  public var name: String
  /// A volume has several homes only if constraints keep its writers apart.
  public var homes: [Home] = []
  /// The node on which each slot last wrote to it.
  var slots = SortedMap<Slot, String>()
  /// An operator gave up the data on this node, and the volume has had no home since.
  var releasedFrom: String?
  /// The highest epoch that was issued.
  var lastEpoch: UInt64 = 0
  /// The epoch of the data that a move or a restore is about to install.
  var pendingEpoch: UInt64?
  /// The entry since which no service mounts it.
  var unusedSince: Index?
  /// The backups that the volume had when its `x-backup` was removed, without their settings.
  @Indirect var formerBackups: VolumeState?
  /// The entry that began the volume's `VolumeSearch`; nil if there is none.
  public internal(set) var searchedSince: Index?
  /// A search has ended since the volume came into use.
  var wasSearched = false

  /// The state remembers so many unused volumes, and forgets the oldest first.
  public static let maximumUnused = 1_000

  init(name: String) { self.name = name }

  public func home(on node: String) -> Home? { homes.first { $0.node == node } }

  /// - Parameter floor: see `LogContext.epochFloor`.
  mutating func issueEpoch(atLeast floor: UInt64) -> UInt64 {
    lastEpoch = max(lastEpoch &+ 1, floor)
    return lastEpoch
  }

  /// Adds a sole home if the node is none.
  mutating func updateHome(on node: String, _ change: (inout Home) -> Void) {
    if home(on: node) == nil { homes.append(Home(node: node, role: .sole)) }
    for place in homes.indices where homes[place].node == node { change(&homes[place]) }
  }

  /// Makes the data on `node` the volume's, in place of that on the `old` nodes.
  ///
  /// - Parameter epoch: the mark that the data has; nil adopts whatever is there.
  mutating func relocate(from old: [String], to node: String, marked epoch: UInt64?) {
    homes.removeAll { old.contains($0.node) || $0.node == node }
    homes.append(Home(node: node, role: .sole, epoch: epoch ?? 0, confirmedEpoch: epoch ?? 0))
    slots.updateAll { if old.contains($0) { $0 = node } }
    releasedFrom = nil
    pendingEpoch = nil
  }

  mutating func forget(node: String) {
    homes.removeAll { $0.node == node }
    slots.removeAll { $1 == node }
    if releasedFrom == node { releasedFrom = nil }
  }
}

// MARK: Encoding

extension LocalVolume: WireRecord {
  public static let blank = Self(name: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &homes)
    for slot in coder.value(3, slots.map(WirePair.init)) where coder.isReading {
      slots[slot.first] = slot.second
    }
    coder.field(4, &releasedFrom)
    coder.field(5, &lastEpoch)
    coder.field(6, &pendingEpoch)
    coder.field(7, &unusedSince)
    coder.field(8, &formerBackups)
    coder.field(9, &searchedSince)
    coder.field(10, &wasSearched)
  }
}

extension LocalVolume.Home: WireRecord {
  public static let blank = Self(node: "", role: .sole)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node)
    coder.field(2, &role)
    coder.field(3, &epoch)
    coder.field(4, &confirmedEpoch)
  }
}

extension LocalVolume.Slot: WireRecord {
  static let blank = Self(service: .blank, number: 0)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service)
    coder.field(2, &number)
  }
}

extension LocalVolume.Home.Role: WireRepresentable {}
