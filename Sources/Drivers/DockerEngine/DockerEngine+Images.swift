public import Cluster
internal import Foundation
internal import Logging
internal import NIOCore
package import Raft
internal import Synchronization

// MARK: Getting the image of a task

extension DockerEngine {
  /// Fetches an image ahead of the containers that need it.
  public func perform(fetchImage image: ImageRequest) async -> ActionResult {
    do {
      _ = try await ensureImage(image)
      return .done
    } catch {
      return (error as? DockerError)?.isFaultOfNode == true ? .refused("\(error)") : .failed("\(error)")
    }
  }

  /// Nil when the node has no such image.
  package func image(_ reference: String) async throws -> ImageDetails? {
    let answer = try await client.send(
      EngineRequest(.get, "/images/\(percentEncoded(reference))/json", what: "inspect the image \(reference)")
    )
    return answer.status == 404 ? nil : try answer.decode(ImageDetails.self)
  }

  /// Pulls the image when the node lacks it.
  ///
  /// - Returns: the reference to create the container from.
  func ensureImage(_ request: ImageRequest) async throws -> String {
    if let pin = request.pin, pin.digest == nil, let local = try await localImage(request.name, pin) {
      return local
    }
    let reference = request.reference
    if try await image(reference) == nil {
      try await flights.run("image \(reference)") { [self] in
        try await retrying(after: pullPauses, while: { $0.isTransient }) {
          try await self.pull(reference, login: request.login)
        }
      }
    }
    return reference
  }

  /// Repeats a request to a registry once after each pause.
  private func retrying<Value>(
    after pauses: [Duration], while mayPass: (DockerError) -> Bool, _ attempt: () async throws -> Value
  ) async throws -> Value {
    for pause in pauses {
      do {
        return try await attempt()
      } catch let error as DockerError where mayPass(error) {
        logger.info("a registry has failed; retrying", metadata: ["reason": "\(error)"])
        try await sleep(pause)
      }
    }
    return try await attempt()
  }

  /// Nil if the node goes by the name alone: it was not asked at the deployment, and each node has its own build.
  private func localImage(_ name: String, _ pin: ImagePin) async throws -> String? {
    let own = pin.ids[node]
    let ids = own.map { [$0] } ?? pin.distinctIDs
    // Prefer the name while it refers to the pinned build, so that `docker ps` shows it.
    if let named = try await image(name), ids.contains(named.id) { return name }
    for id in ids where try await image(id) != nil { return id }
    guard own == nil, !pin.isPushed else {
      throw DockerError.pinnedImageMissing(image: name, id: ImagePin.short(ids.first ?? ""))
    }
    return nil
  }

  /// The idle timeout of a pull. There is no total limit, because the engine discards a partial pull when its
  /// client disconnects (moby/moby#26146). It reports progress several times a second.
  private static let pullSilence = Duration.seconds(300)

  private func pull(_ image: String, login: RegistryLogin?) async throws {
    let started = ContinuousClock.now
    logger.info("pulling an image", metadata: ["image": "\(image)"])
    let before = Set(try await allImages().map(\.id))
    try await authenticated(for: image, login: login) { header in
      var request = EngineRequest(
        .post, "/images/create", query: ["fromImage": Self.withTag(image)], what: "pull the image \(image)"
      ).timeout(Self.pullSilence)
      request.headers = header
      let answer = try await client.follow(request) { line in
        // The status was sent before the pull began, so a failure arrives as a line of the body.
        if let error = try? JSONDecoder().decode(PullLine.self, from: Data(line)).failure {
          throw Self.refusal(image, error, login)
        }
      }
      guard answer.isSuccess else { throw Self.refusal(image, answer.reason, login) }
    }
    hasNewImages.withLock { $0 = true }
    if let pulled = try await self.image(image) {
      await ledger.record(pulled.id, name: image, isNew: !before.contains(pulled.id), isPushed: false)
    }
    logger.info(
      "pulled an image", metadata: ["image": "\(image)", "after": "\(ContinuousClock.now - started)"])
  }

  /// The digest that the image's registry has under its tag now.
  package func registryDigest(of image: String, login: RegistryLogin?, within limit: Duration) async throws
    -> String
  {
    // Without an answer, a deploy would keep the earlier build of the tag.
    let pauses = pullPauses.map { _ in Duration.milliseconds(1_250) }
    return try await withDeadline(limit, what: "ask the registry for \(image)") { [self] in
      try await retrying(after: pauses, while: { $0.isRegistryBusy }) {
        try await self.askRegistry(for: image, login: login, within: limit)
      }
    }
  }

  private func askRegistry(for image: String, login: RegistryLogin?, within limit: Duration) async throws
    -> String
  {
    try await authenticated(for: image, login: login) { header in
      var request = EngineRequest(
        .get, "/distribution/\(percentEncoded(Self.withTag(image)))/json",
        what: "ask the registry for \(image)"
      ).timeout(limit + .seconds(1))
      request.headers = header
      let answer = try await client.send(request)
      guard answer.isSuccess else { throw Self.refusal(image, answer.reason, login) }
      return try answer.decode(DistributionAnswer.self).descriptor.digest
    }
  }

  /// Tries the stack's login first. If the registry refuses it, as it does an expired token, tries the node's own.
  private func authenticated<Value>(
    for image: String, login: RegistryLogin?,
    _ attempt: ([(name: String, value: String)]) async throws -> Value
  ) async throws -> Value {
    let own = credentials.header(forImage: image).map { [(name: "X-Registry-Auth", value: $0)] } ?? []
    guard let header = login.flatMap(RegistryCredentials.header) else { return try await attempt(own) }
    do {
      return try await attempt([(name: "X-Registry-Auth", value: header)])
    } catch DockerError.imageNotFound where !own.isEmpty {
      return try await attempt(own)
    }
  }

  private static func refusal(_ image: String, _ reason: String, _ login: RegistryLogin?) -> DockerError {
    // The text comes from the registry, which may echo the password.
    let reason = login.map { $0.secret.isEmpty ? reason : reason.replacing($0.secret, with: "***") } ?? reason
    let lowered = reason.lowercased()
    if lowered.contains("no space left on device") {
      return .noSpace(what: "pull the image \(image)", reason: reason)
    }
    let isMissing = [
      "not found", "manifest unknown", "no such image", "access denied", "does not exist", "denied:",
      "unauthorized", "no basic auth",
    ].contains { lowered.contains($0) }
    return isMissing
      ? .imageNotFound(image: image, reason: reason) : .pullFailed(image: image, reason: reason)
  }

  /// Users mean `latest` by a name without a tag, but the engine would pull all tags.
  package static func withTag(_ image: String) -> String {
    let name = ImageName(image)
    return name.tag != nil || name.digest != nil ? image : image + ":latest"
  }
}

private struct DistributionAnswer: Decodable {
  struct Descriptor: Decodable { let digest: String }
  let descriptor: Descriptor

  enum CodingKeys: String, CodingKey { case descriptor = "Descriptor" }
}
