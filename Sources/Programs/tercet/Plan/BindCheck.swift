import APIClient
import APIDocuments
import Cluster
import Foundation

/// Looks for a change's new bind mounts on the nodes. Docker Compose mounts `./static` from the workstation, but a task
/// mounts it from its node.
struct BindCheck {
  struct Bind {
    var service: String
    var path: String
    /// The path is in the stack file's directory, or exists on this machine.
    var isOfWorkstation: Bool
    /// Constraints may keep the service from the nodes that lack the path.
    var isConstrained: Bool
    /// Another service, a restore or the operator may create the path before a task needs it.
    var mayAppear: Bool
  }

  /// The nodes put their own socket there.
  private static let engineSockets = ["/var/run/docker.sock", "/run/docker.sock"]

  private(set) var binds: [Bind] = []

  init(from deployed: Stack?, to desired: Stack, directory: String?) {
    for service in desired.services {
      let earlier = deployed?.services.first { $0.name == service.name }?.boundPaths ?? []
      let others = desired.services.filter { $0.name != service.name }.flatMap(\.boundPaths)
      for path in service.boundPaths
      where !earlier.contains(path) && !path.contains("{{") && !Self.engineSockets.contains(path) {
        binds.append(
          Bind(
            service: service.name, path: path,
            isOfWorkstation: directory.map { path.hasPrefix("\($0)/") } == true
              || FileManager.default.fileExists(atPath: path),
            isConstrained: !service.placement.constraints.isEmpty,
            mayAppear: service.mode == .replicated(0) || others.contains { path.hasPrefix("\($0)/") }
              || desired.volumes?.contains { $0.source == path } == true))
      }
    }
  }

  func run(_ client: OperatorClient) async -> ChangeCheck {
    guard !binds.isEmpty, let nodes = try? await client.nodes() else { return ChangeCheck() }
    let paths = Array(Set(binds.map(\.path)).sorted().prefix(HostPaths.maximumCount))
    let (answers, failures) = await EngineNodes(nodes, client).ask {
      try await client.missingPaths(among: paths, at: $0)
    }
    return verdict(missing: answers.map { ($0.manager.name, $0.value) }, haveAllAnswered: failures.isEmpty)
  }

  func verdict(missing: [(node: String, paths: [String])], haveAllAnswered: Bool) -> ChangeCheck {
    var result = ChangeCheck()
    for bind in binds {
      let lacking = missing.filter { $0.paths.contains(bind.path) }.map(\.node)
      let isNowhere = lacking.count == missing.count
      guard !lacking.isEmpty, isNowhere || !bind.isConstrained else { continue }
      let subject =
        "service \(bind.service) mounts \(bind.path), which does not exist on \(lacking.joined(separator: ", "))"
      guard isNowhere, bind.isOfWorkstation else {
        result.warnings.append(
          DeployWarning(.taskMayWait, "\(subject); its tasks cannot start there until you create it"))
        continue
      }
      let message =
        "\(subject): a bind mount is a path on the task's node, not on this machine; copy the files into the image, "
        + "use `configs` or a named volume, or create the path on the nodes"
      if haveAllAnswered, !bind.mayAppear {
        result.refusals.append(message)
      } else {
        result.warnings.append(DeployWarning(.taskMayWait, message))
      }
    }
    return result
  }
}

extension Service {
  fileprivate var boundPaths: [String] { template.mounts.filter { $0.kind == .bind }.map(\.source) }
}
