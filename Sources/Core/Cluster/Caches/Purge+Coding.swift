import Timing
public import WireFormat

/// Purges in order. They are by far the most numerous items in the log, so they do not get a record each: the
/// list's fields are read in sequence, and a host applies until the next one.
///
///     1  the host of the addresses that follow
///     2  the addresses that follow have no host (as those at the start of the list)
///     3  the path of an address
///     4  a ban's expression
///     5  a key
///     6  a key to be purged softly
///     7  a request with headers
///     8  a stack to be flushed
struct PurgeList: WireCodable, WireValue {
  var purges: [Purge]

  init(_ purges: [Purge]) { self.purges = purges }

  func write(value number: Int, to coder: inout WireCoder) { coder.writer.field(number, self) }

  static func readValue(from coder: inout WireCoder) -> Self? {
    coder.read { reader throws(WireError) in try reader.record() }
  }

  func encode(into writer: inout WireWriter) {
    var current: String?
    for purge in purges {
      switch purge {
      case .address(let host, let path):
        if !Self.areIdentical(host, current) {
          current = host
          if let host { writer.present(1, host) } else { writer.bare(2) }
        }
        writer.present(3, path)
      case .ban(let expression): writer.present(4, expression)
      case .key(let key, let soft): writer.present(soft ? 6 : 5, key)
      case .request(let request): writer.field(7, request)
      case .flush(let stack): writer.present(8, stack)
      }
    }
  }

  init(from reader: inout WireReader) throws(WireError) {
    self.init([])
    var current: String?
    while let field = try reader.next() {
      switch field {
      case 1: current = try reader.string()
      case 2: current = try reader.bare(nil)
      case 3: purges.append(.address(host: current, path: try reader.string()))
      case 4: purges.append(.ban(expression: try reader.string()))
      case 5: purges.append(.key(name: try reader.string(), soft: false))
      case 6: purges.append(.key(name: try reader.string(), soft: true))
      case 7: purges.append(.request(try reader.record()))
      case 8: purges.append(.flush(stack: try reader.string()))
      default: throw .unknownField(field)
      }
    }
  }

  /// Compares byte for byte: texts that are equal only after Unicode normalization are different to a cache.
  private static func areIdentical(_ left: String?, _ right: String?) -> Bool {
    switch (left, right) {
    case (nil, nil): true
    case (let left?, let right?): left.hasBytes(of: right)
    default: false
    }
  }
}

extension ForwardedPurge: WireRecord {
  public static let blank = Self(host: nil, path: "", headers: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &stack)
    coder.field(2, &host)
    coder.field(3, &path)
    coder.field(4, &headers)
  }
}

extension PurgeQueue: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    let batches = coder.value(1, Array(batches))
    let droppedThrough = coder.value(2, droppedThrough)
    let last = coder.value(3, last)
    guard coder.isReading else { return }
    for batch in batches {
      coder.require(batch.index > self.last, "purges are out of order")
      take(batch)
    }
    self.droppedThrough = droppedThrough
    self.last = max(self.last, last)
  }
}

extension PurgeQueue.Batch: WireRecord {
  public static let blank = Self(index: 0, purges: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &index)
    purges = coder.value(2, PurgeList(purges)).purges
    coder.field(3, &wallClockMilliseconds)
    coder.field(4, &sender)
  }
}

extension PurgeQueue.Sender: WireRecord {
  public static let blank = Self(stack: nil)

  public mutating func describe(to coder: inout WireCoder) { coder.field(1, &stack) }
}

extension Cache: WireRecord {
  public static let blank = Self(name: "", node: "", position: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &node)
    coder.field(3, &position)
    coder.field(4, &isNew)
    coder.field(5, boxed: &lackingSinceMilliseconds)
    coder.field(6, &task)
    coder.field(7, &outdatedBy)
    coder.field(8, &awaitsFlush)
  }
}

extension CachePosition: WireRecord {
  public static let blank = Self(cache: "", position: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cache)
    coder.field(2, &position)
  }
}
