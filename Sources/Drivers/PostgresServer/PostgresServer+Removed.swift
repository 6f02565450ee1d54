public import Cluster

extension PostgresServer {
  /// A removed directory, with the facts that its files tell.
  public struct Removed: Hashable, Sendable {
    public let directory: RemovedDirectory
    /// The database's epoch at the last step on this data; 0 if it is not known.
    public let epoch: UInt64
    /// Whether `tercet db copy` has made the data.
    public let isCopy: Bool
    /// Why the directory may have commits that no backup has.
    public let doubt: String?
    /// Why the directory cannot be deleted.
    public let obstacle: String?
  }

  /// The directories that removals, restores and copies have set aside on this node.
  public func removedDirectories() async throws -> [Removed] {
    try await onOwnQueue { parent in
      try RemovedDirectory.all(in: parent).map {
        Removed(directory: $0, epoch: $0.epoch, isCopy: $0.isCopy, doubt: $0.doubt, obstacle: $0.obstacle)
      }
    }
  }

  /// By database, the directories that still have the name of a removed database.
  public func unretiredDirectories(of removed: [String: RemovedDatabase]) async throws -> [String: String] {
    try await onOwnQueue { parent in
      var paths: [String: String] = [:]
      for (name, record) in removed {
        let directory = DatabaseDirectory(dataDirectory: parent, database: name)
        if let epoch = try? directory.epoch(), epoch > 0, epoch <= record.epoch {
          paths[name] = directory.path
        }
      }
      return paths
    }
  }

  /// Deletes a directory whatever its `doubt` is.
  ///
  /// - Throws: `PostgresError` if it has an obstacle now.
  public func delete(_ directory: RemovedDirectory) async throws {
    try await onOwnQueue { _ in try directory.delete() }
  }

  /// The work may take minutes, and the disk may be stalled. It gets the path of the data directory.
  private func onOwnQueue<Value: Sendable>(_ work: @escaping @Sendable (String) throws -> Value) async throws
    -> Value
  {
    try await withCheckedThrowingContinuation { [parent = configuration.dataDirectory] continuation in
      QueueExecutor.detach(label: "postgres.removed") {
        continuation.resume(with: Result { try work(parent) })
      }
    }
  }
}
