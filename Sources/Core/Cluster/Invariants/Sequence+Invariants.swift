// The vocabulary of the invariants.

extension Sequence where Element: Comparable {
  /// Whether the elements are sorted without repetition, and none is above the limit.
  func ascends(through limit: Element? = nil) -> Bool {
    var last: Element?
    for element in self {
      if let last, last >= element { return false }
      last = element
    }
    guard let last, let limit else { return true }
    return last <= limit
  }
}

extension Array where Element: Hashable {
  var isUnique: Bool { count < 2 || Set(self).count == count }
}

extension SortedMap {
  /// Visits the new and the old value of each key that both maps have.
  func forEachKept(from old: SortedMap, _ body: (_ new: Value, _ old: Value) -> Void) {
    for (key, value) in self {
      if let before = old[key] { body(value, before) }
    }
  }
}
