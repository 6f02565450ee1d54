import Synchronization

/// Splits a program's output into lines, and keeps the last few.
package final class Lines: Sendable {
  private let state = Mutex((partial: [UInt8](), last: [String]()))
  private let each: @Sendable (String) throws -> Void

  package init(each: @escaping @Sendable (String) throws -> Void) { self.each = each }

  var last: [String] { state.withLock { $0.last } }

  package func take(_ bytes: [UInt8]) throws {
    let lines = state.withLock { state in
      var parts = (state.partial + bytes).split(
        separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      state.partial = Array((parts.popLast() ?? []).prefix(65_536))
      let lines = parts.filter { !$0.isEmpty }.map { String(decoding: $0, as: UTF8.self) }
      state.last = (state.last + lines.map { String($0.prefix(300)) }).suffix(4)
      return lines
    }
    for line in lines { try each(line) }
  }
}
