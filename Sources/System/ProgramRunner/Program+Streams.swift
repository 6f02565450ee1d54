import Subprocess
import Support
import Synchronization

// Runs whose output is passed on as it comes. `error` has only the last lines. Cancellation throws.
extension Program {
  /// Passes on the lines of both outputs in their order; a carriage return ends one too. Throwing ends the program.
  package func streamLines(_ each: @Sendable (String) throws -> Void) async throws -> Ending {
    let result = try await Subprocess.run(
      configuration, input: .none, output: .sequence, error: .combinedWithOutput
    ) {
      var last: [String] = []
      for try await line in $0.standardOutput.strings() where !line.isEmpty {
        try each(line)
        last = last.suffix(5) + [line]
      }
      return last
    }
    try Task.checkCancellation()
    return Ending(result.terminationStatus, error: result.closureResult.joined(separator: "\n"))
  }

  /// - Parameters:
  ///   - read: its standard input.
  ///   - errorLine: throwing there, or in `output`, ends the program.
  ///   - output: with nil, all of it is kept.
  ///   - eachSecond: gets its process ID.
  package func stream(
    read: @escaping @Sendable () async -> [UInt8]? = { nil },
    errorLine: @escaping @Sendable (String) throws -> Void = { _ in },
    output: (@Sendable ([UInt8]) async throws -> Void)? = nil,
    eachSecond: (@Sendable (Int32) -> Void)? = nil
  ) async throws -> Ending {
    try Task.checkCancellation()
    let errors = Lines(each: errorLine)
    let kept = Mutex([UInt8]())
    let output = output ?? { @Sendable bytes in kept.withLock { $0 += bytes } }
    let result = try await Subprocess.run(
      configuration, input: .inputWriter, output: .sequence, error: .sequence
    ) { execution in
      try await withThrowingTaskGroup(of: Bool.self) { group in
        group.addTask {
          // A write fails or is cut short when the program has ended, and its status says why.
          let input = execution.standardInputWriter
          while let bytes = await read(), (try? await input.write(bytes)) == bytes.count {}
          try? await input.finish()
          return false
        }
        group.addTask {
          for try await buffer in execution.standardOutput {
            try await output(buffer.withUnsafeBytes { Array($0) })
          }
          return true
        }
        group.addTask {
          for try await buffer in execution.standardError {
            try errors.take(buffer.withUnsafeBytes { Array($0) })
          }
          return true
        }
        if let eachSecond {
          group.addTask { [process = execution.processIdentifier.value] in
            while await pause(for: .seconds(1)) { eachSecond(process) }
            return false
          }
        }
        defer { group.cancelAll() }
        var open = 2
        do {
          while open > 0, let isOutput = try await group.next() { open -= isOutput ? 1 : 0 }
        } catch {
          // The other streams end with the program.
          await execution.teardown(using: configuration.platformOptions.teardownSequence)
          throw error
        }
      }
    }
    try Task.checkCancellation()
    try errors.take([UInt8(ascii: "\n")])
    return Ending(
      result.terminationStatus, output: kept.withLock { $0 }, error: errors.last.joined(separator: "\n"))
  }
}
