public import APIDocuments
public import Cluster
public import Manager
public import ManagerRuntime
public import ServerSupport

/// The runtime has the methods that step the manager. These two turn its drivers' answers into API documents.
extension ManagerRuntime: ManagerGateway {
  public func logs(
    of service: ServiceName, tail: Int?, sinceMilliseconds: Int64?, follows: Bool
  ) async throws(GatewayError) -> AsyncThrowingStream<APIDocuments.LogLine, any Error> {
    // A node without Docker has no container logs.
    guard let containers = drivers.containers else { return AsyncThrowingStream { $0.finish() } }
    return containers.lines(
      of: service, node: node, tail: tail, sinceMilliseconds: sinceMilliseconds, follows: follows)
  }

  public func backups(of database: DatabaseSpecification) async throws(GatewayError) -> BackupList {
    try await drivers.backups(of: database)
  }
}
