import TextTemplates

/// Placeholders in Docker's manner (`docker service create --help`, "Create services using templates"): each
/// stands for something that is known only when a task is placed, as in `{{.Node.Hostname}}`. Spaces inside the
/// braces are allowed. Docker's `.Node.ID` and `.Service.ID` are random; here names are identities, so they
/// are the node's and the service's name. `.Node.Address` and `.Node.Zone` are Tercet's own.
enum Placeholder: String, CaseIterable, Sendable {
  case nodeHostname = ".Node.Hostname"
  case nodeID = ".Node.ID"
  case nodeAddress = ".Node.Address"
  case nodeZone = ".Node.Zone"
  case nodeOperatingSystem = ".Node.Platform.OS"
  case nodeArchitecture = ".Node.Platform.Architecture"
  case serviceName = ".Service.Name"
  case serviceID = ".Service.ID"
  case taskSlot = ".Task.Slot"
  case taskName = ".Task.Name"
  case taskID = ".Task.ID"

  /// Whether entries below `FeatureLevel.fullStackFormat` may use it.
  fileprivate var isBasic: Bool { self != .nodeOperatingSystem && self != .nodeArchitecture }

  /// Whether the text is filled in differently for every task.
  static func differsByTask(_ text: String) -> Bool {
    TextTemplate.mayHaveActions(text) && TextTemplate(text).prints([.taskID, .taskName])
  }

  /// Whether the text is filled in differently for every service.
  static func differsByService(_ text: String) -> Bool {
    TextTemplate.mayHaveActions(text) && TextTemplate(text).prints([.serviceID, .serviceName])
  }

  func value(for task: DesiredTask, on node: NodeDescription) -> String {
    switch self {
    case .nodeHostname, .nodeID: node.name
    case .nodeAddress: node.address
    case .nodeZone: node.zone
    case .nodeOperatingSystem: node.operatingSystem
    case .nodeArchitecture: node.architecture
    case .serviceName, .serviceID: "\(task.service.stack)_\(task.service.service)"
    case .taskSlot: String(task.slot)
    case .taskName: task.containerName
    case .taskID: task.id.description
    }
  }
}

/// The values that a template can refer to.
struct TemplateContext: TemplateFields {
  let task: DesiredTask
  let node: NodeDescription
  /// `.Service.Labels`: `deploy.labels`, and the two that `docker stack deploy` adds.
  let labels: TemplateValue.Map

  init(task: DesiredTask, node: NodeDescription, image: String, serviceLabels: [Setting]) {
    self.task = task
    self.node = node
    let added = [
      Setting("com.docker.stack.image", image), Setting("com.docker.stack.namespace", task.service.stack),
    ]
    labels = TemplateValue.Map((added + serviceLabels).map { (name: $0.name, value: $0.value) })
  }

  func value(at path: String) -> TemplateValue? {
    if let placeholder = Placeholder(rawValue: path) {
      return .string(placeholder.value(for: task, on: node))
    }
    let prefix = ".Service.Labels"
    if path == prefix { return .map(labels) }
    guard path.hasPrefix(prefix + ".") else { return nil }
    return labels[String(path.dropFirst(prefix.count + 1))].map { .string($0) }
  }

  /// An imaginary task, for checking templates before any task is placed.
  static func sample(image: String, serviceLabels: [Setting]) -> TemplateContext {
    let name = String(repeating: "x", count: 63)
    let task = DesiredTask(
      id: TaskID(.max), service: ServiceName(stack: name, service: name), slot: 1, node: name, revision: 1,
      attempt: 0)
    return TemplateContext(
      task: task, node: NodeDescription(name: name, zone: name, address: "255.255.255.255"), image: image,
      serviceLabels: serviceLabels)
  }
}

extension TextTemplate {
  /// Whether the result contains the whole value of one of the placeholders.
  fileprivate func prints(_ placeholders: [Placeholder]) -> Bool {
    guard hasActions else { return false }
    let sample = TemplateContext.sample(image: "", serviceLabels: [])
    var task = sample.task
    task.service = ServiceName(stack: "\u{1}", service: "\u{2}")
    var budget = Int.max
    let text = render(
      TemplateContext(task: task, node: sample.node, image: "", serviceLabels: []), budget: &budget)
    return placeholders.contains { text.contains($0.value(for: task, on: sample.node)) }
  }
}

