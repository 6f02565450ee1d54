internal import Cluster
internal import Foundation
internal import NIOHTTP1

extension JSON {
  /// Hides the values of a `TaskSpec` that may be credentials: those of the environment and of drivers' options, and
  /// likely secrets in commands.
  mutating func mask() {
    func hide(_ options: inout JSON?) {
      options = options.map { .object($0.members.mapValues { _ in .string(Masks.mask) }) }
    }
    hide(&self["LogDriver", "Options"])
    self["Networks"]?.updateItems { hide(&$0["DriverOpts"]) }
    guard var container = self["ContainerSpec"] else { return }
    // A word without a value is left out: it may be a password whose name is missing.
    let environment = container["Env"]?.texts.compactMap { Setting(assignment: $0) }
    container["Env"] = environment?.map { "\($0.name)=\(Masks.mask)" }.json
    // Stack files often interpolate one password into both the environment and a command.
    let redaction = Redaction(environment ?? [])
    func redact(_ command: inout JSON?) {
      command = command.map { redaction.apply(toCommand: $0.texts).json }
    }
    redact(&container["Command"])
    redact(&container["Args"])
    redact(&container["Healthcheck", "Test"])
    container["Mounts"]?.updateItems { hide(&$0["VolumeOptions", "DriverConfig", "Options"]) }
    self["ContainerSpec"] = container
  }

  /// The same for a `ServiceSpec`, whose labels may hold commands.
  mutating func maskService() {
    let redaction = Redaction(container?["Env"]?.texts.compactMap { Setting(assignment: $0) } ?? [])
    for label in Masks.commandLabels {
      guard let command = self["Labels", label]?.text else { continue }
      self["Labels", label] = .string(redaction.apply(toCommand: [command])[0])
    }
    self["TaskTemplate"]?.mask()
  }

  /// Masks a `PreviousSpec`. An update may have hidden a password, so it also loses the arguments and labels that the
  /// masked `Spec` lacks.
  mutating func maskService(preceding shown: JSON) {
    func hide(_ labels: inout JSON?, besides known: JSON?) {
      for (name, value) in labels?.members ?? [:] where known?[name] != value {
        labels?[name] = .string(Masks.mask)
      }
    }
    func hide(words: inout JSON?, besides known: JSON?) {
      words?.updateItems { if known?.items.contains($0) != true { $0 = .string(Masks.mask) } }
    }
    maskService()
    hide(&self["Labels"], besides: shown["Labels"])
    guard var own = container else { return }
    hide(&own["Labels"], besides: shown.container?["Labels"])
    for key in ["Command", "Args"] { hide(words: &own[key], besides: shown.container?[key]) }
    hide(words: &own["Healthcheck", "Test"], besides: shown.container?["Healthcheck", "Test"])
    container = own
  }

  /// A member of a member. Setting it adds no object on the way.
  fileprivate subscript(first: String, second: String, third: String? = nil) -> JSON? {
    get {
      guard let third else { return self[first]?[second] }
      return self[first]?[second]?[third]
    }
    set {
      if let third { self[first]?[second]?[third] = newValue } else { self[first]?[second] = newValue }
    }
  }
}

/// Puts the stored values back where a client returns masks, which it has read while it could not write. A mask
/// without a stored value is an error.
struct Masks {
  static let mask = "***"
  static let commandLabels = UpdateCommands.Stage.allCases.map(\.label)

  let state: State
  /// The service that is updated.
  let service: Service?
  private var stored: TaskTemplate? { service?.template }

  func restore(in specification: inout JSON) throws(APIError) {
    for label in Self.commandLabels {
      guard let given = specification["Labels", label]?.text, given != service?.labels[label] else {
        continue
      }
      let restored = try restore([given], from: service?.labels[label].map { [$0] }, in: "Labels: \(label)")
      specification["Labels", label] = .string(restored[0])
    }
    guard var task = specification["TaskTemplate"], var container = task["ContainerSpec"] else { return }
    try restore(&task["LogDriver", "Options"], from: stored?.logging?.options, in: "LogDriver.Options")
    try container["Env"]?.updateItems { entry throws(APIError) in
      guard let setting = Setting(assignment: entry.text ?? ""), setting.value == Self.mask else { return }
      let known = try value(of: setting.name, in: stored?.environment, field: "Env")
      entry = .string("\(setting.name)=\(known)")
    }
    try restore(&container["Command"], command: stored?.entrypoint, in: "Command")
    try restore(&container["Args"], command: stored?.command, in: "Args")
    try restore(&container["Healthcheck", "Test"], command: stored?.healthcheck?.test, in: "Healthcheck.Test")
    try container["Mounts"]?.updateItems { mount throws(APIError) in
      var known: [Setting] = []
      for own in stored?.mounts ?? [] where own.source == mount["Source"]?.text {
        if case .volume(let options) = own.kind { known += options }
      }
      try restore(&mount["VolumeOptions", "DriverConfig", "Options"], from: known, in: "DriverConfig.Options")
    }
    task["ContainerSpec"] = container
    specification["TaskTemplate"] = task
  }

  private func restore(_ options: inout JSON?, from settings: [Setting]?, in field: String) throws(APIError) {
    for (name, text) in options?.dictionary ?? [:] where text == Self.mask {
      options?[name] = .string(try value(of: name, in: settings, field: field))
    }
  }

  private func value(of name: String, in settings: [Setting]?, field: String) throws(APIError) -> String {
    guard let value = settings?[name] else { throw Self.refusal(of: "\(field): \(name.prefix(100))") }
    return value
  }

  private func restore(_ words: inout JSON?, command: [String]?, in field: String) throws(APIError) {
    guard let given = words?.texts, given != command else { return }
    words = try restore(given, from: command, in: field).json
  }

  /// A command may have asterisks of its own, so an argument is refused only if they are likely to be a mask.
  private func restore(_ words: [String], from command: [String]?, in field: String) throws(APIError)
    -> [String]
  {
    let command = command ?? []
    let shown = Redaction(stored?.environment ?? []).apply(toCommand: command)
    if words == shown { return command }
    var result = words
    for (place, word) in words.enumerated() where word.contains(Self.mask) {
      var matches = shown.indices.filter { shown[$0] == word || command[$0] == word }
      // `--password *** --token ***`: the preceding argument tells them apart.
      if matches.count > 1, place > 0 { matches.removeAll { $0 == 0 || shown[$0 - 1] != words[place - 1] } }
      let values = Set(matches.map { command[$0] })
      if values.count == 1, let value = values.first {
        result[place] = value
      } else if shown != command || isLikelyMasked(word) {
        throw Self.refusal(of: "\(field)[\(place)]")
      }
    }
    return result
  }

  /// Whether it has the form of a masked secret, or was copied from another service.
  private func isLikelyMasked(_ word: String) -> Bool {
    if word == Self.mask || word.contains("=\(Self.mask)") || word.contains(":\(Self.mask)@") { return true }
    for template in state.services.values.map(\.specification.template) {
      for command in [template.entrypoint, template.command, template.healthcheck?.test] {
        guard let command, !command.contains(word) else { continue }
        if Redaction(template.environment).apply(toCommand: command).contains(word) { return true }
      }
    }
    return false
  }

  private static func refusal(of subject: String) -> APIError {
    APIError(
      .badRequest,
      "\(subject) holds the mask \(mask), and the service has no value to put back; send the real value")
  }
}
