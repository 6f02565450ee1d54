import CSQLite
import LogStore
import Raft
import Simulation

/// StoreSimulation: the shipped log store on a disk in memory, over power cuts, faults and damage.
///
/// A simulation is drawn from one seed. A process opens the store, writes as a Raft core does, and ends in
/// some way; the next one opens it again, and so on. Each opening must find a state that includes every
/// acknowledged transaction. A damaged store must be refused, or opened with exactly its former contents.
///
/// SQLite has one random number generator per process, so simulations must run one at a time.
public struct LogStoreSimulation {
  /// The result of a simulation.
  public struct Outcome: Sendable {
    public let seed: UInt64
    /// The violated invariant and its context; nil if there is none.
    public let failure: String?
    public let counts: StoreCounts
    /// A hash of everything written and found: equal in two runs of one seed.
    public let traceHash: UInt64
    /// A description of each step, if `tellsStory` was set.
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
  /// The states that lost transactions would have produced from the last state.
  var unfinished: [Restored] = []
  /// The state after the transaction whose outcome is unknown.
  var pending: StoreModel?
  var incarnation: Incarnation?
  /// The lowest state that `raft.acknowledged` records, and the lowest that it records durably: it is written
  /// with each transaction, but synced only on opening and closing.
  var recorded = 0
  var recordedForCertain = 0
  /// How far the store's numbers were ahead of those of `states` at the last opening: a process takes two
  /// before it writes.
  var numbersTaken = 0
  /// The directory's contents at the end of each earlier process.
  var olderImages: [[String: [UInt8]]] = []
  var counts = StoreCounts()
  private var traceHash: UInt64 = 0xcbf2_9ce4_8422_2325
  private let story: Story?

  static let identity = StoreIdentity(cluster: "c-7f3a", node: NodeID(1))
  static let founders = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])

  /// An invariant was violated.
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

  /// Runs the simulation.
  public mutating func run() -> Outcome {
    var failure: String?
    do {
      try live()
    } catch let broken as Broken {
      failure = broken.text
    } catch {
      failure = "an unexpected error: \(error)"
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

  // MARK: Tracing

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

  /// Reseeds SQLite's random numbers for a new process.
  mutating func seedSQLite() {
    _ = tercet_sqlite_seed(CInt(random.int(1...Int(CInt.max))))
  }
}
