internal import Cluster
import Spelling

/// Reads `x-purger`: the name of the service that Tercet's purger replaces, or a mapping. Settings that the mapping
/// lacks come from that service's variables, which are those of kitconcept/cluster-purger.
struct PurgerReader {
  private static let keys = Keys(known: ["service", "cache", "port", "sites", "headers"])
  /// Every request becomes a purge for each site.
  private static let maximumSites = 100

  private let element: Element
  private let record: Record?
  private let name: String
  private let variables: [Setting]

  /// Files for Swarm and for earlier versions may use `x-purger`, like any extension key, to hold a YAML anchor. They
  /// must deploy as before. A value that could be meant either way is refused.
  static func holdsSettings(_ element: Element, under key: Element) -> Bool {
    guard element.isMapping, let fields = element.fields() else { return true }
    let setting = fields.first { keys.known.contains($0.key) && !$0.value.isMapping }
    if element.definesAnchor(under: key) {
      if let setting {
        key.refuse(
          "the key defines a YAML anchor, so the purger setting `\(setting.key)` would be ignored",
          remedy: "remove the anchor to use Tercet's purger, or rename the key")
      }
      return false
    }
    if setting != nil || fields.isEmpty { return true }
    key.warning(
      .foreignExtension,
      "the key is ignored because it has no purger setting",
      remedy: "set `cache` to use Tercet's purger, or rename the key")
    return false
  }

  static func read(_ element: Element, stackName: String, services: [Service]) -> Purger? {
    let record = element.isMapping ? Record(element, keys) : nil
    let naming = record == nil ? element : record?["service"]
    guard let name = naming.map({ $0.nonEmptyText() }) ?? "purger" else { return nil }
    let replaced = services.first { $0.name == name }
    guard replaced != nil || record != nil else {
      element.error(
        "there is no service `\(name)`",
        remedy:
          "name the stack's purger service, or write `x-purger: {cache: varnish, sites: [www.example.org]}`")
      return nil
    }
    if !isValidName(name) {
      naming?.error(
        "`\(name)` is not a valid service name", remedy: "use 1 to 63 letters, digits, `-`, `_` or `.`")
    }
    if replaced?.template.ports.isEmpty == false {
      element.warning(
        .narrowerReach,
        "the ports of `\(name)` are not published", remedy: "from outside the stack, use `tercet purge`")
    }
    let reader = PurgerReader(
      element: element, record: record, name: name, variables: replaced?.template.environment ?? [])
    let others = services.filter { $0.name != name }
    guard let cache = reader.cache(among: others, stackName: stackName), let port = reader.port() else {
      return nil
    }
    return Purger(
      service: replaced.map { ProvidedService(replacing: $0) } ?? ProvidedService(name: name), cache: cache,
      port: port, sites: reader.sites(), headers: reader.headers())
  }

  private func cache(among services: [Service], stackName: String) -> String? {
    let key = record?["cache"]
    guard let text = key?.text() ?? variables["PURGER_SERVICE_NAME"] else {
      element.error(
        "the purger has no cache",
        remedy: "name the Varnish service in PURGER_SERVICE_NAME of `\(name)`, or in `cache` under x-purger")
      return nil
    }
    let found =
      services.first { $0.name == text }
      ?? services.first { service in
        "\(stackName)_\(service.name)" == text
          || service.endpoint?.aliases.contains { $0.name == text } == true
      }
    if let found { return found.name }
    let names = services.map(\.name)
    let near = names.first { text.hasSuffix("_\($0)") } ?? Suggestion.nearest(to: text, among: names)
    (key ?? element).error(
      "`\(text)`\(source(key, "PURGER_SERVICE_NAME")) is not another service of stack `\(stackName)`",
      remedy: near.map { "did you mean `\($0)`?" } ?? "name this stack's Varnish service")
    return nil
  }

  private func port() -> Int? {
    if let key = record?["port"] { return key.port() }
    guard let text = variables["PURGER_SERVICE_PORT"], !text.isEmpty else { return 80 }
    if let port = Int(text), (1...65_535).contains(port) { return port }
    element.error(
      "`\(text)`\(source(nil, "PURGER_SERVICE_PORT")) is not a port",
      remedy: "write Varnish's HTTP port in the container, from 1 to 65535")
    return nil
  }

  private func sites() -> [String] {
    let key = record?["sites"]
    let place = key ?? element
    let texts = key?.oneOrMoreTexts() ?? Self.items(of: variables["PURGER_PUBLIC_SITES"] ?? "")
    for text in texts where !Self.isHost(text) {
      place.error(
        "`\(text)`\(source(key, "PURGER_PUBLIC_SITES")) is not a host",
        remedy: "list hosts without scheme or path, as in ['www.example.org', 'example.org:8443']")
    }
    if texts.count > Self.maximumSites {
      place.error("a purger has at most \(Self.maximumSites) sites", remedy: "split the stack")
    } else if texts.isEmpty, !place.reading.hasErrors {
      place.refuse(
        "the purger has no sites, so its purges would miss the pages that the cache stores by host",
        remedy: "list the public hosts in PURGER_PUBLIC_SITES, or in `sites` under x-purger")
    }
    var known = Set<String>()
    return texts.map { $0.lowercased() }.filter { known.insert($0).inserted }
  }

  private func headers() -> [String]? {
    guard let key = record?["headers"] else { return nil }
    let names = key.oneOrMoreTexts()
    if let diagnostic = PurgeHeaders.diagnostic(ofList: names) {
      key.error("the purger's headers are not valid", remedy: diagnostic)
    }
    return names.isEmpty ? nil : Set(names.map { $0.lowercased() }).sorted()
  }

  /// For messages: the variable that a value came from, when no key gave it.
  private func source(_ key: Element?, _ variable: String) -> String {
    key == nil ? " in \(variable) of `\(name)`" : ""
  }

  /// Reads `['a', "b"]` or `a, b`. Stray brackets and quotes stay in the items, which then are not hosts.
  private static func items(of text: String) -> [String] {
    var list = text.drop(while: \.isWhitespace)
    while list.last?.isWhitespace == true { list.removeLast() }
    if list.first == "[", list.last == "]" { list = list.dropFirst().dropLast() }
    return list.split { $0 == "," || $0.isWhitespace }.map { item in
      let isQuoted = ["'", "\""].contains(item.first) && item.first == item.last
      return String(isQuoted ? item.dropFirst().dropLast() : item)
    }
  }

  private static func isHost(_ text: String) -> Bool {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    return isValidHostName(String(parts[0]))
      && parts.dropFirst().allSatisfy { port in UInt16(port).map { $0 > 0 && String($0) == port } ?? false }
  }
}
