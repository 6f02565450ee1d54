import Simulation

/// Corruption of a store's files.
package struct Damage: CustomStringConvertible {
  package enum Kind: String, CaseIterable {
    case flip = "flipped bits"
    case blank = "zeroed sectors"
    case cut = "cut files"
    case missing = "missing files"
    case older = "older files"
  }

  let kind: Kind
  let file: String
  /// The damaged bytes.
  let range: Range<Int>
  /// All files, with the damage.
  let image: [String: [UInt8]]

  package var description: String {
    "damage (\(kind.rawValue), \(file), bytes \(range.lowerBound) to \(range.upperBound))"
  }

  /// Nil if the drawn damage changes nothing.
  static func drawn(
    _ random: inout RandomSource, _ image: [String: [UInt8]], older: [[String: [UInt8]]]
  ) -> Damage? {
    let kind = random.pick([.flip, .flip, .flip, .blank, .blank, .cut, .missing, .older, .older] as [Kind])
    let file = random.pick([
      SimulatedDisk.database, SimulatedDisk.writeAheadLog, SimulatedDisk.writeAheadLog,
      SimulatedDisk.acknowledged,
    ])
    guard let bytes = image[file], !bytes.isEmpty else { return nil }
    var damaged = image
    var range = 0..<bytes.count
    switch kind {
    case .flip:
      let place = random.int(0...bytes.count - 1)
      range = place..<place + 1
      damaged[file]?[place] ^= 1 << UInt8(random.int(0...7))
    case .blank:
      let start = random.int(0...(bytes.count - 1) / FileContent.sector) * FileContent.sector
      range = start..<min(start + FileContent.sector, bytes.count)
      for place in range { damaged[file]?[place] = 0 }
    case .cut:
      range = random.int(0...bytes.count - 1)..<bytes.count
      damaged[file]?.removeLast(range.count)
    case .missing: damaged[file] = nil
    case .older:
      guard let other = older.isEmpty ? nil : random.pick(older)[file] else { return nil }
      damaged[file] = other
    }
    return damaged == image ? nil : Damage(kind: kind, file: file, range: range, image: damaged)
  }

  /// The number of the transaction that the store must still hold, or be refused.
  ///
  /// Damage in the WAL can resemble a torn tail. Only `raft.acknowledged` then shows that later transactions
  /// existed, and after a power cut it may be stale: the exception documented in `LogStore`.
  func lowestNumber(of last: Int, acknowledged: Int, in image: [String: [UInt8]]) -> Int {
    switch (kind, file) {
    case (_, SimulatedDisk.acknowledged): return last
    // A truncated or older file is indistinguishable from a store that has written less.
    case (.cut, SimulatedDisk.writeAheadLog), (.missing, SimulatedDisk.writeAheadLog), (.older, _):
      return acknowledged
    case (_, SimulatedDisk.writeAheadLog):
      let frames = FrameList(image[file] ?? [])
      return max(acknowledged, last - frames.transactionsLost(by: range))
    default: return last
    }
  }
}

/// The number in `raft.acknowledged`, read without the store's own code.
struct AcknowledgedNumber {
  let value: UInt64?

  init(_ bytes: [UInt8]?) {
    guard let bytes, bytes.count == 20 else {
      value = nil
      return
    }
    value = bytes[8..<16].reversed().reduce(0) { $0 << 8 | UInt64($1) }
  }
}
