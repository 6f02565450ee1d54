/// Conventions for the encodings of the stack's and the cluster's types.
///
/// Any value that a user can submit can be encoded and decoded, even an invalid one such as a stack without a
/// name: a log entry must never be unreadable, and `apply` refuses it with a reason. Values that only the
/// program creates, such as a task or a database step, fail to decode if an ID is missing, because the
/// program cannot have written those bytes.
package import WireFormat

extension WireCoder {
  /// Settings, which are sorted by name whoever wrote them.
  package mutating func field(_ number: Int, sorted settings: inout [Setting]) {
    field(number, &settings)
    if isReading { settings = settings.sortedByName() }
  }
}

extension Optional {
  /// The value, or an error that says what is missing.
  package func required(_ what: StaticString) throws(WireError) -> Wrapped {
    guard let self else { throw .malformed("\(what) is missing") }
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
