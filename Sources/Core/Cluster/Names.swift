/// Identifies one task; a replacement in the same slot gets a new ID. IDs are unique over the cluster's life
/// and rise with the log.
public struct TaskID: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
  public let rawValue: UInt64

  public init(_ rawValue: UInt64) { self.rawValue = rawValue }

  public init(from decoder: any Decoder) throws {
    rawValue = try decoder.singleValueContainer().decode(UInt64.self)
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(rawValue)
  }

  public static func < (left: TaskID, right: TaskID) -> Bool { left.rawValue < right.rawValue }

  /// In base 36. It is part of every container's name, and `String(_:radix:)` takes ten times as long.
  public var description: String {
    String(unsafeUninitializedCapacity: 13) { digits in
      var rest = rawValue
      var count = 0
      repeat {
        let digit = UInt8(rest % 36)
        digits[count] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
        rest /= 36
        count += 1
      } while rest > 0
      for place in 0..<count / 2 { digits.swapAt(place, count - 1 - place) }
      return count
    }
  }
}

/// The identity of a client's request: 128 random bits drawn by the client. An intent with it is applied once,
/// however often it is sent.
public struct RequestID: Hashable, Codable, Sendable {
  public var high: UInt64
  public var low: UInt64

  public init(high: UInt64, low: UInt64) {
    self.high = high
    self.low = low
  }
}
