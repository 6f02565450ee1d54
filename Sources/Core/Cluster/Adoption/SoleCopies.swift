public import WireFormat

/// The identities of the data in a cluster of one machine, for its export. No other copy can be ahead of that data, so a
/// recovery that finds it adopts it. Property names are the JSON keys.
public struct SoleCopies: Hashable, Codable, Sendable {
  public struct DatabaseCopy: Hashable, Codable, Sendable {
    public var name: String
    public var systemIdentifier: UInt64
    public var epoch: UInt64
    /// With `position`, how far its commits are known to reach; 0 if that is unknown.
    public var timeline: UInt64
    public var position: UInt64

    public init(name: String, systemIdentifier: UInt64, epoch: UInt64, reaching end: WALPosition?) {
      self.name = name
      self.systemIdentifier = systemIdentifier
      self.epoch = epoch
      timeline = end?.timeline ?? 0
      position = end?.lsn.rawValue ?? 0
    }
  }

  public struct VolumeCopy: Hashable, Codable, Sendable {
    /// `stack/volume`.
    public var name: String
    /// `LocalVolume.Home.confirmedEpoch`.
    public var epoch: UInt64
    /// When its newest backup began; 0 if it has none.
    public var backupMilliseconds: Int64

    public init(name: String, epoch: UInt64, backupMilliseconds: Int64 = 0) {
      self.name = name
      self.epoch = epoch
      self.backupMilliseconds = backupMilliseconds
    }
  }

  public var cluster: String
  public var node: String
  public var databases: [DatabaseCopy]
  /// Those with `x-backup`. A recovery does not touch any other volume.
  public var volumes: [VolumeCopy]

  public init(cluster: String, node: String, databases: [DatabaseCopy], volumes: [VolumeCopy]) {
    self.cluster = cluster
    self.node = node
    self.databases = databases
    self.volumes = volumes
  }

  /// For comparing exports, because every commit or backup moves a position.
  public var withoutPositions: Self {
    var copies = self
    for place in databases.indices {
      copies.databases[place].timeline = 0
      copies.databases[place].position = 0
    }
    for place in volumes.indices { copies.volumes[place].backupMilliseconds = 0 }
    return copies
  }
}

extension State {
  /// Nil if the cluster has several nodes.
  public var soleCopies: SoleCopies? {
    guard nodes.count == 1, let node = nodes.keys.first else { return nil }
    return SoleCopies(
      cluster: cluster, node: node,
      databases: databases.compactMap { name, database in
        guard database.mode == .solo(primary: node), let identifier = database.systemIdentifier else {
          return nil
        }
        return .init(
          name: name, systemIdentifier: identifier, epoch: database.epoch,
          reaching: database.lineage.acknowledged)
      },
      volumes: volumes.values.filter { $0.specification.backup != nil && !$0.awaitsRestore }.map {
        .init(
          name: $0.name, epoch: localVolumes[$0.specification.source]?.home(on: node)?.confirmedEpoch ?? 0,
          backupMilliseconds: $0.backups.lastGoodBackup?.startedMilliseconds ?? 0)
      })
  }
}

extension SoleCopies: WireRecord {
  public static let blank = Self(cluster: "", node: "", databases: [], volumes: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cluster)
    coder.field(2, &node)
    coder.field(3, &databases)
    coder.field(4, &volumes)
  }
}

extension SoleCopies.DatabaseCopy: WireRecord {
  public static let blank = Self(name: "", systemIdentifier: 0, epoch: 0, reaching: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &systemIdentifier)
    coder.field(3, &epoch)
    coder.field(4, &timeline)
    coder.field(5, &position)
  }
}

extension SoleCopies.VolumeCopy: WireRecord {
  public static let blank = Self(name: "", epoch: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &epoch)
    coder.field(3, &backupMilliseconds)
  }
}
