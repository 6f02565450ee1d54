extension PostgresServer {
  /// A TCP socket that the database's running server has bound; nil if there is none.
  public func listener(of database: String) async -> (address: String, port: Int)? {
    let data = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database).data
    // The disk may be stalled.
    let server: ServerProcess? = await withCheckedContinuation { continuation in
      QueueExecutor.detach(label: "postgres.listener") {
        continuation.resume(returning: ServerProcess.running(in: data))
      }
    }
    guard let server, !server.address.isEmpty, let port = Int(server.port) else { return nil }
    return (["*", "localhost"].contains(server.address) ? "127.0.0.1" : server.address, port)
  }
}
