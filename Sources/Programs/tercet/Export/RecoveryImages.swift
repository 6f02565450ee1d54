import APIClient
import APIDocuments
import Cluster
import StackFile

/// The images of an export that came from no registry. A node that lacks one would pull its name from a registry, and
/// give the stack's secrets to what it finds.
struct RecoveryImages {
  /// The export's stacks. A service is pinned to such an image once the nodes have it, so later nodes copy it.
  private(set) var stacks: [Stack]
  private let local: [String]
  private let client: OperatorClient

  init(of export: ClusterExport, _ client: OperatorClient) async throws {
    stacks = export.stacks
    local = export.localImages
    self.client = client
    let engines = EngineNodes(try await client.nodes(), client)
    for (place, stack) in stacks.enumerated() where !missing(in: stack).isEmpty {
      let deployed = try await client.stack(named: stack.name)
      let query = ImageQuery(images: missing(in: stack), stack: stack.name)
      let (answers, _) = await engines.ask { try await client.images(query, at: $0) }
      for (number, service) in stack.services.enumerated() where isMissing(service) {
        let image = service.template.image
        let running = deployed?.services.first { $0.name == service.name && $0.template.image == image }
        let copies = answers.compactMap { answer in answer.value.named[image].map { (answer.value.node, $0) }
        }
        // Stacks that share a name have each had their own build.
        let isAnothers =
          stack.builds.contains { service.runs($0.image) } && copies.contains { $1.isForeignBuild ?? false }
        if let pin = running?.template.imagePin, pin.digest == nil {
          stacks[place].services[number].template.imagePin = pin
        } else if !copies.isEmpty, copies.count == answers.count, !isAnothers {
          stacks[place].services[number].template.imagePin = ImagePin(
            ids: copies.map { Setting($0, $1.id) }, isPushed: copies.contains { $1.isPushed })
        }
      }
    }
  }

  /// The missing images, sorted.
  var missing: [String] { Set(stacks.flatMap(missing(in:))).sorted() }

  /// The deployed builds of an image, such as `shop: commit 3f1c07a9, target production`.
  func deployedBuilds(of image: String) -> [String] {
    stacks.filter { missing(in: $0).contains(image) }.flatMap { stack in
      stack.builds.filter { $0.image == ImageName(image).canonical }.compactMap { record in
        record.outline.map { "\(stack.name): \($0)" }
      }
    }
  }

  /// Reads the builds of the missing images, and compares them with the deployed ones.
  ///
  /// - Returns: the builds by stack.
  /// - Throws: `CommandFailure` if the files do not cover all missing images, or would build others.
  func builds(_ options: RebuildOptions) async throws -> [String: StackFile.Contents] {
    let incomplete = stacks.filter { !missing(in: $0).isEmpty }
    let files = try options.read(for: incomplete, among: stacks.map(\.name))
    try check(
      except: files, remedy: "name the stack file that builds them with --build, or run `tercet image push`")
    var comparison = BuildComparison()
    for stack in incomplete {
      guard let contents = files[stack.name] else { continue }
      let builds = try BuildOrder(contents).builds(for: missingNames(in: stack))
      for deployed in stack.builds {
        guard let docker = builds.first(where: { $0.build.image == deployed.image }) else { continue }
        try docker.checkFiles()
        comparison.add(await docker.record(), deployed: deployed, of: docker.service)
      }
    }
    for warning in try comparison.warnings(acceptingChanges: options.acceptsChanges) {
      StandardError.line("tercet: warning: \(warning)")
    }
    return files
  }

  /// Builds the missing images, and sends them to the nodes.
  ///
  /// - Throws: `CommandFailure`, before any build if `builds` refuses the files.
  mutating func build(_ options: RebuildOptions, isSilent: Bool) async throws {
    let files = try await builds(options)
    for (place, stack) in stacks.enumerated() {
      guard let contents = files[stack.name] else { continue }
      let built = try await StackBuild(
        stack.placedByPlatformOnly, from: contents, only: missingNames(in: stack), client
      ).push(isSilent: isSilent).stack
      // The cluster keeps the last record of each image that runs.
      stacks[place].builds += built.builds
      for (number, service) in stack.services.enumerated() where isMissing(service) {
        stacks[place].services[number].template.imagePin = built.services[number].template.imagePin
      }
    }
  }

  /// - Parameter files: by stack. Their builds count as present.
  /// - Throws: `CommandFailure` that names all missing images.
  func check(except files: [String: StackFile.Contents] = [:], remedy: String = "run `tercet image push`")
    throws
  {
    let lines = stacks.compactMap { stack -> String? in
      let built = files[stack.name]?.builds.values.map(\.image) ?? []
      let images = missing(in: stack).filter { !built.contains(ImageName($0).canonical) }
      guard !images.isEmpty else { return nil }
      return
        "stack \(stack.name) needs images that came from no registry; \(remedy) for \(images.joined(separator: ", "))"
    }
    guard lines.isEmpty else {
      throw CommandFailure(.error, "nothing was changed: " + lines.joined(separator: "\n"))
    }
  }

  private func missing(in stack: Stack) -> [String] {
    Set(stack.services.filter(isMissing).map(\.template.image)).sorted()
  }

  /// The names of the stack's missing images, in the form of `ImageName.canonical`.
  private func missingNames(in stack: Stack) -> Set<String> {
    Set(missing(in: stack).map { ImageName($0).canonical })
  }

  private func isMissing(_ service: Service) -> Bool {
    service.template.imagePin == nil && local.contains(service.template.image)
  }
}

extension Stack {
  /// The new nodes have no labels yet, and some of them may come later.
  fileprivate var placedByPlatformOnly: Stack {
    var stack = self
    for place in services.indices {
      stack.services[place].placement.constraints.removeAll { $0.attribute != .architecture }
    }
    return stack
  }
}
