public import Cluster
internal import Foundation
internal import Logging
internal import NIOCore
internal import Synchronization
package import Timing

// MARK: Getting the image of a task

extension DockerEngine {
  /// Makes one attempt to get a runnable image from the request's source.
  ///
  /// - Returns: `failed` after a definite answer, and `refused` if a later attempt or another node may succeed.
  public func perform(fetchImage request: ImageRequest) async -> ActionResult {
    if case .node(let sender) = request.source { return await copy(request, from: sender) }
    do {
      if request.source == .registry { try await pullUnlessHeld(request) }
      guard let held = try await heldImage(request) else { return .lacksImage }
      try held.details.requireRunnable(as: request.name)
      return .done
    } catch {
      return (error as? DockerError)?.isAboutImage == true ? .failed("\(error)") : .refused("\(error)")
    }
  }

  /// The image's details, or nil when the node has no such image.
  package func image(_ reference: String) async throws -> ImageDetails? {
    let answer = try await client.send(
      EngineRequest(.get, "/images/\(percentEncoded(reference))/json", what: "inspect the image \(reference)")
    )
    return answer.status == 404 ? nil : try answer.decode(ImageDetails.self)
  }

  /// Provides the image for work that the reconciler does not prepare: one-off containers, drills and moves
  /// of volumes.
  ///
  /// - Returns: the reference to create the container from.
  package func ensureImage(_ request: ImageRequest) async throws -> String {
    var pauses = pullPauses[...]
    while true {
      await flights.join("copy \(request.key)")
      do {
        try await pullUnlessHeld(request)
        break
      } catch DockerError.pullFailed where !pauses.isEmpty {
        try await sleep(pauses.removeFirst())
      }
    }
    guard let held = try await heldImage(request) else { throw DockerError.imageMissing(image: request.key) }
    return held.reference
  }

  private func pullUnlessHeld(_ request: ImageRequest) async throws {
    guard try await heldImage(request) == nil, request.goesByName(on: node) else { return }
    try await flights.run("image \(request.reference)") { [self] in
      try await pull(request.reference, login: request.login)
    }
  }

  /// The node's image for the request, and the reference to create a container from. An image for another platform
  /// comes last.
  func heldImage(_ request: ImageRequest) async throws -> (reference: String, details: ImageDetails)? {
    let own = request.pin?.ids[node].map { [$0] } ?? []
    let pinned = own + (request.pin?.distinctIDs ?? []).filter { !own.contains($0) }
    let named = request.goesByName(on: node) ? [request.reference] : []
    let copies = await ledger.copies(of: request.identities)
    var foreign: (reference: String, details: ImageDetails)?
    for reference in pinned.isEmpty ? named + copies : pinned + copies + named {
      guard let details = try await image(reference) else { continue }
      // Unlike the node's own build, a copy of an earlier build does not stand in for the pinned one.
      if !pinned.isEmpty, named.contains(reference), await isCopy(details.id) { continue }
      // Prefer the name while it refers to the pinned build, so that `docker ps` shows it.
      let hasName = !pinned.isEmpty && details.tags.contains(ImageName(request.name).canonical)
      let found = (reference: hasName ? request.name : reference, details: details)
      if details.isRunnable { return found }
      foreign = foreign ?? found
    }
    return foreign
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
          throw Self.refusal(image, status: 500, error, login)
        }
      }
      guard answer.isSuccess else { throw Self.refusal(image, status: answer.status, answer.reason, login) }
    }
    hasNewImages.withLock { $0 = true }
    if let pulled = try await self.image(image) {
      await ledger.record(pulled.id, name: image, isNew: !before.contains(pulled.id), isPushed: false)
    }
    logger.info(
      "pulled an image", metadata: ["image": "\(image)", "after": "\(ContinuousClock.now - started)"])
  }

  /// The digest that the image's registry has under its tag now, and the image's platforms. Docker names none for a
  /// single manifest in the OCI format.
  package func registryEntry(of image: String, login: RegistryLogin?, within limit: Duration) async throws
    -> (digest: String, platforms: [String])
  {
    let answer = try await withDeadline(limit, what: "ask the registry for \(image)") { [self] in
      try await askRegistry(for: image, login: login, within: limit)
    }
    let platforms = answer.platforms?.compactMap {
      HostPlatforms.name(system: $0.os, architecture: $0.architecture)
    }
    return (answer.descriptor.digest, platforms ?? [])
  }

  private func askRegistry(for image: String, login: RegistryLogin?, within limit: Duration) async throws
    -> DistributionAnswer
  {
    try await authenticated(for: image, login: login) { header in
      var request = EngineRequest(
        .get, "/distribution/\(percentEncoded(Self.withTag(image)))/json",
        what: "ask the registry for \(image)"
      ).timeout(limit + .seconds(1))
      request.headers = header
      let answer = try await client.send(request)
      guard answer.isSuccess else { throw Self.refusal(image, status: answer.status, answer.reason, login) }
      return try answer.decode(DistributionAnswer.self)
    }
  }

  /// Tries the stack's login, the node's own, and none: a registry refuses an expired token even for a public image.
  ///
  /// - Throws: the failure of the first attempt.
  private func authenticated<Value>(
    for image: String, login: RegistryLogin?,
    _ attempt: ([(name: String, value: String)]) async throws -> Value
  ) async throws -> Value {
    let logins = [login.flatMap(RegistryCredentials.header), credentials.header(forImage: image)]
    var first: DockerError?
    for case let header? in logins {
      do {
        return try await attempt([(name: "X-Registry-Auth", value: header)])
      } catch let error as DockerError {
        // Another login would only hang as long.
        if case .timedOut = error { throw error }
        first = first ?? error
      }
    }
    do { return try await attempt([]) } catch let error as DockerError { throw first ?? error }
  }

  /// Classifies by the engine's status alone. The wording differs between registries, image stores and versions.
  package static func refusal(_ image: String, status: Int, _ reason: String, _ login: RegistryLogin?)
    -> DockerError
  {
    // The text comes from the registry, which may echo the password.
    let reason = login.map { $0.secret.isEmpty ? reason : reason.replacing($0.secret, with: "***") } ?? reason
    return [400, 401, 403, 404].contains(status)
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
  struct Platform: Decodable { let os, architecture: String? }
  let descriptor: Descriptor
  let platforms: [Platform]?

  enum CodingKeys: String, CodingKey {
    case descriptor = "Descriptor"
    case platforms = "Platforms"
  }
}
