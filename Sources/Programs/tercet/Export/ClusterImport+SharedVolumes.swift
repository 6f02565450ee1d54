import APIClient
import APIDocuments
import Cluster

// A service that mounts another stack's shared volume would get an empty local volume until that stack has declared it.

extension ClusterImport {
  /// - Throws: `CommandFailure` if neither the cluster nor the import has a shared volume that a chosen stack mounts.
  func checkBorrowedVolumes() async throws {
    guard !borrowedVolumes.isEmpty else { return }
    let present = try await client.volumes().volumes.compactMap(\.shared).filter { $0.state != .deleting }
    for (source, owner) in borrowedVolumes.sorted(by: { $0.key < $1.key })
    where !present.contains(where: { $0.source == source }) {
      throw CommandFailure(
        .error,
        "nothing was changed: the chosen stacks mount the shared volume \(source) of stack \(owner), which this "
          + "cluster lacks; add --stack \(owner)")
    }
  }

  /// Deploys only the databases and shared volumes of the later stacks whose volumes a stack mounts. There are such stacks
  /// only where stacks depend on each other.
  func declareVolumes(mountedBy stack: Stack, among later: some Sequence<Stack>) async throws {
    for owner in later where !stack.sharedSources(of: owner).isEmpty {
      guard try await client.stack(named: owner.name) == nil else { continue }
      try await SecretUploads.withdrawingOnFailure(client) { uploads in
        let declarations = try await StackSecrets(of: owner.onlyDeclarations, client).upload(with: &uploads)
        _ = try await client.submit(.deploy(declarations))
      }
    }
  }
}

extension Stack {
  /// The parts that declare the stack's shared volumes.
  var onlyDeclarations: Stack {
    var stack = Stack(name: name, databases: databases)
    stack.secrets = secrets
    stack.sharedVolumes = sharedVolumes
    return stack
  }

  /// The shared volumes of another stack that this one mounts.
  func sharedSources(of other: Stack) -> [String] {
    guard other.name != name else { return [] }
    return (other.sharedVolumes ?? []).map(\.source).filter { source in
      services.contains { $0.template.mounts(anyOf: [source]) }
    }
  }
}
