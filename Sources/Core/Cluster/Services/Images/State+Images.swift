// MARK: Images of services

extension PlanningState {
  /// The login that a stack was deployed with for an image's registry.
  public func login(forImage image: String, ofStack stack: String) -> RegistryLogin? {
    guard let stored = registryLogins[stack] else { return nil }
    let registry = ImageName(image).registry
    return stored.logins.first { $0.registry == registry }
  }

  /// The image of a service's current revision.
  public func imageRequest(of name: ServiceName) -> ImageRequest? {
    services[name].map { service in
      let template = service.specification.template
      return ImageRequest(
        template.image, pin: template.imagePin, login: login(forImage: template.image, ofStack: name.stack))
    }
  }

}

extension State {
  public func logins(ofStack stack: String) -> [RegistryLogin] { registryLogins[stack]?.logins ?? [] }

  func imageRefusal(of stack: Stack) -> String? {
    let pins =
      stack.services.map { ($0.name, $0.template.imagePin) }
      + (stack.images?.adoptions ?? []).map { ($0.service, $0.pin) }
    if let (service, _) = pins.first(where: { $0.1?.isValid == false }) {
      return "service \(service): its image is pinned to an invalid digest"
    }
    if let limit = stack.builds.lazy.compactMap(\.exceededLimit).first { return limit }
    let oversized = stack.images?.logins.first {
      $0.registry.utf8.count + $0.username.utf8.count + $0.secret.utf8.count > RegistryLogin.maximumBytes
    }
    return oversized.map { _ in "a registry login may have at most \(RegistryLogin.maximumBytes >> 10) KiB" }
  }

  /// The first step of a deployment: stores its logins and builds, and adopts its pins. An adoption alone leaves the
  /// deployment `unchanged`: it only records the image that runs already.
  ///
  /// - Returns: the stack to deploy. A service without a pin that is otherwise unchanged keeps the deployed pin, so
  ///   that a client that resolves no tags restarts nothing.
  mutating func takeImages(of stack: Stack) -> Stack {
    for adoption in stack.images?.adoptions ?? [] {
      services.update(ServiceName(stack: stack.name, service: adoption.service)) { $0.adopt(adoption) }
    }
    storeLogins(of: stack)
    storeBuilds(of: stack)
    var stack = stack
    for (place, service) in stack.services.enumerated() where service.template.imagePin == nil {
      let deployed = services[ServiceName(stack: stack.name, service: service.name)]?.specification.template
      if let deployed, deployed.isSameBesidesPin(as: service.template) {
        stack.services[place].template = deployed
      }
    }
    return stack
  }

  /// Keeps one login for each registry that the stack's new or remembered revisions use.
  private mutating func storeLogins(of stack: Stack) {
    let offered = (stack.images?.logins ?? []) + logins(ofStack: stack.name)
    guard !offered.isEmpty else { return }
    let images =
      stack.services.map(\.template.image)
      + services.retainedImages.filter { $0.service.stack == stack.name }.map(\.image.name)
    let kept = Set(images.map { ImageName($0).registry }).sorted().compactMap { registry in
      offered.first { $0.registry == registry }
    }
    registryLogins[stack.name] = kept.isEmpty ? nil : StackLogins(logins: kept)
  }
}

extension ServiceState {
  fileprivate mutating func adopt(_ adoption: PinAdoption) {
    let template = specification.template
    guard template.image == adoption.image, template.imagePin == adoption.replacing else { return }
    specification.template.imagePin = adoption.pin
    // A restart leaves an equal revision behind, which must not become one to roll back to.
    for place in revisions.indices where revisions[place].template == template {
      revisions[place].template.imagePin = adoption.pin
    }
  }
}

extension Stack {
  /// For another cluster: digests hold there too, but its nodes have their own builds.
  public var withoutLocalPins: Stack {
    var stack = self
    for place in services.indices where services[place].template.imagePin?.digest == nil {
      stack.services[place].template.imagePin = nil
    }
    return stack
  }
}
