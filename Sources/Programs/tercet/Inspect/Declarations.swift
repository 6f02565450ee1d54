import Cluster
import YAMLReader

/// The top-level networks, volumes, secrets and configs of a written stack file. The cluster stores only their full
/// names, so each gets its key when it is first used.
final class Declarations {
  /// The keys of one top-level section.
  private struct Section<Item: Hashable> {
    private(set) var entries: [(key: String, item: Item)] = []
    private var keys: Set<String> = []
    private var firstKeys: [Item: String] = [:]

    mutating func add(_ item: Item, as key: String) {
      guard keys.insert(key).inserted else { return }
      entries.append((key, item))
      if firstKeys[item] == nil { firstKeys[item] = key }
    }

    mutating func key(for item: Item, named name: String, inStack stack: String) -> String {
      if let known = firstKeys[item] { return known }
      let short = String(name.trimmingPrefix(stack + "_"))
      // A key that begins with `x-` would be an extension.
      let stem = isValidName(short) && !short.hasPrefix("x-") ? short : "unnamed"
      let key = stem.unique { keys.contains($0) }
      add(item, as: key)
      return key
    }
  }

  /// The parts of a mount that come from its volume's definition.
  private struct Volume: Hashable {
    let source: String
    var driver: String?
    var driverOptions: [Setting] = []
    var labels: [Setting] = []

    init(source: String) { self.source = source }

    init(_ mount: Mount) {
      source = mount.source
      driver = mount.options?.driver
      labels = mount.options?.labels ?? []
      if case .volume(let options) = mount.kind { driverOptions = options }
    }
  }

  private let stack: Stack
  private let hidden: HiddenValues
  private var networks = Section<String>()
  private var volumes = Section<Volume>()
  private var secrets: [SecretID.Kind: Section<String>] = [:]

  init(of stack: Stack, hidden: HiddenValues) {
    self.stack = stack
    self.hidden = hidden
    networks.add(defaultNetwork, as: "default")
    let mounts = Dictionary(grouping: stack.services.flatMap(\.template.mounts), by: \.source)
    let declared =
      (stack.volumes ?? []).map { ($0.name, $0.source) }
      + (stack.sharedVolumes ?? []).map { ($0.name, $0.source) }
    for (key, source) in declared {
      volumes.add(mounts[source]?.first.map { Volume($0) } ?? Volume(source: source), as: key)
    }
    for id in stack.certificateFiles { declare(id, as: String(id.name.dropFirst(stack.name.count + 1))) }
    for service in stack.services { declareSecrets(inLabelsOf: service) }
    for secret in stack.secrets ?? [] { _ = key(for: secret.id) }
  }

  var defaultNetwork: String { "\(stack.name)_default" }

  func key(forNetwork name: String) -> String { networks.key(for: name, named: name, inStack: stack.name) }

  func key(forVolumeOf mount: Mount) -> String {
    volumes.key(for: Volume(mount), named: mount.source, inStack: stack.name)
  }

  func key(for id: SecretID) -> String {
    secrets[id.kind, default: Section()].key(for: id.name, named: id.name, inStack: stack.name)
  }

  /// - Parameter name: a full name.
  func reference(to kind: SecretID.Kind, _ name: String?) -> YAMLValue? {
    .text(name.map { key(for: SecretID(kind, $0)) })
  }

  private func declare(_ id: SecretID, as key: String) {
    secrets[id.kind, default: Section()].add(id.name, as: key)
  }

  /// A route's labels name secrets by their keys, which therefore have to stay.
  private func declareSecrets(inLabelsOf service: Service) {
    let uses: [(label: ServiceLabel, ids: [SecretID?])] = [
      (.routePassword, [service.routeOptions?.passwordSecret]),
      (.routeUnavailablePage, [service.routeOptions?.pageConfig]),
      (.routeAuthority, [service.routeTLS?.authority.map { SecretID(.config, $0) }]),
      (.routeCertificate, service.routeTLS?.pairSecrets ?? []),
    ]
    for (label, ids) in uses {
      let keys = (service.labels[label.rawValue] ?? "").split { $0 == "," || $0.isWhitespace }
      for case (let key, let id?) in zip(keys, ids) { declare(id, as: String(key)) }
    }
  }

  // MARK: The sections

  var networkSection: YAMLValue? {
    let isolated = Set(stack.services.flatMap(\.internalNetworks))
    var section = Fields()
    for (key, name) in networks.entries where key != "default" || isolated.contains(name) {
      var fields = named(name, under: key)
      fields["internal"] = .flag(isolated.contains(name))
      section[key] = fields.mapping
    }
    return section.optionalMapping
  }

  /// - Parameter addExtensions: adds Tercet's own keys to the volume with a key.
  func volumeSection(addExtensions: (String, inout Fields) -> Void) -> YAMLValue? {
    var section = Fields()
    for (key, volume) in volumes.entries {
      let attributes =
        Attribute.settings("driver_opts", volume.driverOptions) + Attribute.settings("labels", volume.labels)
      let values = hidden.scope(of: key, attributes)
      var fields = named(volume.source, under: key)
      fields["driver"] = .text(volume.driver)
      fields["driver_opts"] = values.settings(volume.driverOptions, at: "driver_opts")
      fields["labels"] = values.settings(volume.labels, at: "labels")
      addExtensions(key, &fields)
      section[key] = fields.mapping
    }
    return section.optionalMapping
  }

  /// The cluster does not give out the content, so each of the stack's own has a variable for the path of its file.
  func section(of kind: SecretID.Kind) -> YAMLValue? {
    let provided = Set(stack.certificateFiles)
    let definitions = Dictionary(grouping: stack.secrets ?? [], by: \.id)
    var section = Fields()
    for (key, name) in secrets[kind]?.entries ?? [] where !provided.contains(SecretID(kind, name)) {
      var fields = Fields()
      if let own = definitions[SecretID(kind, name)]?.first {
        fields = named(name, under: key)
        fields["file"] = hidden.add("\(kind.rawValue)_\(key)_file", value: nil)
        fields["template_driver"] = .text(own.isTemplate ? "golang" : nil)
      } else {
        fields["name"] = .text(name == key ? nil : name)
        fields["external"] = .flag(true)
      }
      section[key] = fields.mapping
    }
    return section.optionalMapping
  }

  private func named(_ name: String, under key: String) -> Fields {
    var fields = Fields()
    fields["name"] = .text(name == "\(stack.name)_\(key)" ? nil : name)
    return fields
  }
}
