// ServerSupport: the gateway to the manager, the view reader and the metrics, shared by both servers.

public import APIDocuments
public import Cluster
public import Manager

/// The HTTP servers' interface to the manager. `tercetd` conforms `ManagerRuntime` to it; tests use a fake.
public protocol ManagerGateway: Sendable {
  /// Proposes an intent and waits until this manager has applied it. A retry with the same request ID is
  /// applied once and gets the same answer.
  func submit(
    _ intent: Intent, request: RequestID, origin: String
  ) async throws(GatewayError) -> Applied

  /// Proposes purges and waits until they are committed. Concurrent purges share a log entry.
  func purge(_ purges: [Purge], origin: String) async throws(GatewayError)

  /// The callback form for the zone endpoint, which takes thousands of purges a second. `done` is called
  /// once, on any thread, and must not block. The default runs the `async` form in a new task.
  ///
  /// - Parameter clients: the number of requests that wait for the result.
  func purge(
    _ purges: [Purge], for clients: Int, origin: String,
    done: @escaping @Sendable (Result<Void, GatewayError>) -> Void)

  /// Returns once this manager's view holds everything that was acknowledged before the call (ReadIndex).
  func barrier() async throws(GatewayError)

  /// This manager's local view, which may be stale.
  func view() async -> ClusterView

  /// The encoded proposals of applied entries, by index. Entries that a snapshot has replaced are missing.
  func commands(at indexes: [UInt64]) async -> [UInt64: [UInt8]]

  /// Yields whenever the view may have changed. Unconsumed notifications are coalesced.
  func changes() async -> AsyncStream<Void>

  /// Lists a repository from this node.
  func backups(_ query: RepositoryQuery, within limit: Swift.Duration) async throws(GatewayError)
    -> BackupList

  /// Reads one export from a repository, which may be another cluster's.
  func fetchExport(_ query: ExportQuery) async throws(GatewayError) -> FetchedExport

  /// A TCP socket of this node's running server of a database.
  func listener(ofDatabase name: String) async -> (address: String, port: Int)?

  /// Lists the outdated extensions in this node's server of a database, or updates them.
  func extensionUpdates(of database: String, applying: Bool) async throws(GatewayError) -> ExtensionUpdates

  /// The sessions of this node's server of a database, with all their queries.
  func activity(ofDatabase name: String) async throws(GatewayError) -> ServerActivity

  /// Ends a client's session on this node's server of a database, or cancels its query.
  func interrupt(session id: String, ofDatabase name: String, ending: Bool) async throws(GatewayError)
    -> SessionInterruption

  /// The directories that removed and replaced databases have left on this node.
  func removedData(measuringFor seconds: Int) async throws -> RemovedDataList

  func delete(_ order: RemovedDataDeletion) async throws

  /// Takes one session of a move from another node. `read` returns nil at the end of the request.
  func receiveVolume(
    _ query: TransferQuery, from node: String, read: @escaping @Sendable () async -> [UInt8]?,
    write: @escaping @Sendable ([UInt8]) async -> Void
  ) async throws

  /// The output of containers on this node.
  func logs(of scope: LogScope, _ range: LogRange) async throws(GatewayError) -> LogStream<LogLine>

  /// The log of this node's server of a database.
  ///
  /// - Parameter roles: hides the entries of other roles' sessions, and all others that may quote a query.
  func log(of database: DatabaseSpecification, _ range: LogRange, onlyOfRoles roles: [String]?)
    async throws(GatewayError) -> LogStream<DatabaseLogLine>
}

extension ManagerGateway {
  public func backups(_ query: RepositoryQuery, within limit: Swift.Duration) async throws(GatewayError)
    -> BackupList
  {
    throw .unavailable(reason: "this node manages neither databases nor volumes")
  }

  /// Lists the backups for an ordinary request, whose client waits 8 s.
  public func backups(_ query: RepositoryQuery) async throws(GatewayError) -> BackupList {
    try await backups(query, within: .seconds(7))
  }

  public func fetchExport(_ query: ExportQuery) async throws(GatewayError) -> FetchedExport {
    throw .unavailable(reason: "this node has no volumes")
  }

  public func extensionUpdates(of database: String, applying: Bool) async throws(GatewayError)
    -> ExtensionUpdates
  {
    throw .unavailable(reason: "this node does not manage databases")
  }

  public func activity(ofDatabase name: String) async throws(GatewayError) -> ServerActivity {
    throw .unavailable(reason: "this node does not manage databases")
  }

  public func interrupt(session id: String, ofDatabase name: String, ending: Bool) async throws(GatewayError)
    -> SessionInterruption
  {
    throw .unavailable(reason: "this node does not manage databases")
  }

  public func log(of database: DatabaseSpecification, _ range: LogRange, onlyOfRoles roles: [String]?)
    async throws(GatewayError) -> LogStream<DatabaseLogLine>
  {
    throw .unavailable(reason: "this node does not manage databases")
  }

  public func listener(ofDatabase name: String) async -> (address: String, port: Int)? { nil }

  public func removedData(measuringFor seconds: Int) async throws -> RemovedDataList {
    throw GatewayError.unavailable(reason: "this node does not manage databases")
  }

  public func delete(_ order: RemovedDataDeletion) async throws {
    throw GatewayError.unavailable(reason: "this node does not manage databases")
  }

  public func receiveVolume(
    _ query: TransferQuery, from node: String, read: @escaping @Sendable () async -> [UInt8]?,
    write: @escaping @Sendable ([UInt8]) async -> Void
  ) async throws {
    throw GatewayError.unavailable(reason: "this node has no volumes")
  }

  public func purge(
    _ purges: [Purge], for clients: Int, origin: String,
    done: @escaping @Sendable (Result<Void, GatewayError>) -> Void
  ) {
    Task {
      do throws(GatewayError) {
        try await purge(purges, origin: origin)
        done(.success(()))
      } catch {
        done(.failure(error))
      }
    }
  }
}
