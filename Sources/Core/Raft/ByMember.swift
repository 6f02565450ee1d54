/// A few values, sorted by member.
package struct ByMember<Value: Hashable & Sendable>: Hashable, Sendable {
  private(set) var members: [NodeID] = []
  private(set) var values: [Value] = []

  package subscript(node: NodeID) -> Value? {
    get { members.firstIndex(of: node).map { values[$0] } }
    set {
      let place = members.firstIndex { $0 >= node } ?? members.count
      switch (place < members.count && members[place] == node, newValue) {
      case (true, let value?): values[place] = value
      case (true, nil):
        members.remove(at: place)
        values.remove(at: place)
      case (false, let value?):
        members.insert(node, at: place)
        values.insert(value, at: place)
      case (false, nil): break
      }
    }
  }
}
