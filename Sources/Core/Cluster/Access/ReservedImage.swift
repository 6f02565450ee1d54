import WireFormat

/// An image's name under which a plain deployer may not push, because a stack runs that name with rights that such a
/// deployer cannot give to a program.
struct ReservedImage: Hashable, Comparable, Sendable {
  /// The image's name, in the form of `ImageName.canonical`.
  var name: String
  var stack: String

  static func < (left: Self, right: Self) -> Bool { (left.name, left.stack) < (right.name, right.stack) }
}

extension State {
  /// The recorded names, and those of all versions that can come to run. A worker cannot derive them from its part of
  /// the state, and gets this list as its record.
  var allReservedImages: [ReservedImage] {
    let present = stacks.flatMap { reservedImages(inStack: $0) { _ in true } }
    return Set(reservedImages + present).sorted()
  }

  /// Records the declared names after an intent that was not refused. A plain deployer can remove a privileged service,
  /// and the admin's next deploy would then resolve its name again. So that deployer's commands release no name.
  mutating func recordReservedImages(after proposal: Proposal) {
    let changed: [String]
    switch proposal.intent {
    case .deploy(let stack): changed = [stack.name]
    case .remove(let stack): changed = [stack]
    case .edit(let edit): changed = edit.deployedStack.map { [$0] } ?? []
    default: return
    }
    let grant = proposal.operatorName.flatMap { access.operators[$0]?.grant } ?? .admin
    recordReservedImages(of: changed, by: grant)
  }

  mutating func recordReservedImages(of changed: [String], by grant: Grant) {
    let kept = reservedImages.filter { !grant.mayUseHostPrivileges || !changed.contains($0.stack) }
    let declared = changed.flatMap { reservedImages(inStack: $0) { $0.cause == .declared } }
    let images = Set(kept + declared).sorted()
    if images != reservedImages { reservedImages = images }
  }

  /// A plain deployer cannot push outside `ImageName.buildRegistry` anyway.
  private func reservedImages(inStack stack: String, where counts: (RunnableVersion) -> Bool)
    -> [ReservedImage]
  {
    let hasBuilds = services.contains { name, service in
      name.stack == stack
        && service.revisions.contains { $0.template.image.hasPrefix(ImageName.buildRegistry) }
    }
    guard hasBuilds else { return [] }
    let candidates = runnableVersions(inStack: stack).filter {
      counts($0) && $0.replaceableImage?.registry == ImageName.buildRegistry
    }
    guard !candidates.isEmpty else { return [] }
    let reach = Reach(of: stack, in: self)
    return candidates.filter { version in
      reach.items(of: version).contains { item in
        switch item.effect {
        case .hostPrivilege, .writesSwarmAPI: true
        case .lendsSecret(let id):
          secrets[id]?.stack != stack && !reach.desired.contains { $0.effect == .readsSecret(id) }
        default: false
        }
      }
    }
    .compactMap { version in version.replaceableImage.map { ReservedImage(name: $0.canonical, stack: stack) }
    }
  }
}

extension ReservedImage: WireRecord {
  static let blank = Self(name: "", stack: "")

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &stack)
  }
}
