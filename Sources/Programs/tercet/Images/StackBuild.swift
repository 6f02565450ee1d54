import APIClient
import APIDocuments
import Cluster
import StackFile

/// Pins the services that have `build` to their images: new builds with `--build`, otherwise the deployed ones.
struct StackBuild {
  /// An image for one architecture, and the nodes that get it.
  private typealias Variant = (image: LocalImage, engines: EngineNodes)

  private var stack: Stack
  private var deployed: Stack?
  private var variants: [Variant] = []
  /// The build records, without their IDs.
  private var records: [BuildRecord] = []

  /// Builds the images, and changes nothing on the nodes.
  ///
  /// - Parameter images: those that the nodes are to get; nil for all.
  /// - Throws: `CommandFailure`.
  init(
    _ stack: Stack, from files: StackFile.Contents, only images: Set<String>? = nil, _ client: OperatorClient
  ) async throws {
    self.stack = stack
    guard !files.builds.isEmpty || !files.unbuiltServices.isEmpty else { return }
    deployed = try await client.stack(named: stack.name)
    try keepDeployedBuilds(of: files.unbuiltServices)
    let nodes = try await client.nodes()
    let order = try BuildOrder(files)
    let desired = images ?? Set(files.builds.values.map(\.image))
    var receivers: [String: [String: EngineNodes]] = [:]
    for docker in order.builds(for: desired) {
      try docker.checkFiles()
      guard desired.contains(docker.build.image) else { continue }
      for (architecture, engines) in try await targets(of: docker, among: EngineNodes(nodes, client)) {
        receivers[architecture, default: [:]][docker.build.image] = engines
      }
      records.append(await docker.record())
    }
    // An image's name stands for the architecture that was built last, and later builds read the image by its name.
    for (architecture, engines) in receivers.sorted(by: { $0.key < $1.key }) {
      for docker in order.builds(for: Set(engines.keys)) {
        let image = try await docker.run(for: architecture)
        if let own = engines[docker.build.image] { variants.append((image, own)) }
      }
    }
  }

  /// Sends the images to the nodes. The returned stack has the builds' records.
  ///
  /// - Throws: `CommandFailure` if an image has reached no node from which the others can copy it.
  func push(isSilent: Bool) async throws -> (stack: Stack, reports: [ImagePush.Report]) {
    var reports: [ImagePush.Report] = []
    for (image, engines) in variants {
      Interrupt.announce("nothing was deployed; some nodes may have the new images")
      let report = await ImagePush(image, builtBy: stack.name, to: engines, isSilent: isSilent).run()
      // A manager copies no image from a worker.
      let managers = engines.nodes.filter { $0.isWorker != true }
      let (sources, kind) = managers.isEmpty ? (engines.nodes, "node") : (managers, "manager")
      if sources.map(\.name).allSatisfy(report.failures.map(\.node).contains) {
        try EngineNodes.check(report.failures, "nothing was deployed: \(image.name) has reached no \(kind)")
      }
      let sequel =
        managers.isEmpty ? "deploy with --build again when it works" : "it will copy the image from a manager"
      for (node, failure) in report.failures {
        StandardError.warn(
          .nodeNotReady, "node \(node) did not get \(image.name) (\(failure)); \(sequel)"
        )
      }
      reports.append(report)
    }
    let ids = reports.map { $0.nodes.compactMap { node in node.id.map { Setting(node.node, $0) } } }
    var result = pinned(to: ids)
    result.builds = records.compactMap { record in
      guard let pin = result.services.first(where: { $0.runs(record.image) })?.template.imagePin else {
        return nil
      }
      var record = record
      record.ids = pin.distinctIDs
      return record
    }
    return (result, reports)
  }

  /// The stack that `push` would return. The local ID stands for an image that a node lacks.
  func planned() async -> Stack {
    var ids: [[Setting]] = []
    for (image, engines) in variants {
      let (copies, _) = await engines.ask { try await image.find(at: $0, engines.client).copy }
      ids.append(copies.map { Setting($0.manager.name, ($0.value ?? image.build).id) })
    }
    return pinned(to: ids)
  }

