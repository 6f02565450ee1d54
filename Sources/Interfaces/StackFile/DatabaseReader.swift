internal import Cluster
internal import Timing

/// One entry of `x-databases`, Tercet's own extension of the format.
enum DatabaseReader {
  private static let keys = Keys(
    known: [
      "zones", "port", "owner", "password", "password_secret", "parameters", "clients", "relax_after",
      "service", "backup",
    ] + DatabaseTuning.keys + DatabaseSetupReader.keys)

  static func read(_ field: Field, services: [Service], secrets: SecretDefinitions) -> DatabaseSpecification?
  {
    guard let record = Record(field.value, keys) else { return nil }
    guard let zones = record["zones"] else {
      field.value.error(
        "the database has no zones", remedy: "write `zones: [a, b]`, the preferred primary first")
      return nil
    }
    var database = DatabaseSpecification(
      name: field.key, zones: readZones(zones), port: record["port"]?.port() ?? 0,
      owner: readOwner(record, database: field), password: record["password"]?.text() ?? "",
      parameters: record["parameters"].map(DatabaseParameterReader.read) ?? [],
      clientNetworks: record["clients"].map(readClients) ?? DatabaseSpecification.privateNetworks,
      relaxAfter: record["relax_after"].map(readRelaxAfter) ?? .seconds(5))
    database.clientScope = record["clients"] == nil ? .unstated : .ownNetworks
    DatabaseTuning.read(record, into: &database)
    DatabaseSetupReader.read(record, into: &database, secrets: secrets)
    database.service = record["service"].flatMap { readService($0, services) }
    if let element = record["password_secret"] {
      database.passwordSecret = secrets.resolve(element, kind: .secret)?.id.name
      if record["password"] != nil {
        element.error("the database has a `password` too", remedy: "remove one")
      }
    } else if database.service != nil, database.password.isEmpty, record["roles"] == nil {
      record.keyElement("service")?.warning(
        .failsVisibly,
        "no client can log in to this database", remedy: "give it a `password`")
    }
    database.backup = record["backup"].flatMap {
      BackupReader.read($0, parameters: database.parameters, secrets: secrets)
    }
    return database
  }

  private static func readService(_ element: Element, _ services: [Service]) -> ProvidedService? {
    guard let name = element.nonEmptyText() else { return nil }
    let replaced = services.first { $0.name == name }
    let provided = replaced.map(ProvidedService.init(replacing:)) ?? ProvidedService(name: name)
    if !isValidName(provided.replica.name) || !isValidHostName(name) {
      element.error(
        "`\(name)` is not a valid service name", remedy: "use up to 55 letters, digits, `-` or `_`")
    } else if services.contains(where: { $0.name == provided.replica.name }) {
      element.error(
        "the database also needs the name `\(provided.replica.name)`", remedy: "rename or remove that service"
      )
    }
    if replaced?.template.ports.isEmpty == false {
      element.warning(
        .narrowerReach,
        "the ports of service `\(name)` are not published",
        remedy: "connect to the database's `port` on the nodes")
    }
    return provided
  }

  private static func readZones(_ element: Element) -> [String] {
    let zones = element.texts()
    for zone in zones where !isValidName(zone) { element.error("`\(zone)` is not a valid zone name") }
    if !(1...2).contains(zones.count) {
      element.error("a database needs one or two zones, not \(zones.count)")
    } else if Set(zones).count < zones.count {
      element.error("the two zones are the same", remedy: "name two different zones, or one")
    }
    return zones
  }

  private static func readOwner(_ record: Record, database: Field) -> String {
    let standard = String(database.key.map { $0 == "-" || $0 == "." ? "_" : $0 })
    let owner = record["owner"]?.nonEmptyText() ?? standard
    if let diagnostic = DatabaseSpecification.diagnostic(aboutOwner: owner) {
      (record["owner"] ?? database.keyElement).error(
        diagnostic,
        remedy: "choose another `owner`: at most 63 bytes, not `postgres`, not beginning with `pg_`")
    }
    return owner
  }

  private static func readClients(_ element: Element) -> [String] {
    (element.list() ?? []).compactMap { item in
      guard let text = item.text() else { return nil }
      guard isNetwork(text) else {
        item.error("`\(text)` is not a network in CIDR form", remedy: "write it as 10.0.0.0/8 or fd00::/8")
        return nil
      }
      return text
    }
  }

  /// The duration, or nil for `never`.
  private static func readRelaxAfter(_ element: Element) -> Duration? {
    if element.quietText == "never" { return nil }
    guard let duration = element.duration() else { return nil }
    if duration <= .zero {
      element.error(
        "the duration must be greater than zero", remedy: "write a duration such as 5s, or `never`")
    }
    return duration
  }
}
