import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Support

/// How `deploy` and `plan` resolve the images of a stack.
struct ImageOptions: ParsableArguments {
  enum Resolution: String, ExpressibleByArgument, CaseIterable {
    case always, changed, never
  }

  @Option(
    help: ArgumentHelp("Which image tags to resolve to their current build.", valueName: "which"))
  var resolveImage = Resolution.always

  @Flag(help: "Use your `docker login` for the stack's registries; `deploy` stores it in the cluster.")
  var withRegistryAuth = false

  @Flag(
    help: "Build the services that have `build` with your Docker; `deploy` sends the images to the nodes.")
  var build = false

  /// Without an answer of the registry, a deploy is refused.
  private static let registryPatience = Swift.Duration.seconds(5)

  /// A stack with its images pinned.
  struct Resolved {
    /// The stack, without logins.
    var stack: Stack
    /// The deployed stack, with the pins that the deployment records without a restart.
    var deployed: Stack?
    var logins: [RegistryLogin] = []

    var deployment: Stack {
      guard !logins.isEmpty else { return stack }
      var stack = stack
      stack.images = stack.images ?? StackImages()
      stack.images?.logins = logins
      return stack
    }
  }

  /// Asks the nodes, and through them the registries. Warnings go to standard error.
  ///
  /// - Parameter buildable: the services that have `build` and `image`, and were not built.
  func resolve(_ stack: Stack, buildable: [String], _ client: OperatorClient) async throws -> Resolved {
    let deployed = try await client.stack(named: stack.name)
    let nodes = try await client.nodes()
    let logins = withRegistryAuth ? try await logins(for: stack) : []
    var pinning = ImagePinning(
      stack: stack, deployed: deployed, resolution: resolveImage, buildable: buildable)
    let engines = EngineNodes(nodes, client)
    if !(pinning.images + pinning.immutableImages).isEmpty { await ask(engines, for: &pinning, logins) }
    pinning.pin()
    let platforms = PlatformCheck(pinning)
    let refusals = pinning.refusals + platforms.refusals
    guard refusals.isEmpty else {
      throw CommandFailure(.error, "nothing was changed: \(refusals.joined(separator: "\n  "))")
    }
    StandardError.warn(pinning.warnings + platforms.warnings.map { DeployWarning(.taskMayWait, $0) })
    return Resolved(stack: pinning.stack, deployed: pinning.deployed, logins: logins)
  }

  private func ask(_ engines: EngineNodes, for pinning: inout ImagePinning, _ logins: [RegistryLogin]) async {
    let client = engines.client
    let stack = pinning.stack.name
    let constraints = Dictionary(pinning.stack.services.map { ($0.name, $0.placement.constraints) }) { $1 }
    let query = ImageQuery(
      images: pinning.images + pinning.immutableImages, stack: stack, constraints: constraints)
    let (answers, failures) = await engines.ask { try await client.images(query, at: $0) }
    pinning.nodes = answers.map(\.value)
    pinning.silentNodes = failures.map(\.node)
    // A second node may reach a registry that the first does not.
    let askers = answers.prefix(2).map(\.manager)
    let deadline = ContinuousClock.now + Self.registryPatience
    var open = pinning.registryImages + pinning.immutableImages.filter { ImageName($0).digest != nil }
    repeat {
      let replies = await digests(of: open, stack: stack, logins, askers, client)
      pinning.digests.merge(replies) { $1 }
      open = pinning.unansweredImages
      guard !open.isEmpty, ContinuousClock.now < deadline else { break }
    } while await pause(for: .milliseconds(1_250))
    let verified = await digests(of: pinning.unverifiedReferences, stack: stack, logins, askers, client)
    pinning.digests.merge(verified) { $1 }
  }

  private func digests(
    of images: [String], stack: String, _ logins: [RegistryLogin], _ askers: [OperatorClient.Manager],
    _ client: OperatorClient
  ) async -> [String: DigestReply] {
    await withTaskGroup(of: (String, DigestReply).self) { group in
      for image in images {
        let login = logins.first { $0.registry == ImageName(image).registry }
        group.addTask {
          var reply = DigestReply()
          for manager in askers where reply.digest == nil {
            do {
              reply = try await client.digest(
                DigestQuery(image: image, stack: stack, login: login), at: manager)
            } catch {
              reply = DigestReply(failure: "node \(manager.name): \(error)")
            }
          }
          return (image, reply)
        }
      }
      return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
    }
  }

  private func logins(for stack: Stack) async throws -> [RegistryLogin] {
    let store = try DockerLogins(environment: ProcessInfo.processInfo.environment)
    var logins: [RegistryLogin] = []
    for registry in Set(stack.services.map { ImageName($0.template.image).registry }).sorted() {
      if let login = try await store.login(for: registry) { logins.append(login) }
    }
    if logins.isEmpty {
      StandardError.warn(
        .failsVisibly, "\(store.file) has no login for the stack's registries; run `docker login`")
    }
    return logins
  }
}
