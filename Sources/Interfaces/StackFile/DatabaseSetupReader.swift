internal import Cluster

/// The keys `extensions`, `roles` and `locale` of a database.
enum DatabaseSetupReader {
  static let keys = ["extensions", "roles", "locale"]

  /// Extensions whose library the server must load at its start.
  private static let preloaded = ["pg_stat_statements"]

  static func read(_ record: Record, into database: inout DatabaseSpecification, secrets: SecretDefinitions) {
    var extensions: [DatabaseExtension] = []
    for element in record["extensions"]?.list() ?? [] {
      guard let entry = readExtension(element) else { continue }
      if let diagnostic = entry.diagnostic {
        element.error(diagnostic, remedy: "use up to 63 letters, digits, `-` or `_`, and no `pg_` schema")
      } else if extensions.contains(where: { $0.name == entry.name }) {
        element.error("the extension \(entry.name) is listed twice", remedy: "remove one")
      }
      extensions.append(entry)
      if preloaded.contains(entry.name) { preload(entry.name, in: &database) }
    }
    let roles = (record["roles"]?.fields() ?? []).compactMap { readRole($0, owner: database.owner, secrets) }
    database.extensions = extensions.isEmpty ? nil : extensions.sorted { $0.name < $1.name }
    database.roles = roles.isEmpty ? nil : roles.sorted { $0.name < $1.name }
    database.locale = record["locale"].flatMap(readLocale)
  }

  private static func readExtension(_ element: Element) -> DatabaseExtension? {
    guard element.isMapping else { return element.nonEmptyText().map { DatabaseExtension(name: $0) } }
    guard let record = Record(element, Keys(known: ["name", "schema"])), let name = record["name"] else {
      element.error("the extension has no name", remedy: "write `{name: postgis, schema: gis}`")
      return nil
    }
    return name.nonEmptyText().map { DatabaseExtension(name: $0, schema: record["schema"]?.nonEmptyText()) }
  }

  private static func preload(_ library: String, in database: inout DatabaseSpecification) {
    let name = "shared_preload_libraries"
    let listed = database.parameters[name] ?? ""
    guard !listed.split(whereSeparator: ", \"/".contains).contains(library[...]) else { return }
    let setting = Setting(name, listed.isEmpty ? library : "\(listed),\(library)")
    database.parameters = (database.parameters.filter { $0.name != name } + [setting]).sorted()
  }

  private static func readRole(_ field: Field, owner: String, _ secrets: SecretDefinitions) -> DatabaseRole? {
    guard let record = Record(field.value, Keys(known: ["access", "password", "password_secret"])) else {
      return nil
    }
    let access = record["access"]?.choice([
      "read": DatabaseRole.Access.read, "write": .write, "owner": .owner,
    ])
    var role = DatabaseRole(
      name: field.key, access: access ?? .read, password: record["password"]?.nonEmptyText() ?? "")
    role.passwordSecret = record["password_secret"].flatMap { secrets.resolve($0, kind: .secret)?.id.name }
    if let diagnostic = role.diagnostic(besideOwner: owner) {
      field.keyElement.error(
        diagnostic, remedy: "use up to 63 letters, digits, `-` or `_`, not beginning with `pg_` or `tercet_`")
    } else if (record["password"] == nil) == (record["password_secret"] == nil) {
      field.keyElement.error("a role needs one password", remedy: "give it `password` or `password_secret`")
    }
    return role
  }

  /// In its standard spelling, so that another one is no change.
  private static func readLocale(_ element: Element) -> String? {
    guard let text = element.nonEmptyText() else { return nil }
    guard let locale = DatabaseLocale(text) else {
      element.error(
        "`\(text)` is not a valid locale", remedy: "write de-DE for ICU's, or de_DE.UTF-8 for the system's")
      return nil
    }
    return locale == .codePoints ? nil : locale.description
  }
}
