public import APIDocuments
public import APITransport
import AsyncAlgorithms
import AsyncHTTPClient
public import NIOCore
import NIOHTTP1
import Synchronization

/// Why the manager on one node did not do something with its Docker engine.
public struct NodeFailure: Error, CustomStringConvertible {
  public let description: String
  /// The failure's code, or nil when the manager did not answer.
  public let code: FailureCode?

  public init(_ description: String, code: FailureCode? = nil) {
    self.description = description
    self.code = code
  }
}

// Requests that only the manager on a certain node can answer. All throw `NodeFailure`.

extension OperatorClient {
  public func images(_ query: ImageQuery, at manager: Manager) async throws -> NodeImages {
    try await document("/v1/images/inspect", Self.json(query), at: manager, within: .seconds(10))
  }

  public func digest(_ query: DigestQuery, at manager: Manager) async throws -> DigestReply {
    try await document(
      "/v1/images/resolve", Self.json(query), at: manager,
      within: .seconds(Int64(DigestQuery.limitSeconds) + 2))
  }

  public func storedImages(at manager: Manager) async throws -> ImageList {
    try await document("/v1/images", nil, at: manager, within: .seconds(90))
  }

  public func pruneImages(at manager: Manager) async throws -> ImageList {
    try await document("/v1/images/prune", .bytes(ByteBuffer()), at: manager, within: .minutes(30))
  }

  public func heldLayers(among layers: [String], of name: String, at manager: Manager) async throws
    -> LayerList
  {
    try await document(
      "/v1/images/layers" + Self.query([("name", name)]), Self.json(LayerList(layers)), at: manager,
      within: .seconds(layers.isEmpty ? 10 : 90))
  }

  public func claim(_ claim: ImageClaim, of name: String, at manager: Manager) async throws {
    let _: ImageClaim = try await document(
      "/v1/images/claim" + Self.query([("name", name)]), Self.json(claim), at: manager, within: .seconds(90))
  }

  /// Streams the output of `docker save` to a node. The archive is read no faster than the node takes it. The caller
  /// limits the time.
  ///
  /// - Parameter isPartial: the archive names its layers by their digests, and may leave out the `heldLayers`.
  public func push<Archive: AsyncSequence>(
    _ archive: Archive, named name: String, isPartial: Bool = false, to manager: Manager
  )
    async throws -> NodeImage where Archive.Element == ByteBuffer
  {
    var chunks = archive.makeAsyncIterator()
    // `docker save` is silent while it prepares, and the manager would drop an idle request.
    var next = try await chunks.next()
    guard next != nil else { throw NodeFailure("the archive is empty") }
    let upload = Upload()
    async let image: NodeImage = {
      defer { upload.end() }
      return try await document(
        (isPartial ? "/v1/images/assemble" : "/v1/images/load") + Self.query([("name", name)]),
        .stream(upload.chunks, length: .unknown),
        at: manager,
        within: .hours(24))
    }()
    while let chunk = next, !upload.hasEnded.load(ordering: .relaxed) {
      await upload.chunks.send(chunk)
      try Task.checkCancellation()
      next = try await chunks.next()
    }
    upload.end()
    return try await image
  }

  public func extensionUpdates(of database: String, applying: Bool, at manager: Manager) async throws
    -> ExtensionUpdates
  {
    try await document(
      "/v1/databases/\(Self.escaped(database))/extension-updates", applying ? .bytes(ByteBuffer()) : nil,
      at: manager,
      within: .minutes(applying ? 30 : 1))
  }

  /// Asks one node, which may be a worker.
  public func backups(ofVolume name: String, at manager: Manager) async throws -> BackupList {
    try await document(Self.backupsPath(ofVolume: name), nil, at: manager, within: .seconds(10))
  }

  /// - Parameter seconds: how long the node may measure sizes.
  public func volumeCopies(at manager: Manager, measuringFor seconds: Int) async throws -> VolumeCopyList {
    try await document(
      "/v1/volume-copies?seconds=\(seconds)", nil, at: manager, within: .seconds(Int64(seconds) + 10))
  }

  public func delete(_ order: CopyDeletion, at manager: Manager) async throws {
    let _: [String: String] = try await document(
      "/v1/volume-copies/delete", Self.json(order), at: manager, within: .minutes(30))
  }

  public func delete(_ order: VolumeDeletion, at manager: Manager) async throws {
    let _: [String: String] = try await document(
      "/v1/volumes/delete", Self.json(order), at: manager, within: .minutes(30))
  }

  /// - Parameter seconds: how long the node may measure sizes.
  public func removedData(at manager: Manager, measuringFor seconds: Int) async throws -> RemovedDataList {
    try await document(
      "/v1/removed-databases?seconds=\(seconds)", nil, at: manager, within: .seconds(Int64(seconds) + 20))
  }

  public func delete(_ order: RemovedDataDeletion, at manager: Manager) async throws {
    let _: [String: String] = try await document(
      "/v1/removed-databases/delete", Self.json(order), at: manager, within: .minutes(30))
  }

