import APIDocuments
import APITransport
import Cluster
import DockerEngine
import Manager
import ManagerRuntime
import NIOCore
import NodeNetwork
import OperatorServer
import Synchronization
import Timing
import VolumeStore

/// The node's Docker engine as the operator API sees it.
final class NodeEngine: EngineGateway {
  private let engine: DockerEngine
  private let node: String
  private let network: NodeNetwork?
  private let volumes: VolumeDriver?
  /// Guards the running commands, by session.
  private let sessions = Mutex<[String: ExecProcess]>([:])

  init(_ engine: DockerEngine, node: String, network: NodeNetwork?, volumes: VolumeDriver?) {
    self.volumes = volumes
    self.network = network
    self.engine = engine
    self.node = node
  }

  // MARK: Images

  func images(_ query: ImageQuery, in state: State) async throws -> NodeImages {
    var answer = NodeImages(node: node)
    answer.platforms = HostPlatforms.all
    if let own = state.nodes[node], own.takesTasks {
      answer.fittingServices = query.constraints?.filter { own.satisfies($0.value) }.keys.sorted()
    }
    for name in query.images { answer.named[name] = try await image(name) }
    guard let stack = query.stack else { return answer }
    for (name, image) in answer.named {
      guard let builder = await engine.builder(of: image.id, named: name), builder != stack else { continue }
      answer.named[name]?.isForeignBuild = true
    }
    for (id, imageID) in try await engine.imageIDs(ofStack: stack) {
      guard let task = state.tasks[id], task.revision == state.services[task.service]?.revision,
        answer.running[task.service.service]?.contains(where: { $0.id == imageID }) != true
      else { continue }
      answer.running[task.service.service, default: []].append(
        try await image(imageID) ?? NodeImage(id: imageID))
    }
    return answer
  }

  private func image(_ reference: String) async throws -> NodeImage? {
    do {
      guard let image = try await engine.image(reference) else { return nil }
      return await document(image)
    } catch DockerError.refused(_, 400, _) {
      // An invalid name; the other images still count.
      return nil
    }
  }

  private func document(_ image: ImageDetails) async -> NodeImage {
    var document = NodeImage(
      id: image.id, digests: await engine.registryDigests(of: image),
      isPushed: await engine.isPushed(image.id),
      unverifiedDigest: image.hasManifestID ? image.id : nil, fingerprint: image.fingerprint)
    document.platform = image.platform
    if await engine.isCopy(image.id) { document.isCopy = true }
    return document
  }

  func digest(of image: String, login: RegistryLogin?) async -> DigestReply {
    let seconds = DigestQuery.limitSeconds
    do {
      let entry = try await engine.registryEntry(of: image, login: login, within: .seconds(seconds))
      return DigestReply(digest: entry.digest, platforms: entry.platforms)
    } catch DockerError.imageNotFound(_, let reason) {
      return DigestReply(failure: reason, isMissing: true)
    } catch DockerError.pullFailed(_, let reason) {
      return DigestReply(failure: reason)
    } catch DockerError.timedOut {
      return DigestReply(failure: "the registry did not answer within \(seconds) s")
    } catch {
      return DigestReply(failure: "\(error)")
    }
  }

  func load<Archive: AsyncSequence & Sendable>(_ archive: Archive, named name: String) async throws
    -> NodeImage where Archive.Element == ByteBuffer
  {
    try await receive { try await engine.load(archive, named: name) }
  }

  func heldLayers(among layers: [String], of name: String) async throws -> LayerList {
    LayerList(try await engine.heldLayers(among: layers), image: try await image(name))
  }

  func assemble<Archive: AsyncSequence & Sendable>(_ archive: Archive, named name: String) async throws
    -> NodeImage where Archive.Element == ByteBuffer
  {
    try await receive { try await engine.assemble(archive, named: name) }
  }

  private func receive(_ load: () async throws -> ImageDetails) async throws -> NodeImage {
    do { return await document(try await load()) } catch let error as DockerError {
      guard case .invalidArchive = error else { throw error }
      throw GatewayError.refused(reason: "\(error)")
    }
  }

  func claim(_ claim: ImageClaim, of name: String) async throws {
    try await engine.claim(claim.id, named: name, for: claim.stack)
  }

  func offer(of image: ImageRequest) async throws -> ImageOffer {
    let original = try await engine.original(of: image)
    return ImageOffer(
      identity: original.identity, fingerprint: original.fingerprint, isTagged: original.isTagged)
  }

  func save(_ image: ImageRequest, write: (ByteBuffer) async -> Void) async throws {
    try await engine.save(image, write: write)
  }

  func storedImages(in state: State) async throws -> ImageList {
    list(try await engine.storedImages(retained: state.services.retainedImages))
  }

  func pruneImages(in state: State) async throws -> ImageList {
    list(try await engine.pruneImages(retained: state.services.retainedImages, unusedFor: .zero))
  }

