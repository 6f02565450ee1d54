import APIClient
import APIDocuments
import Cluster

/// Reads repositories through the first manager that can.
struct RepositoryReader {
  private let client: OperatorClient
  /// The data nodes come first: a witness only answers that it cannot read.
  private let managers: [OperatorClient.Manager]

  init(_ client: OperatorClient) async throws {
    self.client = client
    let nodes = try await client.nodes().nodes.filter { $0.isWorker != true && $0.health == .ready }
    managers = (nodes.filter(\.runsContainers) + nodes.filter { !$0.runsContainers })
      .compactMap { try? client.manager(on: $0.name) }
  }

  func fetch(_ query: ExportQuery) async -> Result<FetchedExport, NodeFailure> {
    await firstAnswer { try await client.fetchExport(query, at: $0) }
  }

  func list(_ query: RepositoryQuery) async -> Result<BackupList, NodeFailure> {
    await firstAnswer { try await client.backups(query, at: $0) }
  }

  /// A node that lacks the mount sees an empty directory. So the other nodes are asked too, as they are by `fetch`.
  func exports(in repository: BackupSettings) async -> Result<BackupList, NodeFailure> {
    let query = RepositoryQuery.exports(repository: repository)
    let first = await list(query)
    guard repository.bucket == nil, case .success(let seen) = first, seen.backups.isEmpty else {
      return first
    }
    for manager in managers.dropFirst() {
      guard let other = try? await client.backups(query, at: manager) else { continue }
      if !other.backups.isEmpty { return .success(other) }
    }
    return first
  }

  func hasBackups(_ query: RepositoryQuery) async -> Bool {
    (try? await list(query).get())?.backups.isEmpty == false
  }

  /// Returns the first answer or, without one, the first failure.
  private func firstAnswer<Answer>(_ question: (OperatorClient.Manager) async throws -> Answer) async
    -> Result<Answer, NodeFailure>
  {
    var failures: [NodeFailure] = []
    for manager in managers {
      do {
        return .success(try await question(manager))
      } catch {
        let code = (error as? NodeFailure)?.code
        failures.append(NodeFailure("node \(manager.name): \(error)", code: code))
      }
    }
    return .failure(failures.first ?? NodeFailure("no manager is ready; see `tercet status`"))
  }
}
