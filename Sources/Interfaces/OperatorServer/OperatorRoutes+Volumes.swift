import APIDocuments
import AsyncAlgorithms
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import Logging
import Manager
import NIOCore
import ServerSupport

extension OperatorRoutes {
  /// Workers have these routes too.
  func addVolumeRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/volumes/{stack}/{name}/backups", for: .viewer, getVolumeBackups)
    route(router, .post, "/v1/filled-volumes", for: .deployer, postFilledVolumes)
    route(router, .post, "/v1/volumes/receive", for: .node, receiveVolume)
    route(router, .get, "/v1/volume-copies", for: .viewer, getVolumeCopies)
    route(router, .post, "/v1/volume-copies/delete", for: .admin, needsQuorum: true, deleteVolumeCopy)
    route(router, .post, "/v1/volumes/delete", for: .admin, needsQuorum: true, deleteVolume)
  }

  @Sendable func getVolumes(_ request: Request, _ context: OperatorContext) async throws -> Response {
    .json(await confirmedReader().volumeList)
  }

  @Sendable private func getVolumeCopies(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let seconds = try request.number("seconds", as: Int.self, atMost: VolumeCopyList.maximumSeconds) ?? 0
    let engine = try requireEngine()
    return try await answer {
      try await engine.volumeCopies(in: await confirmedReader().state, measuringFor: seconds)
    }
  }

  @Sendable private func deleteVolumeCopy(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let engine = try requireEngine()
    let order = try await body(CopyDeletion.self, of: request)
    // An older state may lack the step or the service that needs the copy.
    try await gateway.barrier()
    let origin = context.origin
    context.logger.info(
      "an operator deletes a copy of a volume",
      metadata: ["origin": "\(origin)", "path": "\(order.path.prefix(1_024))"])
    return try await answer {
      try await engine.delete(order, in: await reader().state)
      return [String: String]()
    }
  }

  /// The route is read-only. The volumes are not in the state yet, so the request names them.
  @Sendable private func postFilledVolumes(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let engine = try requireEngine()
    let sources = try await body(VolumeNames.self, of: request).volumes
    guard sources.count <= VolumeNames.maximumCount, sources.allSatisfy(VolumeSpecification.isValid(source:))
    else {
      throw APIFailure(.badRequest, .badRequest, "give at most \(VolumeNames.maximumCount) names of volumes")
    }
    return try await answer { try await engine.filledVolumes(among: sources) }
  }

  @Sendable private func deleteVolume(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let engine = try requireEngine()
    let order = try await body(VolumeDeletion.self, of: request)
    let origin = context.origin
    context.logger.notice(
      "an operator deletes a volume",
      metadata: ["origin": "\(origin)", "volume": "\(order.source.prefix(255))"])
    return try await answer {
      try await engine.delete(order) {
        try await gateway.barrier()
        return await reader().state
      }
      return [String: String]()
    }
  }

  /// A node that cannot read the repository answers 503, and the client asks the next.
  @Sendable private func getVolumeBackups(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let stack = try context.parameters.require("stack")
    if context.caller?.grant?.role == .deployer { try context.require(stack: stack) }
    let name = "\(stack)/\(try context.parameters.require("name"))"
    let reader = configuration.isWorker ? await reader() : await confirmedReader()
    guard let volume = reader.state.volumes[name], volume.specification.backup != nil else {
      guard reader.isCurrent else { throw GatewayError.noQuorum }
      if let shared = reader.sharedVolumes().first(where: { $0.name == name }) {
        throw APIFailure(.notFound, .notFound, shared.backupAdvice)
      }
      throw APIFailure(.notFound, .notFound, "there is no volume \(name.prefix(127)) with `x-backup`")
    }
    // The same path on another node may be another directory.
    if volume.specification.backup?.bucket == nil, let holder = reader.state.storage.holder(of: volume),
      holder != reader.view.node, reader.state.nodes[holder]?.health == .ready
    {
      throw GatewayError.unavailable(reason: "node \(holder) has the data of volume \(name)")
    }
    let list = try await gateway.backups(
      .volume(specification: reader.state.secrets.effectiveSpecification(of: volume), stack: stack))
    return .json(list.marking(volume.backups.owners(in: reader.state.cluster)))
  }

  /// Joins the request's body and the response to the node's volume driver, which knows whom it expects.
  @Sendable private func receiveVolume(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let sender = try context.requireCaller().identity.name
    guard let token = request.parameter("token"), let source = request.parameter("source") else {
      throw APIFailure(.badRequest, .badRequest, "the parameters token and source are needed")
    }
    let query = TransferQuery(token: token, source: source, isLast: request.flag("last"))
    let body = request.body
    return try stream(contentType: "application/octet-stream") { [gateway] writer in
      let incoming = AsyncChannel<[UInt8]>()
      let outgoing = AsyncChannel<[UInt8]>()
      async let reading: Void = {
        defer { incoming.finish() }
        for try await chunk in body { await incoming.send(Array(buffer: chunk)) }
      }()
      async let receiving: Void = {
        defer {
          incoming.finish()
          outgoing.finish()
        }
        try await gateway.receiveVolume(
          query, from: sender, read: { await incoming.first { _ in true } },
          write: { await outgoing.send($0) })
      }()
      for await bytes in outgoing { try await writer.write(ByteBuffer(bytes: bytes)) }
      // After an error the response has no proper end, which tells the sender.
      try await receiving
      try await reading
    }
  }
}