  // MARK: Volumes

  func filledVolumes(among sources: [String]) async throws -> VolumeNames {
    var answers: [String: VolumeSearch.Answer] = [:]
    for source in sources { answers[source] = try await EngineVolumes(engine).search(volume: source) }
    return VolumeNames(answers: answers)
  }

  func volumeCopies(in state: State, measuringFor seconds: Int) async throws -> VolumeCopyList {
    try await NodeVolumes(engine, node: node, state: state).list(measuringFor: seconds)
  }

  func delete(_ order: CopyDeletion, in state: State) async throws {
    try await NodeVolumes(engine, node: node, state: state).delete(order)
  }

  func delete(_ order: VolumeDeletion, currentState: () async throws -> State) async throws {
    try await NodeVolumes(engine, node: node, state: try await currentState())
      .delete(order, currentState: currentState)
  }

  private func list(_ images: [StoredImage]) -> ImageList {
    ImageList(
      images: images.map {
        ImageList.Image(
          node: node, names: $0.names, id: $0.details.id, bytes: $0.details.bytes,
          source: !$0.isOwned ? .external : $0.isPushed ? .pushed : .pulled,
          services: $0.services.map(\.description))
      })
  }

  // MARK: Ended tasks

  func endedTasks(in state: State, sinceMilliseconds: Int64? = nil) async -> [EndedTask] {
    await engine.endedTasks(sinceMilliseconds: sinceMilliseconds).compactMap { record -> EndedTask? in
      let service = state.services[record.name]
      guard service != nil || sinceMilliseconds != nil else { return nil }
      var task = EndedTask(
        id: record.task.description, service: record.name.description, slot: record.slot, node: node,
        revision: record.revision, image: service?.template(of: record.revision)?.image ?? record.image,
        state: EndedTask.State(rawValue: record.outcome.rawValue), endedMilliseconds: record.endedMilliseconds
      )
      task.isGlobal = service?.specification.mode == .global
      task.exitCode = record.exitCode
      task.outOfMemory = record.isOutOfMemory
      task.message = record.message
      task.healthCheck = record.healthCheck
      task.lacksLines = record.lacksLines
      return task
    }
  }

  // MARK: Exec

  func exec(_ request: ExecRequest, in task: DesiredTask, send: (ExecFrame) async -> Void) async {
    await attend(request, in: .running(task), send: send)
  }

  func run(_ request: ExecRequest, as launch: TaskLaunch, send: (ExecFrame) async -> Void) async {
    var launch = launch
    // As in Docker, another entrypoint does not get the default command.
    if let program = request.entrypoint {
      launch.template.entrypoint = [program]
      launch.template.command = nil
    }
    await attend(request, in: .oneOff(launch), send: send)
  }

  private enum Container {
    case running(DesiredTask)
    case oneOff(TaskLaunch)
  }

  /// Inlined after an `await`, Swift 6.3's optimiser locks the mutex with the ID of the thread before it.
  @inline(never) private func forget(session: String) { sessions.withLock { $0[session] = nil } }

  private func attend(_ request: ExecRequest, in container: Container, send: (ExecFrame) async -> Void) async
  {
    var command = ExecCommand(request.command)
    command.hasInput = request.hasInput
    command.hasTerminal = request.hasTerminal
    command.environment = request.environment
    command.user = request.user
    command.workingDirectory = request.workingDirectory
    let session = RequestID.random().hexadecimal
    defer { forget(session: session) }
    func started(_ process: ExecProcess) async {
      sessions.withLock { $0[session] = process }
      await send(.started(session: session))
    }
    func output(_ stream: ExecProcess.Stream, _ bytes: ByteBuffer) async {
      await send(stream == .output ? .output(bytes) : .errors(bytes))
    }
    do {
      let code: Int
      switch container {
      case .running(let task):
        code = try await engine.exec(command, in: task, started: started, output: output)
      case .oneOff(let launch):
        if launch.network != nil { try await network?.waitUntilAttached(launch.task.id) }
        defer { volumes?.didLaunch(launch) }
        try await volumes?.verify(launch)
        code = try await engine.run(command, asOneOff: launch, started: started, output: output)
      }
      await send(.exited(code: code))
    } catch {
      await send(.failed("\(error)"))
    }
  }

  func write(_ input: ByteBuffer, closing: Bool, toSession session: String) async -> Bool {
    await use(session) { process in
      if input.readableBytes > 0 { try await process.write(input) }
      if closing { try await process.closeInput() }
    }
  }

  func resize(session: String, rows: Int, columns: Int) async -> Bool {
    await use(session) { try await $0.resize(rows: rows, columns: columns) }
  }

  /// An error means that the command has ended, which its stream reports.
  private func use(_ session: String, _ body: (ExecProcess) async throws -> Void) async -> Bool {
    guard let process = sessions.withLock({ $0[session] }) else { return false }
    return (try? await body(process)) != nil
  }
}
