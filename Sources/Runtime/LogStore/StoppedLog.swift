public import Raft

/// The log of a stopped manager, opened for a recovery. It takes the same lock as an open store, so it cannot
/// be opened while a manager runs, and no manager can start while it is open.
public final class StoppedLog {
  /// The log's verified content.
  public let restored: Restored
  private let log: LogFile

  /// Opens the log in `directory`. A missing log is not created.
  ///
  /// - Throws: `LogStoreError`: the manager runs, the log is damaged or another one's, or there is none.
  public init(directory: String, identity: StoreIdentity, key: (any StoreKey)? = nil) throws(LogStoreError) {
    let files = LogDirectory(directory)
    let file = files.database
    guard files.exists(file) else { throw .noLog(directory: directory) }
    do {
      let opened = try LogFile.open(
        directory: directory, identity: identity, founding: Membership(voters: []), key: key)
      log = opened.log
      restored = opened.restored
    } catch {
      throw LogStoreError(error, file: file)
    }
  }

  /// Checks that a manager could start with the log in `directory`, or would create one. It changes nothing there.
  ///
  /// - Parameter scratch: an empty directory, which the errors name in place of the original.
  public static func verify(
    directory: String, copyingTo scratch: String, identity: StoreIdentity, key: (any StoreKey)? = nil
  ) throws(LogStoreError) {
    let files = LogDirectory(directory)
    let copy = LogDirectory(scratch)
    func copyFiles() throws {
      for part in [\LogDirectory.acknowledged, \.database, \.writeAheadLog]
      where files.exists(files[keyPath: part]) {
        try copy.open(copy[keyPath: part], .readWrite).write(
          files.open(files[keyPath: part], .read).contents())
      }
    }
    guard let first = [files.acknowledged, files.database].first(where: files.exists) else { return }
    do {
      let lock = try files.open(first, .read)
      guard try lock.lock() else { throw LogStoreError.inUse(path: directory) }
      try copyFiles()
      _ = consume lock
      _ = try LogFile.open(
        directory: scratch, identity: identity, founding: Membership(voters: [identity.node]), key: key)
    } catch {
      throw LogStoreError(error, file: copy.database)
    }
  }

  /// Makes durable what a recovery added: entries at the end, the term, and who belongs to the cluster.
  public func extend(to recovered: Restored) throws(LogStoreError) {
    precondition(recovered.entries.starts(with: restored.entries), "a recovery only adds to the log")
    let added = recovered.entries.dropFirst(restored.entries.count)
    let write = Write(
      id: 1, entries: Array(added), hardState: recovered.hardState, admission: recovered.admission,
      commit: restored.commit)
    do {
      _ = try log.store([write])
      try log.tidy()
    } catch {
      throw LogStoreError(error, file: log.path)
    }
  }
}
