internal import Synchronization

/// Gathers a log's lines into batches, which grow while their receiver is busy. So a followed line is passed on at once,
/// and yet a backlog does not travel line by line.
final class LineBatcher: Sendable {
  private static let batchBytes = 32 << 10
  /// The reader of the log waits while this much is not taken.
  private static let maximumBytes = 128 << 10

  private struct Batch {
    var lines: [LogLine] = []
    var bytes = 0
  }

  /// A batch of this size is offered to the receiver.
  private let minimumBytes: Int
  private let offers: AsyncStream<Void>.Continuation
  /// The stream has an element after a batch was taken.
  private let takings = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
  /// Guards the batch, which the reading task fills and the delivering task takes.
  private let batch = Mutex(Batch())

  private init(minimumBytes: Int, offers: AsyncStream<Void>.Continuation) {
    self.minimumBytes = minimumBytes
    self.offers = offers
  }

  /// Delivers all lines that `read` adds, also if it then fails.
  ///
  /// - Parameter isFollowed: no line waits for later ones.
  /// - Returns: the error of `read`.
  /// - Throws: the error of `deliver`, or `CancellationError`.
  static func run(
    isFollowed: Bool, read: @escaping @Sendable (LineBatcher) async throws -> Void,
    deliver: ([LogLine]) async throws -> Void
  ) async throws -> (any Error)? {
    let (offered, offers) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let batcher = LineBatcher(minimumBytes: isFollowed ? 1 : batchBytes, offers: offers)
    async let failure = batcher.fill(by: read)
    for await _ in offered {
      let lines = batcher.take()
      if !lines.isEmpty { try await deliver(lines) }
    }
    try Task.checkCancellation()
    return await failure
  }

  func add(_ line: LogLine) async throws {
    let size = line.text.utf8.count + MemoryLayout<LogLine>.size
    let bytes = batch.withLock { batch in
      batch.lines.append(line)
      batch.bytes += size
      return batch.bytes
    }
    if bytes >= minimumBytes, bytes - size < minimumBytes {
      try Task.checkCancellation()
      offers.yield()
    }
    guard bytes >= Self.maximumBytes else { return }
    for await _ in takings.stream where batch.withLock({ $0.bytes < Self.maximumBytes }) { return }
    throw CancellationError()
  }

  private func fill(by read: @Sendable (LineBatcher) async throws -> Void) async -> (any Error)? {
    defer {
      offers.yield()
      offers.finish()
    }
    do {
      try await read(self)
      return nil
    } catch {
      return error
    }
  }

  private func take() -> [LogLine] {
    defer { takings.continuation.yield() }
    return batch.withLock { batch in
      let lines = batch.lines
      batch = Batch()
      return lines
    }
  }
}
