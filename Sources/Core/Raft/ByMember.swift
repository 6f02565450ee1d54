/// A few values, sorted by member.
package struct ByMember<Value: Hashable & Sendable>: Hashable, Sendable {
  private(set) var members: [NodeID] = []
  private(set) var values: [Value] = []

  package subscript(node: NodeID) -> Value? {
    get { members.firstIndex(of: node).map { values[$0] } }
    set {
      let place = members.firstIndex { $0 >= node } ?? members.count
      let isKnown = place < members.count && members[place] == node
      if let value = newValue {
        if isKnown { values[place] = value } else { insert(value, for: node, at: place) }
      } else if isKnown {
        members.remove(at: place)
        values.remove(at: place)
      }
    }
  }

  @inline(never)
  private mutating func insert(_ value: Value, for node: NodeID, at place: Int) {
    members.insert(node, at: place)
    values.insert(value, at: place)
  }
}
