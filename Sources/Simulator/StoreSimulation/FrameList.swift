/// The transactions in a write-ahead log that is whole, read without the store's own code
/// (<https://sqlite.org/fileformat2.html#walformat>).
struct FrameList {
  /// The last frame of each transaction, counted from 0.
  private var commits: [Int] = []

  private static let headerSize = 32
  private static let frameSize = 24 + 4096

  init(_ bytes: [UInt8]) {
    guard bytes.count > FrameList.headerSize else { return }
    var sums = (FrameList.number(bytes, 24), FrameList.number(bytes, 28))
    var frame = 0
    while FrameList.start(frame + 1) <= bytes.count {
      let start = FrameList.start(frame)
      guard bytes[start + 8..<start + 16] == bytes[16..<24] else { return }
      FrameList.add(bytes, start, 8, &sums)
      FrameList.add(bytes, start + 24, 4096, &sums)
      guard sums == (FrameList.number(bytes, start + 16), FrameList.number(bytes, start + 20)) else { return }
      if FrameList.number(bytes, start + 4) != 0 { commits.append(frame) }
      frame += 1
    }
  }

  /// How many transactions this damage may lose undetected if nothing else records them: the last one, and
  /// also the one before if the damage hits the header of that transaction's commit frame or of the next
  /// frame.
  func transactionsLost(by range: Range<Int>) -> Int {
    guard let last = commits.last else { return 0 }
    guard commits.count > 1 else { return hits(0...last, range) ? 1 : 0 }
    let end = commits[commits.count - 2]
    if hitsHeader(end, range) || hitsHeader(end + 1, range) { return 2 }
    // A sector boundary lies before this header's salts, so it is not evidence of a commit.
    if FrameList.isDivided(end), hits(end...end, range) || hitsHeader(end - 1, range) { return 2 }
    return hits(end + 1...last, range) ? 1 : 0
  }

  private func hits(_ frames: ClosedRange<Int>, _ range: Range<Int>) -> Bool {
    range.overlaps(FrameList.start(frames.lowerBound)..<FrameList.start(frames.upperBound + 1))
  }

  private func hitsHeader(_ frame: Int, _ range: Range<Int>) -> Bool {
    range.overlaps(FrameList.start(frame)..<FrameList.start(frame) + 24)
  }

  private static func isDivided(_ frame: Int) -> Bool { (start(frame) + 8) % FileContent.sector == 0 }

  private static func start(_ frame: Int) -> Int { headerSize + frame * frameSize }

  /// SQLite computes checksums in the byte order of the machine that created the WAL, and stores numbers
  /// big-endian.
  private static func add(_ bytes: [UInt8], _ start: Int, _ count: Int, _ sums: inout (UInt32, UInt32)) {
    let isBigEndian = bytes[3] & 1 == 1
    func word(_ place: Int) -> UInt32 {
      isBigEndian ? number(bytes, place) : number(bytes, place).byteSwapped
    }
    for place in stride(from: start, to: start + count, by: 8) {
      sums.0 &+= word(place) &+ sums.1
      sums.1 &+= word(place + 4) &+ sums.0
    }
  }

  private static func number(_ bytes: [UInt8], _ place: Int) -> UInt32 {
    UInt32(bytes[place]) << 24 | UInt32(bytes[place + 1]) << 16 | UInt32(bytes[place + 2]) << 8
      | UInt32(bytes[place + 3])
  }
}
