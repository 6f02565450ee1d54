import APIClient
import APIDocuments
import Cluster
import NIOCore
import Quantities
import Subprocess
import Support
import Synchronization

import struct Timing.DurationText

/// Sends a local image to nodes, for `image push` and `deploy --build`. Each node gets only the layers that it lacks.
final class ImagePush: Sendable {
  /// The output with `--json`.
  struct Report: Encodable {
    struct Node: Encodable {
      let node: String
      /// The result: `pushed`, `present` or `failed`.
      let result: String
      var id: String?
      var sentBytes: Int64?
      var error: String?
    }

    let image: String
    let id: String
    let nodes: [Node]

    var failures: [(node: String, failure: NodeFailure)] {
      nodes.compactMap { node in node.error.map { (node.node, NodeFailure($0)) } }
    }
  }

  /// The limit also covers the engine's unpacking, during which nothing is sent.
  private static let silence = Duration.seconds(600)

  private let image: LocalImage
  private let builder: String?
  private let engines: EngineNodes
  private let progress: PushProgress
  /// Guards the one `docker save`, which starts when the first node needs it.
  private let saving = Mutex<Task<SavedImage, any Error>?>(nil)

  private var client: OperatorClient { engines.client }

  /// - Parameter builder: the stack that has built the image; nil for `image push`.
  init(_ image: LocalImage, builtBy builder: String? = nil, to engines: EngineNodes, isSilent: Bool) {
    self.image = image
    self.builder = builder
    self.engines = engines
    progress = PushProgress(image.name, isSilent: isSilent)
  }

  func run() async -> Report {
    let (done, failures) = await engines.ask { [self] in try await push(to: $0) }
    for (node, _) in failures { progress.show("failed", on: node) }
    let failed = failures.map { Report.Node(node: $0.node, result: "failed", error: "\($0.failure)") }
    return Report(image: image.name, id: image.build.id, nodes: done.map(\.value) + failed)
  }

  private func push(to manager: OperatorClient.Manager) async throws -> Report.Node {
    let node = manager.name
    let (present, held) = try await image.find(at: manager, client)
    if let present {
      try await claim(present, at: manager)
      progress.show("present already", on: node)
      return Report.Node(node: node, result: "present", id: present.id, sentBytes: 0)
    }
    progress.show("preparing", on: node)
    let loaded = try await transfer(to: manager, held: held)
    try await claim(loaded, at: manager)
    let sent = progress.sent(to: node)
    progress.show("done, \(ImagePin.short(loaded.id)), \(SizeText(bytes: sent)) sent", on: node)
    return Report.Node(node: node, result: "pushed", id: loaded.id, sentBytes: sent)
  }

  private func claim(_ copy: NodeImage, at manager: OperatorClient.Manager) async throws {
    try await client.claim(ImageClaim(id: copy.id, stack: builder), of: image.name, at: manager)
  }

  private func transfer(to manager: OperatorClient.Manager, held: [String]) async throws -> NodeImage {
    // The whole archive goes to a node of another architecture, for which it may have a variant.
    let architecture = engines.nodes.first { $0.name == manager.name }?.imageArchitecture
    guard architecture ?? image.architecture == image.architecture else {
      return try await watching(image.bytes, to: manager) { [self] count in
        try await LocalImage.withArchive(of: image.name) {
          try await client.push($0.map(count), named: image.name, to: manager)
        }
      }
    }
    do {
      return try await sendLayers(without: held, to: manager)
    } catch let failure as NodeFailure where failure.code != nil && !held.isEmpty {
      // The node's layers may have been pruned meanwhile, or its store may hold them only unpacked.
      return try await sendLayers(without: [], to: manager)
    }
  }

  private func sendLayers(without held: [String], to manager: OperatorClient.Manager) async throws
    -> NodeImage
  {
    let upload = try await saved().upload(without: held)
    return try await watching(upload.bytes, to: manager) { [self] count in
      try await client.push(upload.map(count), named: image.name, isPartial: true, to: manager)
    }
  }

  private func saved() async throws -> SavedImage {
    let task = saving.withLock { [image] task in
      let started = task ?? Task { try await SavedImage(image) }
      task = started
      return started
    }
    do { return try await task.value } catch let failure as CommandFailure {
      throw NodeFailure(failure.message ?? "cannot save the image")
    }
  }

  /// Shows the progress of the chunks that pass through `count`, and ends a transfer that stalls.
  private func watching(
    _ bytes: Int64, to manager: OperatorClient.Manager,
    _ send:
      @escaping @Sendable (_ count: @escaping @Sendable (ByteBuffer) -> ByteBuffer) async throws -> NodeImage
  ) async throws -> NodeImage {
    let pulse = Pulse()
    let total = progress.sent(to: manager.name) + bytes
    let stalled = NodeFailure("no progress for \(DurationText(Self.silence))")
    return try await withDeadline(Self.silence, after: pulse, throwing: stalled) { [progress] in
      try await send { chunk in
        pulse.beat()
        progress.add(chunk.readableBytes, of: total, on: manager.name)
        return chunk
      }
    }
  }
}
