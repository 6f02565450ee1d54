import Simulation

/// A file's bytes as a program reads them, and as they are on the disk.
///
/// A disk writes sectors of 512 bytes atomically, in any order. After a power cut, each sector and the file's
/// length independently have a value from some moment since the last sync.
struct FileContent {
  /// The bytes that a read returns.
  private(set) var written: [UInt8] = []
  /// The bytes that are certainly durable.
  private(set) var synced: [UInt8] = []
  /// The changes since the last sync, in order.
  private var changes: [Change] = []

  static let sector = 512
  /// The unit of the page cache.
  private static let page = 4096

  private enum Change {
    case resize(Int)
    case write(offset: Int, bytes: [UInt8])
  }

  init() {}

  /// A fully durable file.
  init(_ bytes: [UInt8]) {
    written = bytes
    synced = bytes
  }

  mutating func write(_ bytes: [UInt8], at offset: Int) {
    let end = offset + bytes.count
    if end > written.count { resize(to: end) }
    written.replaceSubrange(offset..<end, with: bytes)
    changes.append(.write(offset: offset, bytes: bytes))
  }

  mutating func resize(to size: Int) {
    guard size != written.count else { return }
    FileContent.resize(&written, to: size)
    changes.append(.resize(size))
  }

  /// Makes the changes since the last sync durable, but not those that a failed sync dropped (see
  /// `failSync`).
  mutating func sync() {
    for case .resize(let size) in changes where size < synced.count { FileContent.resize(&synced, to: size) }
    FileContent.resize(&synced, to: written.count)
    for case .write(let offset, let bytes) in changes {
      let start = offset / FileContent.sector * FileContent.sector
      let whole = (offset + bytes.count + FileContent.sector - 1) / FileContent.sector * FileContent.sector
      guard start < written.count else { continue }
      let range = start..<min(whole, written.count)
      synced.replaceSubrange(range, with: written[range])
    }
    changes = []
  }

  /// A sync has failed: some changes are durable, and the kernel marks the rest clean, so that no later sync
  /// writes them (<https://lwn.net/Articles/752063>).
  mutating func failSync(_ random: inout RandomSource) {
    synced = survivors(&random)
    changes = []
  }

  /// Memory pressure: any clean page may be evicted and read from the disk again.
  mutating func evict(_ random: inout RandomSource) {
    guard changes.isEmpty, written != synced else { return }
    let share = random.pick([50, 100])
    for start in stride(from: 0, to: min(written.count, synced.count), by: FileContent.page)
    where random.chance(share) {
      let range = start..<min(start + FileContent.page, written.count, synced.count)
      written.replaceSubrange(range, with: synced[range])
    }
  }

  /// The power was lost.
  mutating func cutPower(_ random: inout RandomSource) {
    self = FileContent(survivors(&random))
  }

  private static func resize(_ bytes: inout [UInt8], to size: Int) {
    if size < bytes.count {
      bytes.removeLast(bytes.count - size)
    } else {
      bytes.append(contentsOf: repeatElement(0, count: size - bytes.count))
    }
  }
}

extension FileContent {
  /// The synced bytes plus the later changes that reached the disk, sector by sector.
  private func survivors(_ random: inout RandomSource) -> [UInt8] {
    guard !changes.isEmpty else { return synced }
    let lot = Lot.allCases[random.int(0...Lot.allCases.count - 1)]
    var left = versions().map { lot.draw($0, &random) }
    if lot == .allButOne {
      let touched = left.indices.filter { left[$0] > 0 }
      if !touched.isEmpty { left[random.pick(touched)] = 0 }
    }
    var sizesLeft = lot.draw(changes.count { if case .resize = $0 { true } else { false } }, &random)
    var bytes = synced
    var size = synced.count
    for change in changes {
      switch change {
      case .resize(let new):
        guard sizesLeft > 0 else { continue }
        sizesLeft -= 1
        if new < bytes.count { FileContent.resize(&bytes, to: new) }
        size = new
      case .write(let offset, let piece):
        FileContent.resize(&bytes, to: max(bytes.count, offset + piece.count))
        for sector in FileContent.sectors(offset, piece.count) where left[sector] > 0 {
          left[sector] -= 1
          let start = max(offset, sector * FileContent.sector)
          let end = min(offset + piece.count, (sector + 1) * FileContent.sector)
          bytes.replaceSubrange(start..<end, with: piece[start - offset..<end - offset])
        }
      }
    }
    FileContent.resize(&bytes, to: size)
    return bytes
  }

  /// How often each sector was written since the last sync.
  private func versions() -> [Int] {
    var counts: [Int] = []
    for case .write(let offset, let bytes) in changes {
      for sector in FileContent.sectors(offset, bytes.count) {
        if sector >= counts.count {
          counts.append(contentsOf: repeatElement(0, count: sector + 1 - counts.count))
        }
        counts[sector] += 1
      }
    }
    return counts
  }

  private static func sectors(_ offset: Int, _ count: Int) -> Range<Int> {
    offset / sector..<(offset + count + sector - 1) / sector
  }

  /// How much of what was not synced a power cut leaves.
  private enum Lot: CaseIterable {
    case nothing, everything, allButOne, most, some, few

    /// How many of the changes in a row have happened.
    func draw(_ count: Int, _ random: inout RandomSource) -> Int {
      switch self {
      case .nothing: 0
      case .everything, .allButOne: count
      case .most: random.chance(95) ? count : random.int(0...count)
      case .some: random.int(0...count)
      case .few: random.chance(95) ? 0 : random.int(0...count)
      }
    }
  }
}
