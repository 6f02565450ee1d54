internal import Support

// `tercet db logs`. It reads files, so it also works while no server runs.

extension PostgresServer {
  /// The log of this node's server of a database, in batches. It maps each batch, because wrapping the stream in a plain
  /// one would lose its backpressure.
  package func log<Batch: Sendable>(
    of database: String, _ query: ServerLogQuery, as transform: @escaping @Sendable ([ServerLogLine]) -> Batch
  ) -> AsyncThrowingStream<Batch, any Error> {
    let directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).log
    return .producing(buffering: 8) { yield in
      var reader = try await Self.onOwnThread { try ServerLogReader(directory: directory, query) }
      while !Task.isCancelled {
        let step = try await Self.onOwnThread { [reader] in
          var reader = reader
          let lines = try reader.next()
          return (reader: reader, lines: lines)
        }
        reader = step.reader
        if let lines = step.lines {
          if !lines.isEmpty { try await yield(transform(lines)) }
        } else {
          guard query.follows, await pause(for: .milliseconds(250)) else { return }
        }
      }
    }
  }

  /// Runs work that blocks on a thread of its own, because the disk may be stalled.
  static func onOwnThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws
    -> Value
  {
    try await withCheckedThrowingContinuation { continuation in
      QueueExecutor.detach(label: "postgres.reading") { continuation.resume(with: Result { try body() }) }
    }
  }
}
