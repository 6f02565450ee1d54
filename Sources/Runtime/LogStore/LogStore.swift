public import Raft

/// LogStore: the durable state of one manager — its term and vote, its log and its snapshot, in the SQLite
/// file `raft.sqlite` of the data directory.
///
/// One thread writes. It batches all waiting writes into one transaction and syncs it (group commit), so
/// throughput rises with the load while each write waits for one or two syncs. Every row is checked on
/// opening. The remains of an interrupted, unacknowledged transaction are dropped; any other inconsistency is
/// damage, and the log is refused. Three checks distinguish the two:
/// - SQLite's checks of its pages, and a checksum on every row; entries are chained (`LogReader`);
/// - frames of later transactions behind an invalid one in the write-ahead log (`WriteAheadLog`);
/// - the number of the last acknowledged transaction, in a file of its own (`AcknowledgedFile`).
///
/// After a process crash, every loss of an acknowledged write is detected. After a power failure the third
/// check's number may be some seconds old, and one case remains: the disk lost or damaged the last
/// transaction that it had confirmed (`WriteAheadLog` explains when it can be two), or the write-ahead log
/// was later truncated or removed, with its transactions of those seconds. That is indistinguishable from
/// transactions that never finished.
public final class LogStore: Sendable {
  /// A random ID, chosen when the file was created. A manager whose disk was wiped returns with another, so
  /// its peers know that it has lost votes and entries that it acknowledged.
  public let incarnation: Incarnation
  /// Whether this opening created the file.
  public let isNew: Bool
  private let writer: Writer

  private init(_ opened: OpenedLog, key: (any StoreKey)?, report: @escaping @Sendable (Completion) -> Void) {
    incarnation = opened.incarnation
    isNew = opened.isNew
    writer = Writer(opened.log, key: key, report: report)
    writer.start()
  }

  deinit { writer.queue.close() }

  /// Opens the log in `directory`, or creates it there, and reads all of it. Blocks for as long as that takes:
  /// tens of milliseconds for a log of 16 MiB.
  ///
  /// - Parameters:
  ///   - directory: The data directory, which exists. Nothing else may write there; a second opening is refused.
  ///   - identity: The expected owner, or the owner of a new log.
  ///   - founding: The membership with which a new log begins.
  ///   - key: Encrypts a new log, and opens an encrypted one. A plain log stays plain until `encrypt`.
  ///   - onCompletion: Called on the writer's thread, in the order of the writes. It must not block.
  /// - Throws: An error with the place and the remedy. An existing log is left unchanged.
  public static func open(
    directory: String, identity: StoreIdentity, founding: Membership, key: (any StoreKey)? = nil,
    onCompletion: @escaping @Sendable (Completion) -> Void
  ) throws(LogStoreError) -> (store: LogStore, restored: Restored) {
    do {
      let opened = try LogFile.open(directory: directory, identity: identity, founding: founding, key: key)
      return (LogStore(opened, key: key, report: onCompletion), opened.restored)
    } catch {
      throw LogStoreError(error, file: LogDirectory(directory).database)
    }
  }

  /// Queues a write; IDs must increase. Never blocks. After a failure, and after `close`, the write is
  /// dropped.
  public func submit(_ write: Write) {
    writer.queue.add(write)
  }

  /// Encrypts a plain log with the key of the opening, before any write that is submitted later. Never blocks. A
  /// failure is reported like that of a write.
  public func encrypt() { writer.queue.requestEncryption() }

  /// Counters since the opening.
  public var statistics: Statistics { writer.statistics }

  /// Makes durable what was submitted, and returns once the files are closed and free for another opening.
  public func close() async {
    writer.queue.close()
    await writer.queue.untilFinished()
  }
}

extension LogStore {
  /// The outcome of submitted writes.
  public enum Completion: Hashable, Sendable {
    /// All writes up to and including this one are durable.
    case stored(through: WriteID)
    /// This write and all later ones are not known to be durable, and nothing more will be written or
    /// reported. The reason says what failed, where, and what to do.
    case failed(from: WriteID, reason: String)
  }
}
