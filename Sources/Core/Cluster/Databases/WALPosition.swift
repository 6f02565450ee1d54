public import WireFormat

/// A position in Postgres' write-ahead log, in bytes; written as two hexadecimal halves, `16/B374D848`.
public struct LSN: Hashable, Comparable, Sendable, CustomStringConvertible {
  public var rawValue: UInt64

  public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  public init?(_ text: String) {
    let halves = text.split(separator: "/", omittingEmptySubsequences: false)
    guard halves.count == 2, let high = UInt32(halves[0], radix: 16), let low = UInt32(halves[1], radix: 16)
    else { return nil }
    rawValue = UInt64(high) << 32 | UInt64(low)
  }

  public var description: String {
    String(rawValue >> 32, radix: 16, uppercase: true) + "/"
      + String(rawValue & 0xffff_ffff, radix: 16, uppercase: true)
  }

  /// Whether a flush position is known to be the end of a record. Postgres flushes and sends WAL up to the end of a record
  /// or of a page (`XLogWrite`, `XLogSendPhysical`), and a crash discards a record that is incomplete.
  public var endsRecord: Bool { rawValue % 8_192 != 0 }

  public static func < (left: LSN, right: LSN) -> Bool { left.rawValue < right.rawValue }
}

/// A point in a database's history. Later timelines sort later.
public struct WALPosition: Hashable, Comparable, Sendable, CustomStringConvertible {
  public var timeline: UInt64
  public var lsn: LSN

  public init(timeline: UInt64, lsn: LSN) {
    self.timeline = timeline
    self.lsn = lsn
  }

  /// Whether WAL that ends here includes the other position. A promotion is checked against the acknowledged position,
  /// so a later timeline has forked after it.
  public func reaches(_ other: WALPosition) -> Bool { timeline >= other.timeline && lsn >= other.lsn }

  public var description: String { "\(lsn) on timeline \(timeline)" }

  public static func < (left: WALPosition, right: WALPosition) -> Bool {
    (left.timeline, left.lsn) < (right.timeline, right.lsn)
  }
}

extension WALPosition: WireRecord {
  public static let blank = Self(timeline: 0, lsn: LSN(0))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &timeline)
    coder.field(2, &lsn)
  }
}

extension LSN: WireRepresentable {
  public var stored: UInt64 { rawValue }
  public static func restoring(_ stored: UInt64) -> Self { Self(stored) }
}