  /// Opens a connection in both directions to a node that receives a volume, and returns when that node has ended it
  /// properly. `read` returns nil at its end.
  public func transfer(
    _ query: TransferQuery, to manager: Manager,
    _ converse: (
      _ read: @escaping @Sendable () async -> [UInt8]?, _ write: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws -> Void
  ) async throws {
    let outgoing = AsyncChannel<ByteBuffer>()
    let incoming = AsyncChannel<[UInt8]>()
    defer { outgoing.finish() }
    let parameters = Self.query([
      ("token", query.token), ("source", query.source), ("last", query.isLast ? "1" : nil),
    ])
    let body = try await send(
      "/v1/volumes/receive" + parameters, .stream(outgoing, length: .unknown), at: manager,
      within: .seconds(15))
    async let reading: Void = {
      // Nothing takes what is written after a failure, and nothing is written after a proper end.
      defer {
        incoming.finish()
        outgoing.finish()
      }
      for try await chunk in body { await incoming.send(Array(buffer: chunk)) }
    }()
    try await converse({ await incoming.first { _ in true } }, { await outgoing.send(ByteBuffer(bytes: $0)) })
    incoming.finish()
    outgoing.finish()
    do { try await reading } catch { throw NodeFailure(Self.reason(error, at: manager)) }
  }

  /// The ended tasks; none on a node without Docker.
  public func endedTasks(
    ofStack stack: String?, sinceMilliseconds: Int64? = nil, at manager: Manager,
    withinSeconds limit: Int64 = 10
  )
    async throws -> [EndedTask]
  {
    do {
      let list: EndedTaskList = try await document(
        "/v1/ended-tasks" + Self.query([("stack", stack), ("since", sinceMilliseconds.map(String.init))]),
        nil, at: manager, within: .seconds(limit))
      return list.tasks
    } catch let failure as NodeFailure where failure.code == .notFound {
      return []
    }
  }

  /// Runs a command in a task's container, or in a one-off container from `addOneOff`; `take` gets each frame until
  /// the last.
  public func exec(
    _ order: ExecRequest, isOneOff: Bool = false, at manager: Manager, take: (ExecFrame) async throws -> Void
  ) async throws {
    let path = isOneOff ? "/v1/run/start" : "/v1/exec"
    try await readFrames(path, Self.json(order), at: manager, take: take)
  }

  func readFrames(
    _ path: String, _ request: HTTPClientRequest.Body?, at manager: Manager,
    take: (ExecFrame) async throws -> Void
  ) async throws {
    let body = try await send(path, request, at: manager, within: .seconds(10))
    var buffer = ByteBuffer()
    var silentBeats = 0
    for try await part in body.withBeats(every: .nanoseconds(silence.nanoseconds / 10)) {
      switch part {
      case .element(let bytes):
        silentBeats = 0
        buffer.discardReadBytes()
        buffer.writeImmutableBuffer(bytes)
        while let frame = ExecFrame(reading: &buffer) { try await take(frame) }
      case .beat:
        silentBeats += 1
        guard silentBeats < 30 else { throw NodeFailure("it does not answer any more") }
      case .end: return
      }
    }
  }

  /// Returns when the command's input has taken the bytes, which may be never: the exec stream notices a lost node.
  public func write(_ input: ByteBuffer, closing: Bool, toSession session: String, at manager: Manager)
    async throws
  {
    let path = "/v1/exec/\(Self.escaped(session))/input" + Self.query([("close", closing ? "1" : nil)])
    let _: [String: String] = try await document(path, .bytes(input), at: manager, within: .hours(24 * 365))
  }

  public func resize(session: String, rows: Int, columns: Int, at manager: Manager) async throws {
    let path = "/v1/exec/\(Self.escaped(session))/resize?rows=\(rows)&columns=\(columns)"
    let _: [String: String] = try await document(
      path, .bytes(ByteBuffer()), at: manager, within: .seconds(15))
  }

  static func json(_ document: some Encodable) -> HTTPClientRequest.Body {
    .bytes(ByteBuffer(string: JSON.text(document)))
  }

  func document<Document: Decodable>(
    _ path: String, _ body: HTTPClientRequest.Body?, at manager: Manager, within limit: TimeAmount,
    atMost bytes: Int = 16 << 20
  ) async throws -> Document {
    let answer = try await send(path, body, at: manager, within: limit)
    do {
      return try JSON.decode(Document.self, from: try await answer.collect(upTo: bytes).readableBytesView)
    } catch let error as DecodingError {
      throw NodeFailure(ClientError.unreadable(error).description)
    } catch {
      throw NodeFailure(Self.reason(error, at: manager))
    }
  }

  /// Sends a request at most once: only a connection that never opened is tried again.
  func send(
    _ path: String, _ body: HTTPClientRequest.Body?, at manager: Manager, within limit: TimeAmount
  ) async throws -> HTTPClientResponse.Body {
    var request = request(Question(path), to: manager)
    if let body {
      request.method = .POST
      request.body = body
    }
    var reason = ""
    for round in rounds {
      let response: HTTPClientResponse
      do {
        response = try await execute(request, at: manager, round: round, isStream: true, timeout: limit)
      } catch {
        reason = Self.reason(error, at: manager)
        guard Self.neverConnected(error) else { break }
        continue
      }
      learn(from: response.headers, of: manager)
      if response.status == .ok { return response.body }
      let failure = (try? await response.body.collect(upTo: 1 << 20)).flatMap(Self.failure(in:))
      let refusal = failure?.code == .notFound ? await levelRefusal()?.description : nil
      throw NodeFailure(
        refusal ?? failure?.message ?? "it answers \(response.status.code)", code: failure?.code)
    }
    throw NodeFailure(reason)
  }
}

/// Hands chunks from the reader of an archive to the request that sends them.
private final class Upload: Sendable {
  let chunks = AsyncChannel<ByteBuffer>()
  let hasEnded = Atomic(false)

  func end() {
    hasEnded.store(true, ordering: .relaxed)
    chunks.finish()
  }
}
