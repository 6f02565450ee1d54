package import Cluster
internal import NIOCore
internal import Timing

// MARK: Volumes, for their backups and moves

extension DockerEngine {
  /// The directory that holds a volume's files. That of a bound volume is its device, because Docker mounts that only
  /// while a container uses it.
  ///
  /// - Returns: nil if there is no such volume, and `creating` is false.
  package func directory(ofVolume storage: Mount, creating: Bool) async throws -> String? {
    let name = storage.source
    let what = "inspect the volume \(name)"
    var answer = try await client.send(EngineRequest(.get, "/volumes/\(percentEncoded(name))", what: what))
    if answer.status == 404 {
      guard creating, case .volume(let options) = storage.kind else { return nil }
      let labels = (storage.options?.labels ?? []) + [Setting(Labels.cluster, cluster)]
      let body = NewVolume(
        name: name, driver: storage.options?.driver ?? "local", options: options.dictionary,
        labels: labels.dictionary)
      answer = try await client.send(
        EngineRequest(.post, "/volumes/create", what: "make the volume \(name)").body(body))
    }
    let volume = try answer.decode(VolumeDetails.self)
    let options = (volume.options ?? [:]).map { Setting($0.key, $0.value) }
    guard volume.driver == "local",
      Mount(kind: .volume(driverOptions: options), source: name, target: "").isPlainDirectory
    else {
      throw ForeignVolume(name: name)
    }
    return Mount.boundDirectory(in: options) ?? volume.mountPoint
  }

  /// The names of the running containers that mount the volume or the directory, whoever started them.
  ///
  /// - Parameter orAbove: a mount of a directory that contains this one counts too.
  package func containers(using storage: Mount, at directory: String, writing: Bool, orAbove: Bool = false)
    async throws -> [String]
  {
    let request = EngineRequest(.get, "/containers/json", what: "list containers")
    var users: [String] = []
    for container in try await client.send(request).decode([ContainerSummary].self) {
      for mount in container.mounts ?? [] where !writing || mount.isWritable != false {
        if mount.name != storage.source {
          let source = try await path(of: mount)
          let isAbove = source == "/" || !source.isEmpty && directory.hasPrefix(source + "/")
          guard (source + "/").hasPrefix(directory + "/") || orAbove && isAbove else { continue }
        }
        users.append(String(container.names.first?.dropFirst() ?? "without a name"))
        break
      }
    }
    return users
  }

  /// Docker names a bound volume's own directory as the source, and not the device that is mounted there.
  private func path(of mount: ContainerSummary.MountPoint) async throws -> String {
    let source = mount.source ?? ""
    guard let name = mount.name, !name.isEmpty else { return source }
    let answer = try await client.send(
      EngineRequest(.get, "/volumes/\(percentEncoded(name))", what: "inspect the volume \(name)"))
    guard answer.status != 404 else { return source }
    let options = try answer.decode(VolumeDetails.self).options ?? [:]
    return Mount.boundDirectory(in: options.map { Setting($0.key, $0.value) }) ?? source
  }

  /// Runs a command in a running container of the service.
  package func exec(_ arguments: [String], in service: ServiceName) async throws -> (
    code: Int, lastOutput: String
  ) {
    let labels = [Labels.stack: service.stack, Labels.service: service.service]
    guard let container = try await containers(labels: labels).first(where: { $0.state == "running" }),
      let id = Labels.taskID(container.labels[Labels.task]),
      let slot = container.labels[Labels.slot].flatMap({ Int($0) })
    else {
      throw DockerError.refused(
        what: "run a command in \(service)", status: 404, reason: "it does not run on this node")
    }
    let task = DesiredTask(id: id, service: service, slot: slot, node: node, revision: 0, attempt: 0)
    var last: [UInt8] = []
    let code = try await exec(ExecCommand(arguments), in: task) { _ in
    } output: { _, bytes in
      last = (last + bytes.readableBytesView).suffix(Self.outputLimit)
    }
    return (code, String(decoding: last, as: UTF8.self))
  }

  /// Runs a container with its own command to its end, and removes it.
  package func runToEnd(_ launch: TaskLaunch) async throws -> (code: Int, lastOutput: String) {
    var last: [UInt8] = []
    let code = try await run(ExecCommand([]), asOneOff: launch) { _ in
    } output: { _, bytes in
      last = (last + bytes.readableBytesView).suffix(Self.outputLimit)
    }
    return (code, Redaction(launch.template.environment).apply(to: String(decoding: last, as: UTF8.self)))
  }

  private static let outputLimit = 1_000
}

/// A volume whose files are not in a directory of the node.
package struct ForeignVolume: Error, CustomStringConvertible {
  let name: String

  package var description: String {
    "cannot find the files of volume \(name): it has a volume plugin or a file system of its own"
  }
}

/// The body of `POST /volumes/create`.
private struct NewVolume: Encodable {
  let name: String
  let driver: String
  let options: [String: String]
  let labels: [String: String]

  enum CodingKeys: String, CodingKey {
    case name = "Name"
    case driver = "Driver"
    case options = "DriverOpts"
    case labels = "Labels"
  }
}

/// The answer to `GET /volumes/{name}`.
private struct VolumeDetails: Decodable {
  let driver: String
  let mountPoint: String
  let options: [String: String]?

  enum CodingKeys: String, CodingKey {
    case driver = "Driver"
    case mountPoint = "Mountpoint"
    case options = "Options"
  }
}
