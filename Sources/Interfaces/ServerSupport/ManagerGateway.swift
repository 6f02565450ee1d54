// ServerSupport: the gateway to the manager, the view reader and the metrics, shared by both servers.

public import APIDocuments
public import Cluster
public import Manager

/// The HTTP servers' interface to the manager. `ManagerRuntime` implements it; tests use a fake.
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

  /// Yields whenever the view may have changed. Unconsumed notifications are coalesced.
  func changes() async -> AsyncStream<Void>

  /// Reads a database's backup repository from this node.
  func backups(of database: DatabaseSpecification) async throws(GatewayError) -> BackupList

  /// The output of a service's containers on this node, optionally followed.
  func logs(
    of service: ServiceName, tail: Int?, sinceMilliseconds: Int64?, follows: Bool
  ) async throws(GatewayError) -> AsyncThrowingStream<LogLine, any Error>
}

extension ManagerGateway {
  public func backups(of database: DatabaseSpecification) async throws(GatewayError) -> BackupList {
    throw .unavailable(reason: "this node does not manage databases")
  }

  public func purge(
    _ purges: [Purge], for clients: Int, origin: String,
    done: @escaping @Sendable (Result<Void, GatewayError>) -> Void
  ) {
    _Concurrency.Task {
      do throws(GatewayError) {
        try await purge(purges, origin: origin)
        done(.success(()))
      } catch {
        done(.failure(error))
      }
    }
  }
}

/// The reason why a manager did not carry out a request.
public enum GatewayError: Error, Hashable, Sendable, CustomStringConvertible {
  /// No majority of managers confirmed it in time. An intent may still be applied: retry with the same
  /// request ID.
  case noQuorum
  /// Too many requests are pending; nothing was changed.
  case overloaded
  /// The manager is shutting down or has halted; nothing was changed.
  case stopped(reason: String)
  /// The request is invalid and a retry would be refused too. Nothing was changed.
  case refused(reason: String)
  /// A local service is not configured or does not answer.
  case unavailable(reason: String)

  public var description: String {
    switch self {
    case .noQuorum: "no majority of the managers answered in time"
    case .overloaded: "the cluster has too many requests waiting; try again shortly"
    case .stopped(let reason): "this manager has stopped: \(reason)"
    case .refused(let reason), .unavailable(let reason): reason
    }
  }
}
