import Raft

/// A minimal model of a store's expected contents.
struct StoreModel: Equatable {
  private(set) var restored: Restored
  private(set) var base: Index = 0

  init(founding: Membership) { restored = .fresh(founding, admission: nil) }

  var last: Index { base + Index(restored.entries.count) }

  mutating func apply(_ write: Write) {
    if let snapshot = write.snapshot { restored.snapshot = snapshot }
    if let index = write.removeFrom, index <= last { restored.entries.removeLast(Int(last - index + 1)) }
    if let index = write.compactThrough { compact(through: index) }
    if restored.snapshot.position.index > last { compact(through: restored.snapshot.position.index) }
    restored.entries += write.entries
    if let hardState = write.hardState { restored.hardState = hardState }
    if let admission = write.admission { restored.admission = admission }
    restored.commit = max(restored.commit, write.commit, restored.snapshot.position.index)
  }

  private mutating func compact(through index: Index) {
    guard index > base else { return }
    restored.entries.removeFirst(min(restored.entries.count, Int(index - base)))
    base = index
  }
}
