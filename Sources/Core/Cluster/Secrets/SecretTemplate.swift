import TextTemplates

/// The values of a secret or config with `template_driver: golang`: a task's placeholders, and the functions `env`,
/// `secret` and `config` (swarmkit's `template/context.go`).
struct SecretTemplate {
  private static let maximumBytes = 2 << 20

  let placeholders: TemplateContext
  let environment: [Setting]
  /// The task's files, with their content as it is stored. Nil accepts every name, to check the syntax alone.
  let files: [SecretFileContent]?

  func render(_ content: SecretContent) -> SecretContent {
    var budget = Self.maximumBytes
    let template = TextTemplate(String(decoding: content.bytes, as: UTF8.self))
    return SecretContent(Array(template.render(self, budget: &budget).utf8))
  }

  /// Why the content cannot be rendered; nil if it can. It quotes nothing, because the history shows refusals.
  func error(in content: SecretContent) -> String? {
    guard let text = String(validating: content.bytes, as: UTF8.self) else {
      return "a template must be UTF-8 text"
    }
    var budget = Self.maximumBytes
    // A template may name an optional secret in an arm that the service's environment does not choose.
    let failures = TextTemplate(text).failures(self, budget: &budget, inAllArms: files == nil)
    guard let action = failures.first else { return nil }
    guard budget >= 0 else { return "the template expands to more than \(Self.maximumBytes >> 20) MiB" }
    let start = content.bytes.firstRange(of: Array(action.utf8))?.lowerBound ?? 0
    let line = content.bytes[..<start].count { $0 == UInt8(ascii: "\n") } + 1
    let remedy =
      files == nil
      ? "variables, `range` and `with` are not supported"
      : "`secret` and `config` take the target of a text file that the service mounts"
    return "cannot evaluate the action in line \(line) of the template; \(remedy)"
  }
}

extension SecretTemplate: TemplateFields {
  func value(at path: String) -> TemplateValue? {
    files == nil && path.hasPrefix(".Service.Labels.") ? .string("") : placeholders.value(at: path)
  }

  func value(of function: String, for name: String) -> TemplateValue? {
    if function == "env" { return .string(environment[name] ?? "") }
    guard let kind = SecretID.Kind(rawValue: function) else { return nil }
    guard let files else { return .string("") }
    let target = name.hasPrefix("/") ? name : (kind == .secret ? "/run/secrets/" : "/") + name
    let file = files.first { $0.mount.id.kind == kind && $0.mount.target == target }
    return file.flatMap { String(validating: $0.content.bytes, as: UTF8.self) }.map { .string($0) }
  }
}

extension SecretContent {
  /// Why it is not a template that any service could use; nil if it is one.
  public var templateError: String? {
    SecretTemplate(placeholders: .sample(image: "", serviceLabels: []), environment: [], files: nil).error(
      in: self)
  }
}

extension SecretMap {
  /// Checks the service's templates for an imaginary task, so that no task gets a file with an action left in it.
  func checkTemplates(of service: Service) throws(SecretRefusal) {
    guard let mounts = service.template.secrets, mounts.contains(where: \.isTemplate) else { return }
    // A certificate's files have no content until it is issued.
    let files = mounts.map {
      SecretFileContent(mount: $0, content: self[$0.id]?.content(of: $0.version) ?? SecretContent([]))
    }
    let values = SecretTemplate(
      placeholders: .sample(image: service.template.image, serviceLabels: service.labels),
      environment: service.template.environment, files: files)
    for file in files where file.mount.isTemplate {
      guard let error = file.content.templateError ?? values.error(in: file.content) else { continue }
      throw SecretRefusal("service \(service.name): \(file.mount.id): \(error)")
    }
  }
}
