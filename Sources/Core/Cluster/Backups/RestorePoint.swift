public import WireFormat

/// The state of a database that belongs to a volume's backup. It precedes the copy, so the backup has every file that a
/// row refers to, unless that was deleted meanwhile.
public struct RestorePoint: Hashable, Sendable {
  /// A WAL record of `pg_create_restore_point` that was seen in the repository, with a backup and all WAL before it.
  public struct Record: Hashable, Sendable {
    public var stanza: String
    /// Random, so a recovery that finds it has followed the right history.
    public var name: String
    public var timeline: UInt64
    public var position: LSN

    public init(stanza: String, name: String, timeline: UInt64, position: LSN) {
      self.stanza = stanza
      self.name = name
      self.timeline = timeline
      self.position = position
    }
  }

  /// Since 1970.
  public var milliseconds: Int64
  /// Nil if only the time at which the volume's backup began is known.
  public var record: Record?

  public init(milliseconds: Int64, record: Record? = nil) {
    self.milliseconds = milliseconds
    self.record = record
  }

  /// As a volume's repository stores it: `MILLISECONDS:STANZA:NAME:TIMELINE:LSN`.
  public var text: String {
    "\(milliseconds)" + (record.map { ":\($0.stanza):\($0.name):\($0.timeline):\($0.position)" } ?? "")
  }

  /// Nil unless the text has a valid record.
  public init?(text: String) {
    let parts = text.split(separator: ":").map(String.init)
    guard text.utf8.count <= 256, parts.count == 5, let time = Int64(parts[0]), isValidName(parts[2]),
      let timeline = UInt64(parts[3]), let position = LSN(parts[4])
    else { return nil }
    self.init(
      milliseconds: time,
      record: Record(stanza: parts[1], name: parts[2], timeline: timeline, position: position))
  }

  /// Clocks decide only between different histories.
  func precedes(_ other: RestorePoint) -> Bool {
    guard let record, let later = other.record, record.stanza == later.stanza else {
      return milliseconds < other.milliseconds
    }
    return record.position < later.position
  }
}

/// The restore point of a volume's newest backup.
public struct VolumePoint: Hashable, Sendable {
  public var volume: String
  public var point: RestorePoint

  public init(volume: String, point: RestorePoint) {
    self.volume = volume
    self.point = point
  }
}

/// The files that a volume lost by its last restore in place: those from the point of its backup until that restore.
public struct RestoreGap: Hashable, Sendable {
  public var point: RestorePoint
  public var untilMilliseconds: Int64

  public init(point: RestorePoint, untilMilliseconds: Int64) {
    self.point = point
    self.untilMilliseconds = untilMilliseconds
  }

  func contains(_ other: RestorePoint) -> Bool {
    point.precedes(other) && other.milliseconds < untilMilliseconds
  }
}

extension BackupRequest {
  /// Makes a database's restore end at the point.
  public mutating func aim(at point: RestorePoint) {
    self.point = point
    history = point.record?.stanza
    targetMilliseconds = point.record == nil ? point.milliseconds : nil
  }
}

// MARK: Encoding

extension RestorePoint: WireRecord {
  public static let blank = Self(milliseconds: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &milliseconds)
    coder.field(2, &record)
  }
}

extension RestorePoint.Record: WireRecord {
  public static let blank = Self(stanza: "", name: "", timeline: 0, position: LSN(0))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stanza)
    coder.field(2, &name)
    coder.field(3, &timeline)
    coder.field(4, &position)
  }
}

extension RestoreGap: WireRecord {
  public static let blank = Self(point: .blank, untilMilliseconds: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &point)
    coder.field(2, &untilMilliseconds)
  }
}
