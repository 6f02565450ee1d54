package import Cluster
internal import Timing

/// A volume as the engine lists it.
package struct NamedVolume: Hashable, Sendable {
  package let name: String
  /// Whether a container or a move of this cluster has created the volume.
  package let isOwn: Bool
  /// The stack for which this cluster has created the volume.
  package let stack: String?
  /// The volume's plugin, or nil for the local driver.
  package let plugin: String?
  /// The engine's directory for the volume.
  package let mountPoint: String
  /// The directory, disk or share that the local driver mounts there; nil for a plain volume.
  package let device: String?
  /// Whether the volume's files are in a directory of the node even while no container mounts it.
  package let isDirectory: Bool
}

/// A container in any state, whoever has created it.
package struct MountingContainer: Hashable, Sendable {
  package let name: String
  /// Whether this cluster removes the container once its state no longer has it.
  package let isOwn: Bool
  let volumes: [String]
  let paths: [String]

  package func mounts(volume: String) -> Bool { volumes.contains(volume) }

  /// Whether the container mounts the directory or something in it.
  package func mounts(partOf directory: String) -> Bool {
    paths.contains { ($0 + "/").hasPrefix(directory + "/") }
  }
}

// MARK: Named volumes, for listing and deleting them

extension DockerEngine {
  /// All volumes of the engine but the anonymous ones, sorted by name.
  package func namedVolumes() async throws -> [NamedVolume] {
    try await listedVolumes().filter { !$0.isAnonymous }.map { volume in
      let isOwn = volume.labels?[Labels.cluster] == cluster
      let options = (volume.options ?? [:]).map { Setting($0.key, $0.value) }
      let mount = Mount(kind: .volume(driverOptions: options), source: volume.name, target: "")
      return NamedVolume(
        name: volume.name, isOwn: isOwn, stack: isOwn ? volume.labels?[Labels.stack] : nil,
        plugin: volume.driver == "local" ? nil : volume.driver, mountPoint: volume.mountPoint,
        device: volume.options?["device"], isDirectory: volume.driver == "local" && mount.isPlainDirectory)
    }.sorted { $0.name < $1.name }
  }

  package func mountingContainers() async throws -> [MountingContainer] {
    // Docker names a bound volume's own directory as the source, and not the device that is mounted there.
    let devices = Dictionary(try await listedVolumes().map { ($0.name, $0.options?["device"]) }) { $1 }
    let request = EngineRequest(.get, "/containers/json", query: ["all": "true"], what: "list containers")
    return try await client.send(request).decode([ContainerSummary].self).map { container in
      let volumes = (container.mounts ?? []).compactMap(\.name)
      return MountingContainer(
        name: String(container.names.first?.dropFirst() ?? "without a name"),
        isOwn: container.labels[Labels.cluster] == cluster && container.isOfTask, volumes: volumes,
        paths: (container.mounts ?? []).compactMap(\.source) + volumes.compactMap { devices[$0] ?? nil })
    }
  }

  /// The services of the cluster's containers, in any state; sorted.
  package func servicesWithContainers() async throws -> [ServiceName] {
    Set(try await containers().map { Labels.identity($0.labels).service }).sorted()
  }

  /// Removes a volume with the engine's directory for it. The local driver leaves a device's files alone. A volume that
  /// is gone counts as removed.
  ///
  /// - Returns: false if a container mounts the volume, which is then untouched.
  package func removeNamedVolume(_ name: String) async throws -> Bool {
    let request = EngineRequest(
      .delete, "/volumes/\(percentEncoded(name))", what: "remove the volume \(name)")
    // The engine answers when it has deleted every file.
    return try await client.send(request.timeout(.seconds(1_800))).accept(404, 409).status != 409
  }

  private func listedVolumes() async throws -> [ListedVolume] {
    try await client.send(EngineRequest(.get, "/volumes", what: "list volumes")).decode(ListedVolumes.self)
      .volumes ?? []
  }
}

/// The answer to `GET /volumes`.
private struct ListedVolumes: Decodable {
  /// The volumes, or null in Docker 20.10 if there are none.
  let volumes: [ListedVolume]?

  enum CodingKeys: String, CodingKey { case volumes = "Volumes" }
}

private struct ListedVolume: Decodable {
  let name: String
  let driver: String
  let mountPoint: String
  let labels: [String: String]?
  let options: [String: String]?

  /// The engine names an anonymous volume with 32 random bytes. Only Docker 23 and later also label it.
  var isAnonymous: Bool { name.count == 64 && name.allSatisfy(\.isHexDigit) }

  enum CodingKeys: String, CodingKey {
    case name = "Name"
    case driver = "Driver"
    case mountPoint = "Mountpoint"
    case labels = "Labels"
    case options = "Options"
  }
}
