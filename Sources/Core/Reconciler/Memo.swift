/// The last result of a function, with its argument. Most passes would derive the same plans again.
///
/// The function must read nothing but its argument and constants. Then no result can go stale.
struct Memo<Input: Equatable & Sendable, Output: Sendable>: Sendable {
  private final class Entry: Sendable {
    let input: Input
    let output: Output

    init(_ input: Input, _ output: Output) {
      self.input = input
      self.output = output
    }
  }

  private var entry: Entry?

  /// The last result, whose parts the next one may reuse.
  var last: Output? { entry?.output }

  mutating func value(for input: Input, _ derive: (Input) -> Output) -> Output {
    if let entry, entry.input == input { return entry.output }
    let output = derive(input)
    entry = Entry(input, output)
    return output
  }
}

extension Memo where Output: Equatable {
  /// Keeps the last result if the new one is equal. Comparing a value with its own copy takes constant time.
  mutating func stableValue(for input: Input, _ derive: (Input) -> Output) -> Output {
    if let entry, entry.input == input { return entry.output }
    var output = derive(input)
    if let entry, entry.output == output { output = entry.output }
    entry = Entry(input, output)
    return output
  }
}