extension TaskTemplate {
  /// The template with its placeholders replaced, in environment values, hostname, labels' values, and mounts: their
  /// sources, targets, labels and driver options. An action that cannot be evaluated stays as it is.
  ///
  /// Docker does not expand labels, and they often hold templates for other programs. So only plain placeholders are
  /// replaced there.
  public func filled(for task: DesiredTask, on node: NodeDescription, serviceLabels: [Setting] = [])
    -> TaskTemplate
  {
    var filled = self
    var context: TemplateContext?
    var budget = Self.maximumFilledBytes
    filled.forEachTemplate { text in
      guard TextTemplate.mayHaveActions(text) else { return }
      let fields =
        context ?? TemplateContext(task: task, node: node, image: image, serviceLabels: serviceLabels)
      context = fields
      text = TextTemplate(text).render(fields, budget: &budget)
    }
    for index in labels.indices where TextTemplate.mayHaveActions(labels[index].value) {
      filled.labels[index].value = pieces(of: labels[index].value)
        .map { $0.placeholder?.value(for: task, on: node) ?? String($0.text) }.joined()
    }
    return filled
  }

  /// The limit is more than Linux passes to a process by default. It bounds the templates that
  /// `PlaceholderCheck` has not: those of older entries, and earlier revisions whose service has got larger
  /// labels since.
  private static let maximumFilledBytes = 2 << 20

  /// Checks all of the template's texts, in the order of its fields.
  public func checkPlaceholders(serviceLabels: [Setting], limit: Int = PlaceholderCheck.maximumBytes)
    -> PlaceholderCheck
  {
    var check = PlaceholderCheck(image: image, serviceLabels: serviceLabels, limit: limit)
    for text in templates { check.add(text) }
    return check
  }

  /// The parts of a text that are the same for every task.
  public static func withoutPlaceholders(_ text: String) -> String { TextTemplate(text).fixedText }

  /// Everything in braces that is refused below `FeatureLevel.fullStackFormat`.
  func placeholdersBeyondBasicSet() -> [String] {
    let braced = (templates + labels.map(\.value)).filter(TextTemplate.mayHaveActions).flatMap(pieces).filter(
      \.isBraced)
    return braced.filter { $0.placeholder?.isBasic != true }.map { String($0.text) }
  }

  /// All placeholders that are known, with their braces.
  public static var placeholders: [String] {
    Placeholder.allCases.map { "{{\($0.rawValue)}}" } + ["{{index .Service.Labels \"NAME\"}}"]
  }

  private var templates: [String] {
    var texts: [String] = []
    var copy = self
    copy.forEachTemplate { texts.append($0) }
    return texts
  }

  /// Visits all texts that Docker treats as templates.
  private mutating func forEachTemplate(_ body: (inout String) -> Void) {
    func visit(_ settings: inout [Setting]) {
      for index in settings.indices { body(&settings[index].value) }
    }
    visit(&environment)
    if var name = hostname {
      body(&name)
      hostname = name
    }
    for index in mounts.indices {
      body(&mounts[index].source)
      body(&mounts[index].target)
      if case .volume(var options) = mounts[index].kind {
        visit(&options)
        mounts[index].kind = .volume(driverOptions: options)
      }
      if var labels = mounts[index].options?.labels {
        visit(&labels)
        mounts[index].options?.labels = labels
      }
    }
  }
}

/// A part of a text: a placeholder with its braces, or the text between two placeholders.
private struct Piece {
  var text: Substring
  var isBraced = false

  var placeholder: Placeholder? {
    guard isBraced else { return nil }
    var inner = text.dropFirst(2).dropLast(2)
    while inner.first == " " { inner.removeFirst() }
    while inner.last == " " { inner.removeLast() }
    return Placeholder(rawValue: String(inner))
  }
}

/// Cuts a text at its placeholders. Of braces inside braces the innermost count; braces that are never closed
/// are text.
private func pieces(of text: String) -> [Piece] {
  let bytes = text.utf8
  var pieces: [Piece] = []
  var start = bytes.startIndex
  var open: String.Index?
  var index = start
  while index < bytes.endIndex {
    let next = bytes.index(after: index)
    if bytes[index...].starts(with: "{{".utf8) { open = index }
    if let brace = open, bytes[index...].starts(with: "}}".utf8) {
      let end = bytes.index(after: next)
      pieces.append(Piece(text: text[start..<brace]))
      pieces.append(Piece(text: text[brace..<end], isBraced: true))
      start = end
      open = nil
      index = end
    } else {
      index = next
    }
  }
  pieces.append(Piece(text: text[start...]))
  return pieces
}
