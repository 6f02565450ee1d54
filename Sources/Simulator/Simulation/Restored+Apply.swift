package import Raft

extension Restored {
  /// Makes a write durable. This is the model of a log store's contents for all simulated disks.
  package mutating func apply(_ write: Write) {
    if let new = write.snapshot { snapshot = new }
    if let index = write.removeFrom { entries.removeLast(entries.count - count(before: index)) }
    if let index = write.compactThrough { entries.removeFirst(count(before: index + 1)) }
    entries += write.entries
    if let new = write.hardState { hardState = new }
    if let new = write.admission { admission = new }
    commit = max(commit, write.commit)
  }

  /// The number of entries with a lower index.
  private func count(before index: Index) -> Int {
    guard let first = entries.first?.index, index > first else { return 0 }
    return Int(min(Index(entries.count), index - first))
  }
}
