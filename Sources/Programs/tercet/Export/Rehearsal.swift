import APIClient
import APIDocuments
import Cluster

/// The steps by which a recovery from a repository stays a rehearsal until `tercet cluster confirm`.
enum Rehearsal {
  /// Call this before the cluster gets anything of the export.
  ///
  /// - Parameter source: the exported cluster. A running cluster that takes a stack from its own export stays live.
  static func begin(_ client: OperatorClient, from source: String?) async throws {
    let status = try await client.status(isCurrent: true)
    guard status.cluster != source || status.stacks.isEmpty || status.rehearsal == true else {
      let remedy =
        status.clusterBackup == nil ? ". Its own backup is off; run `tercet cluster backup enable`" : ""
      return StandardError.line("tercet: this is the exported cluster itself, so it stays live\(remedy)")
    }
    _ = try await client.submit(.beginRehearsal(of: source ?? ""))
  }

  /// The recovery's last line; nil if there is nothing to confirm.
  static func notice(_ client: OperatorClient) async throws -> String? {
    try await client.status(isCurrent: true).rehearsal == true ? RecoveryStage.notice : nil
  }
}
