import APIClient
import APIDocuments
import Cluster

// An import brings no data. A job that ran on the empty database could overwrite the last dump, or delete the files that
// no row refers to.

extension ClusterImport {
  /// Stops each new stack whose jobs could use a database that starts empty. Call it before `deploy`.
  ///
  /// - Returns: the imported stacks that are stopped, also by an earlier run of the command.
  func holdStacksWithJobs() async throws -> [String] {
    let status = try await client.status(isCurrent: true)
    let held = export.stacks.withJobs(onDatabasesOtherThan: Set(status.databases.map(\.name)))
      .filter { !status.stacks.contains($0) }
    for stack in held {
      _ = try await client.submit(.hold(HoldOrder(stack: stack, held: true, forRecovery: true)))
    }
    return export.stacks.map(\.name).filter((held + (status.heldStacks ?? [])).contains)
  }
}

extension [Stack] {
  /// The stacks with a job that declare a new database, or whose job shares a network with one.
  ///
  /// - Parameter present: the databases that the cluster has already.
  func withJobs(onDatabasesOtherThan present: Set<String>) -> [String] {
    func newDatabases(of stack: Stack) -> [DatabaseSpecification] {
      stack.databases.filter { !present.contains($0.name) }
    }
    let networks = Set(flatMap(newDatabases).flatMap { $0.service?.networks ?? [] })
    return filter { stack in
      stack.services.contains { service in
        let isNear =
          !newDatabases(of: stack).isEmpty || service.template.networks.contains(where: networks.contains)
        return service.job != nil && isNear
      }
    }.map(\.name)
  }
}
