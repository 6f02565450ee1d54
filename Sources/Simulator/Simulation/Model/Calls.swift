extension ClusterSimulation {
  /// The clients' calls, by token. Tokens count from 1.
  public struct Calls: Sendable {
    private var calls: [Call?] = []

    /// Returns the call's token.
    mutating func add(_ call: consuming Call) -> UInt64 {
      calls.append(call)
      return UInt64(calls.count)
    }

    func has(_ token: UInt64) -> Bool { token > 0 && token <= calls.count }

    /// Only a call that was added may be changed.
    public internal(set) subscript(token: UInt64) -> Call? {
      _read { if has(token) { yield calls[Int(token) - 1] } else { yield nil } }
      _modify { yield &calls[Int(token) - 1] }
    }
  }
}
