import CSQLite
import LogStore
import Raft
import Simulation

/// StoreSimulation: the shipped log store on a disk in memory, over power cuts, faults and damage.
///
/// A world is drawn from one seed. A process opens the store, writes as a Raft core does, and ends in some way; the
/// next one opens it again, and so on. After each opening the content is that of a moment that includes everything
/// acknowledged. What is damaged is refused, or opened with exactly what it held.
///
/// SQLite has one source of random numbers in a process, so worlds are lived one after the other.
public struct LogStoreSimulation {
  /// How a world ended.
  public struct Outcome: Sendable {
    public let seed: UInt64
    /// The promise that was broken, and where; nil if all were kept.
    public let failure: String?
    public let counts: StoreCounts
    /// Over all that was written and found: equal worlds have equal ones.
    public let traceHash: UInt64
    /// What happened, step by step, if it was to be told.
    public let story: [String]
  }

  let seed: UInt64
  var random: RandomSource
  let disk: SimulatedDisk
  private let sqlite: SQLiteDisk
  let host: SimulatedHost
  var source: WriteSource
  let checkpointFrames: Int
  /// The state after each acknowledged transaction, the first of which made the store.
  var states: [StoreModel] = [] { didSet { unfinished = [] } }
  /// What transactions would have made of the last state that an opening did not find.
  var unfinished: [Restored] = []
  /// The state that a transaction would have brought whose end is not known.
  var pending: StoreModel?
  var incarnation: Incarnation?
  /// The state that `raft.acknowledged` tells at least, and the one that it tells whatever happens: it is written with
  /// each transaction, and synced at openings and ends only.
  var recorded = 0
  var recordedForCertain = 0
  /// By how much the store's numbers were ahead of those of `states` at the last opening: a process takes two before it
  /// writes.
  var numbersTaken = 0
  /// What the directory held at the ends of earlier processes.
  var olderImages: [[String: [UInt8]]] = []
  var counts = StoreCounts()
  private var traceHash: UInt64 = 0xcbf2_9ce4_8422_2325
  private let story: Story?

  static let identity = StoreIdentity(cluster: "c-7f3a", node: NodeID(1))
  static let founders = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])

  /// A promise was not kept.
  struct Broken: Error {
    let text: String
  }

  /// - Parameters:
  ///   - tellsStory: Whether the outcome tells what happened.
  ///   - tellsCalls: Whether it tells each call to the disk, too.
  public init(seed: UInt64, tellsStory: Bool = false, tellsCalls: Bool = false) {
    self.seed = seed
    random = RandomSource(seed: seed)
    disk = SimulatedDisk(seed: random.next())
    sqlite = SQLiteDisk(disk)
    host = SimulatedHost(disk: disk, sqliteName: sqlite.name)
    source = WriteSource(seed: random.next())
    checkpointFrames = random.pick([4, 12, 45, 90, 300, LogFile.usualCheckpointFrames])
    story = tellsStory ? Story() : nil
    if tellsCalls, let story { disk.listener = { story.lines.append($0) } }
  }

  /// Lives through the world.
  public mutating func run() -> Outcome {
    var failure: String?
    do {
      try live()
    } catch let broken as Broken {
      failure = broken.text
    } catch {
      failure = "an error that nobody expects: \(error)"
    }
    if let failure { tell("broken: \(failure)") }
    return Outcome(
      seed: seed, failure: failure, counts: counts, traceHash: traceHash, story: story?.lines ?? [])
  }

  private mutating func live() throws {
    tell("the write-ahead log is emptied from \(checkpointFrames) frames on")
    for _ in 0..<random.int(2...5) {
      var log: LogFile? = try open()
      let goesOn = try log.map { log in try write(to: log) } ?? false
      try end(&log, goesOn: goesOn)
      if !states.isEmpty, random.chance(50) { try damage() }
      olderImages.append(disk.image)
    }
    var log: LogFile? = try open()
    disk.stop(.kill)
    try leave(&log)
  }

  // MARK: What is told and kept

  private final class Story {
    var lines: [String] = []
  }

  func tell(_ text: @autoclosure () -> String) {
    if let story { story.lines.append(text()) }
  }

  mutating func trace(_ bits: UInt64) {
    traceHash = (traceHash ^ bits) &* 0x0000_0100_0000_01b3
  }

  mutating func traceDisk() {
    for (name, bytes) in disk.image.sorted(by: { $0.key < $1.key }) {
      var checksum = Checksum()
      checksum.add(name)
      checksum.add(bytes)
      trace(UInt64(checksum.value))
    }
  }

  /// A process begins: its SQLite draws other random numbers than the last one's.
  mutating func seedSQLite() {
    _ = tercet_sqlite_seed(CInt(random.int(1...Int(CInt.max))))
  }
}
