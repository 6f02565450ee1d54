public import APIDocuments
public import Cluster
public import Manager
public import ManagerRuntime
import PostgresServer
public import ServerSupport
import VolumeStore

/// The runtime has the methods that step the manager. These turn its drivers' answers into API documents.
extension ManagerRuntime: ManagerGateway {
  public func logs(of scope: LogScope, _ range: LogRange) async throws(GatewayError)
    -> LogStream<APIDocuments.LogLine>
  {
    // A node without Docker has no container logs.
    guard let containers = drivers.containers else { return AsyncThrowingStream { $0.finish() } }
    return containers.lines(of: scope, range, node: node)
  }

  public func log(of database: DatabaseSpecification, _ range: LogRange, onlyOfRoles roles: [String]?)
    async throws(GatewayError) -> LogStream<DatabaseLogLine>
  {
    guard let databases = drivers.databases else {
      throw .unavailable(reason: "this node does not manage databases")
    }
    var query = ServerLogQuery()
    query.tail = range.tail
    query.sinceMilliseconds = range.sinceMilliseconds
    query.untilMilliseconds = range.untilMilliseconds
    query.follows = range.follows
    query.timeZone = database.parameters["log_timezone"]
    query.filter = roles.map { ServerLogFilter(roles: $0, database: database.name) }
    return databases.log(of: database.name, query) { [node] lines in
      .lines(lines.map { DatabaseLogLine(node: node, wallClockMilliseconds: $0.milliseconds, text: $0.text) })
    }
  }

  public func backups(_ query: RepositoryQuery, within limit: Swift.Duration) async throws(GatewayError)
    -> BackupList
  {
    switch query {
    case .database(let database): try await drivers.backups(of: database, within: limit)
    case .volume(let volume, let stack):
      try await drivers.list(volume.name) { try await $0.backups(of: volume, inStack: stack, within: limit) }
    case .exports(let repository):
      try await drivers.exports(
        in: repository, isOwn: await view().state.clusterBackup.settings == repository, within: limit)
    }
  }

  public func fetchExport(_ query: ExportQuery) async throws(GatewayError) -> FetchedExport {
    try await drivers.fetchExport(query)
  }

  public func extensionUpdates(of database: String, applying: Bool) async throws(GatewayError)
    -> ExtensionUpdates
  {
    try await drivers.extensionUpdates(of: database, applying: applying)
  }

  public func activity(ofDatabase name: String) async throws(GatewayError) -> ServerActivity {
    try await drivers.activity(ofDatabase: name)
  }

  public func interrupt(session id: String, ofDatabase name: String, ending: Bool) async throws(GatewayError)
    -> SessionInterruption
  {
    try await drivers.interrupt(session: id, ofDatabase: name, ending: ending)
  }

  public func listener(ofDatabase name: String) async -> (address: String, port: Int)? {
    await drivers.databases?.listener(of: name)
  }

  public func removedData(measuringFor seconds: Int) async throws -> RemovedDataList {
    try await NodeRemovedData(drivers, node: node, state: await view().state).list(measuringFor: seconds)
  }

  public func delete(_ order: RemovedDataDeletion) async throws {
    try await NodeRemovedData(drivers, node: node, state: await view().state).delete(order)
  }

  public func receiveVolume(
    _ query: TransferQuery, from node: String, read: @escaping @Sendable () async -> [UInt8]?,
    write: @escaping @Sendable ([UInt8]) async -> Void
  ) async throws {
    guard let volumes = drivers.volumes else {
      throw GatewayError.unavailable(reason: "this node has no volumes")
    }
    try await volumes.receive(
      VolumeTransfer(token: query.token, source: query.source, isLast: query.isLast), from: node,
      over: ByteLink(read: read, write: write))
  }
}
