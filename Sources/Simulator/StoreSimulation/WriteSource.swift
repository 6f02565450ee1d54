import Raft
import Simulation

/// Draws writes as a Raft core makes them: committed entries never conflict, and terms never decrease.
struct WriteSource {
  private var random: RandomSource
  private var id: WriteID = 0
  /// The longest payload: several pages for some seeds, less than one for others.
  private let longest: Int
  private let mostEntries: Int

  init(seed: UInt64) {
    random = RandomSource(seed: seed)
    longest = random.pick([0, 40, 300, 3_000, 9_000])
    mostEntries = random.pick([1, 3, 12])
  }

  /// The writes of one transaction, applied to the model.
  mutating func group(on model: inout StoreModel) -> [Write] {
    (0..<random.pick([1, 1, 1, 2, 4])).map { _ in next(on: &model) }
  }

  private mutating func next(on model: inout StoreModel) -> Write {
    id += 1
    var write = Write(id: id, commit: model.restored.commit)
    let commit = model.restored.commit
    var end = model.last
    var term = model.restored.hardState.term
    if term == 0 || random.chance(20) {
      term += UInt64(random.int(1...2))
      write.hardState = HardState(term: term, vote: random.chance(50) ? node(3) : nil)
      if end > commit, random.chance(70) {
        end = commit + random.below(end - commit)
        write.removeFrom = end + 1
      }
    } else if random.chance(10) {
      write.hardState = HardState(term: term, vote: node(3))
    }
    if random.chance(5) {
      install(&write, end: &end, term, commit)
    } else if random.chance(12), commit > model.restored.snapshot.position.index {
      compact(&write, model)
    }
    if random.chance(5) { write.admission = admission(model) }
    let count = random.chance(20) ? 0 : UInt64(random.int(0...mostEntries))
    write.entries = (0..<count).map { entry(end + 1 + $0, term) }
    end += count
    write.commit = min(commit, end) + random.below(end - min(commit, end) + 1)
    model.apply(write)
    return write
  }

  /// A snapshot from the leader takes the log's place: beyond all that is here, or before what conflicts with it.
  private mutating func install(_ write: inout Write, end: inout Index, _ term: Term, _ commit: Index) {
    if end > commit, random.chance(50) {
      end = commit + 1 + random.below(end - commit)
    } else {
      end += UInt64(random.int(1...30))
    }
    write.snapshot = snapshot(end, term)
    write.compactThrough = end
    write.removeFrom = min(write.removeFrom ?? .max, end + 1)
  }

  private mutating func compact(_ write: inout Write, _ model: StoreModel) {
    let commit = model.restored.commit
    let taken = model.restored.snapshot.position.index
    let index = random.chance(70) ? commit : taken + 1 + random.below(commit - taken)
    write.snapshot = snapshot(index, model.restored.entries[Int(index - model.base) - 1].term)
    if random.chance(80) { write.compactThrough = model.base + random.below(index - model.base + 1) }
  }

  private mutating func admission(_ model: StoreModel) -> Admission {
    var admission = model.restored.admission ?? Admission()
    admission[node(5)] = Incarnation(high: id, low: random.next())
    admission.isWithdrawn = random.chance(10)
    return admission
  }

  private mutating func entry(_ index: Index, _ term: Term) -> Entry {
    let position = Position(index: index, term: term)
    if random.chance(5) { return Entry(position: position, payload: .empty) }
    return Entry(position: position, payload: .command(text("entry \(index) of term \(term), write \(id) ")))
  }

  private mutating func snapshot(_ index: Index, _ term: Term) -> Snapshot {
    Snapshot(
      position: Position(index: index, term: term), membership: Membership(voters: [node(3), NodeID(4)]),
      state: text("state after \(index), write \(id) "))
  }

  /// A payload that names its position, so that no two can be confused.
  private mutating func text(_ place: String) -> [UInt8] {
    let bytes = Array(place.utf8)
    let filler = UInt8(truncatingIfNeeded: id)
    return bytes + [UInt8](repeating: filler, count: random.int(0...longest))
  }

  private mutating func node(_ count: UInt64) -> NodeID { NodeID(random.below(count) + 1) }
}
