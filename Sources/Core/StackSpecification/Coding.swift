/// Conventions for the encodings of the stack's and the cluster's types.
///
/// Any value that a user can submit can be encoded and decoded, even an invalid one such as a stack without a
/// name: a log entry must never be unreadable, and `apply` refuses it with a reason. Values that only the
/// program creates, such as a task or a database step, fail to decode if an ID is missing, because the
/// program cannot have written those bytes.
///
/// Field numbers are never reused. A new field gets the next free number, and old programs refuse a record
/// that has it.
package import Raft
package import WireFormat

extension WireWriter {
  /// A length of time in nanoseconds; zero is not written.
  package mutating func field(_ number: Int, _ value: Duration) {
    field(number, value.nanoseconds)
  }
}

extension WireReader {
  package mutating func duration() throws(WireError) -> Duration {
    Duration(nanoseconds: try int64())
  }
}

extension Optional {
  /// The value, or an error that says what is missing.
  package func required(_ what: StaticString) throws(WireError) -> Wrapped {
    guard let self else { throw .malformed("\(what) is missing") }
    return self
  }
}

extension String {
  /// The text, or an error that says what is missing when it is empty.
  package func required(_ what: StaticString) throws(WireError) -> String {
    guard !isEmpty else { throw .malformed("\(what) is missing") }
    return self
  }
}

extension [Setting] {
  /// Sorts the settings by name and removes duplicates. Of two values with one name, the later wins.
  package func sortedByName() -> [Setting] {
    let isSorted = zip(self, dropFirst()).allSatisfy { $0.name < $1.name }
    guard !isSorted else { return self }
    var result: [Setting] = []
    for setting in sorted(by: { $0.name < $1.name }) {
      if result.last?.name == setting.name { result.removeLast() }
      result.append(setting)
    }
    return result
  }
}
