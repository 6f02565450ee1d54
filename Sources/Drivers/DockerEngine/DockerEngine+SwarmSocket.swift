package import Cluster
internal import Glibc
internal import Synchronization
internal import Timing

extension DockerEngine {
  /// From now on, tasks on the cluster network that mount the Docker socket get the socket at `path`. Running
  /// containers that have an earlier socket of that path get the current one.
  ///
  /// - Returns: false while such a container is still being started; call again then.
  /// - Throws: the last failure, after all containers were tried.
  public func provideSwarmSocket(_ path: String) async throws -> Bool {
    swarmSocket.withLock { $0 = path }
    let users = try await containers().filter { $0.mounts?.contains { $0.source == path } == true }
    var failure: DockerError?
    for container in users {
      do { try await remount(path, in: container) } catch {
        failure = .staleSwarmSocket(container: Labels.containerName(container.labels), reason: "\(error)")
      }
    }
    if let failure { throw failure }
    return !users.contains { $0.state == "created" }
  }

  private func remount(_ path: String, in container: ContainerSummary) async throws {
    guard let process = try await details(of: container.id)?.state.process, process > 0 else { return }
    let namespace = try LiveMount.namespace(ofProcess: process, container: container.id)
    defer { close(namespace) }
    for mount in container.mounts ?? [] where mount.source == path {
      try await LiveMount(source: path, target: mount.target, isReadOnly: mount.isWritable != true)
        .replace(inNamespace: namespace)
    }
  }

  /// The launch with the Swarm API's socket in place of the engine's.
  package func substitutingSwarmSocket(in launch: TaskLaunch) throws -> TaskLaunch {
    guard launch.network != nil else { return launch }
    let enginePaths = ["/var/run/docker.sock", "/run/docker.sock", client.socket].map {
      $0.split(separator: "/")
    }
    var launch = launch
    for (index, mount) in launch.template.mounts.enumerated()
    where mount.kind == .bind && enginePaths.contains(mount.source.split(separator: "/")) {
      // With the engine's own socket Traefik would pass its health check and route nothing.
      guard let path = swarmSocket.withLock({ $0 }) else { throw DockerError.swarmSocketMissing }
      launch.template.mounts[index].source = path
    }
    return launch
  }
}
