import WireFormat

/// The records of the builds that a stack's kept revisions run, oldest first.
struct StackBuilds: Hashable, Sendable {
  var records: [BuildRecord]
}

extension StackBuilds: WireRecord {
  static let blank = Self(records: [])

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &records)
  }
}

extension State {
  public func builds(ofStack stack: String) -> [BuildRecord] { stackBuilds[stack]?.records ?? [] }

  /// Nil unless the stack has built the template's image with `deploy --build`.
  public func build(of template: TaskTemplate, inStack stack: String) -> BuildRecord? {
    builds(ofStack: stack).last { $0.describes(template) }
  }

  /// Those of `ServiceMap.retainedImages` that their own stack has built.
  public var builtImages: [(stack: String, image: ImageRequest)] {
    services.retainedImages.compactMap { name, image in
      builds(ofStack: name.stack).contains { $0.describes(image) } ? (name.stack, image) : nil
    }
  }

  /// Keeps the newest record of each image that the stack's new or remembered revisions run.
  mutating func storeBuilds(of stack: Stack) {
    let known = builds(ofStack: stack.name)
    let all = known + stack.builds
    guard !all.isEmpty else { return }
    let images =
      stack.services.map { ImageRequest($0.template.image, pin: $0.template.imagePin) }
      + services.retainedImages.filter { $0.service.stack == stack.name }.map(\.image)
    let newest = images.compactMap { image in all.last { $0.describes(image) } }
    // A record that is sent again keeps its place, so that the deployment is `unchanged`.
    var kept: [BuildRecord] = []
    for record in all where newest.contains(record) && !kept.contains(record) { kept.append(record) }
    stackBuilds[stack.name] = kept.isEmpty ? nil : StackBuilds(records: kept)
  }
}
