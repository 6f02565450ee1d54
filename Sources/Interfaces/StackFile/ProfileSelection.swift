internal import Cluster
internal import Spelling

/// Removes the services whose `profiles` are all inactive from the merged files, before anything else is read. So their
/// variables, files and secrets need not exist.
struct ProfileSelection {
  private(set) var root: Element
  /// The inactive services: see `StackFile.Contents.inactiveServices`.
  private(set) var inactiveServices: [String: [String]] = [:]

  /// - Parameter named: the profiles on the command line. As in Compose, they replace `COMPOSE_PROFILES`.
  init(of root: Element, named: [String]) {
    self.root = root
    let section = root.value("services")
    let services = section.flatMap { $0.isMapping ? $0.fields() : nil } ?? []
    let profiles = services.map { $0.value.value("profiles")?.texts() ?? [] }
    let declared = Set(profiles.joined()).sorted()
    for name in named where name != "*" && !declared.contains(name) {
      (section ?? root).warning(
        .withoutEffect,
        "no service has the profile `\(name)`",
        remedy: Suggestion.nearest(to: name, among: declared).map { "did you mean `\($0)`?" })
    }
    guard !declared.isEmpty else { return }
    let active =
      named.isEmpty ? Self.profiles(in: root.variable("COMPOSE_PROFILES")) : named
    for (service, own) in zip(services, profiles)
    where !own.isEmpty && !active.contains("*") && !own.contains(where: active.contains) {
      inactiveServices[service.key] = own
    }
    let inactive = services.filter { inactiveServices[$0.key] != nil }
    guard !inactive.isEmpty else { return }
    remove(Set(inactive.map(\.key)), from: "services")
    removeSecrets(of: inactive)
  }

  private static func profiles(in variable: String?) -> [String] {
    (variable ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
  }

  /// Labels, databases and certificates may name a secret too, so one stays if any remaining value mentions it.
  private mutating func removeSecrets(of inactive: [Field]) {
    let kinds = ["secrets", "configs"]
    let users = (root.fields() ?? []).filter { !kinds.contains($0.key) }
    let texts = users.flatMap(\.value.scalars).compactMap(\.quietText)
    let mentioned = Set(texts.flatMap { [$0, $0.assignment.value ?? ""] })
    for kind in kinds {
      let items = inactive.flatMap { $0.value.value(kind)?.oneOrMore ?? [] }
      let names = Set(items.compactMap { ($0.value("source") ?? $0).quietText })
      remove(names.subtracting(mentioned), from: kind)
    }
  }

  private mutating func remove(_ names: Set<String>, from section: String) {
    root.content = .fields(
      (root.fields() ?? []).map { field in
        guard field.key == section, field.value.isMapping else { return field }
        var value = field.value
        value.content = .fields((value.fields() ?? []).filter { !names.contains($0.key) })
        return Field(key: field.key, keyElement: field.keyElement, value: value)
      })
  }
}