  /// The deployed pin if it stands for the same images, even though nodes have come or gone; otherwise a new one.
  ///
  /// - Parameter variants: for each architecture, the image's IDs by node.
  static func pin(_ variants: [[Setting]], deployed: ImagePin?) -> ImagePin {
    let new = ImagePin(ids: variants.flatMap(\.self), isPushed: true)
    guard let deployed, new.ids.allSatisfy({ deployed.ids[$0.name] ?? $0.value == $0.value }),
      variants.allSatisfy({ $0.contains { deployed.distinctIDs.contains($0.value) } })
    else { return new }
    return deployed
  }

  /// - Parameter ids: in the order of `variants`.
  private func pinned(to ids: [[Setting]]) -> Stack {
    var stack = stack
    for (place, service) in stack.services.enumerated() {
      let own = zip(variants, ids).filter { service.runs($0.0.image.name) }.map(\.1)
      guard !own.isEmpty else { continue }
      stack.services[place].template.imagePin = Self.pin(
        own, deployed: deployedTemplate(of: service)?.imagePin)
    }
    return stack
  }

  private mutating func keepDeployedBuilds(of names: [String]) throws {
    for (place, service) in stack.services.enumerated() where names.contains(service.name) {
      let name = "\(stack.name)/\(service.name)"
      guard let template = deployedTemplate(of: service) else {
        throw CommandFailure(
          .error,
          "nothing was changed: \(name) has `build` and no `image`, and is not built yet; pass --build")
      }
      stack.services[place].template.imagePin = template.imagePin
      StandardError.warn(.imageChoice, "\(name) keeps its deployed image; to build it again, pass --build")
    }
  }

  private func deployedTemplate(of service: Service) -> TaskTemplate? {
    deployed?.services.first { $0.name == service.name && $0.template.image == service.template.image }?
      .template
  }

  /// The nodes that get the image, by architecture. They are asked first, so that a refusal costs no build.
  private func targets(of docker: DockerBuild, among all: EngineNodes) async throws -> [String: EngineNodes] {
    let image = docker.build.image
    let engines = all.holders(for: stack.services.filter { $0.runs(image) })
    guard !engines.nodes.isEmpty else {
      throw docker.failure("no node with Docker fits its constraints; see `tercet node ls`")
    }
    let (answers, failures) = await engines.ask {
      try await all.client.heldLayers(among: [], of: image, at: $0)
    }
    if let refusal = failures.first(where: { $0.failure.code == .forbidden }) {
      throw docker.failure("\(refusal.failure)")
    }
    if answers.isEmpty {
      try EngineNodes.check(failures, "nothing was changed: no node that may run \(docker.service) answers")
    }
    var targets: [String: EngineNodes] = [:]
    for architecture in Set(engines.nodes.compactMap(\.imageArchitecture)) {
      let group = engines.filter { $0.imageArchitecture == architecture }
      if group.nodes.contains(where: { node in answers.contains { $0.manager.name == node.name } }) {
        targets[architecture] = group
      } else {
        StandardError.warn(
          .nodeNotReady,
          "no \(architecture) node answers, so \(image) is not built for them; "
            + "deploy with --build again when one is back")
      }
    }
    return targets
  }
}

extension EngineNodes {
  /// The nodes that may run one of the services, and the managers from which a successor of such a node can copy their image.
  fileprivate func holders(for services: [Service]) -> EngineNodes {
    let fitting = nodes.filter { node in services.contains { node.satisfies($0.placement.constraints) } }
    return filter { node in
      fitting.contains {
        $0.name == node.name || node.isWorker != true && $0.architecture == node.architecture
      }
    }
  }
}

extension Service {
  /// - Parameter image: as `ImageName.canonical`.
  func runs(_ image: String) -> Bool { ImageName(template.image).canonical == image }
}
