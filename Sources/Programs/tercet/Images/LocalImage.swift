import APIClient
import APIDocuments
import Cluster
import Foundation
import ImageFingerprint
import NIOCore
import ProgramRunner
import Subprocess
import SystemPackage

/// An image in the operator's own Docker engine. Docker's CLI reads it, so `DOCKER_HOST` and contexts apply.
struct LocalImage: Sendable {
  /// The image's name, with its tag: without one, `docker save` would write all tags.
  var name: String
  /// The build, for comparison with the nodes' images.
  let build: NodeImage
  /// The approximate size of the archive.
  let bytes: Int64
  /// The architecture, such as `amd64`.
  let architecture: String?
  /// The digests of the uncompressed layers, lowest first.
  let layers: [String]

  private struct Details: Decodable {
    let id: String
    let bytes: Int64?
    let architecture: String?

    enum CodingKeys: String, CodingKey {
      case id = "Id"
      case bytes = "Size"
      case architecture = "Architecture"
    }
  }

  /// - Throws: `CommandFailure`.
  init(named text: String) async throws {
    let parsed = ImageName(text)
    guard !parsed.isImmutable else {
      throw CommandFailure(
        .error, "an image is pushed by its tag, not its digest or ID; run `docker tag` first")
    }
    name = parsed.canonical
    let inspect = Program(["docker", "image", "inspect", "--", name])
    guard let ending = try? await inspect.run(outputLimit: 16 << 20, errorLimit: 1 << 16)
    else { throw CommandFailure(.error, "cannot run `docker`, which reads the image; install Docker's CLI") }
    let output = Data(ending.output)
    guard ending.code == 0, let details = try? JSONDecoder().decode([Details].self, from: output).first
    else {
      throw CommandFailure(
        .error,
        "cannot read the local image \(name) (\(Self.reason(ending.error))); see `docker image ls`")
    }
    let fingerprint = try? JSONDecoder().decode([ImageFingerprint].self, from: output).first
    build = NodeImage(id: details.id, fingerprint: fingerprint?.value)
    architecture = details.architecture
    layers = fingerprint?.layers ?? []
    bytes = details.bytes ?? 0
  }

  /// Asks a node for its copy of this build under the same name, and for the layers that it need not be sent.
  func find(at manager: OperatorClient.Manager, _ client: OperatorClient) async throws -> (
    copy: NodeImage?, layers: [String]
  ) {
    let reply = try await client.heldLayers(among: layers, of: name, at: manager)
    return (reply.image?.isSameBuild(as: build) == true ? reply.image : nil, reply.layers)
  }

  /// Runs `docker save` while `body` reads its output.
  static func withArchive<Value: Sendable>(
    of name: String,
    _ body: (AsyncMapSequence<SubprocessOutputSequence, ByteBuffer>) async throws -> Value
  ) async throws -> Value {
    var failure: (any Error)?
    let result = try await Subprocess.run(
      .name("docker"), arguments: ["save", "--", name], input: .none, output: .sequence,
      error: .string(limit: 1 << 16)
    ) { execution -> Value? in
      do {
        return try await body(execution.standardOutput.map { $0.withUnsafeBytes { ByteBuffer(bytes: $0) } })
      } catch {
        failure = error
        // The process may have ended already.
        try? execution.send(signal: .kill)
        return nil
      }
    }
    if let value = result.closureResult { return value }
    // If `docker save` failed, the node saw only a truncated archive.
    if let failure, result.standardError.isEmpty { throw failure }
    throw NodeFailure("`docker save` failed: \(Self.reason(result.standardError))")
  }

  private static func reason(_ errors: String) -> Substring {
    errors.split(separator: "\n").last ?? "no reason given"
  }
}
