internal import Cluster
internal import Timing

/// Reads `x-ingress`.
enum IngressReader {
  private static let keys = Keys(known: [
    "address", "interface", "propagation_delay", "rate_limit", "placement",
  ])
  private static let placementKeys = Keys(known: ["constraints"])

  /// Whether an override only adds to an earlier `x-ingress`: it has settings, and none about the addresses.
  static func extends(_ override: Element) -> Bool {
    ["propagation_delay", "rate_limit", "placement"].contains { override.value($0) != nil }
      && override.value("address") == nil && override.value("interface") == nil
  }

  static func read(_ record: Record, services: [Service]) -> Ingress? {
    guard let key = record.keyElement("x-ingress"), let element = record["x-ingress"] else { return nil }
    // Files for Swarm and for earlier versions may use any extension key to hold a YAML anchor.
    if element.definesAnchor(under: key) {
      if element.isMapping, element.value("address") != nil {
        key.refuse(
          "the key defines a YAML anchor, so the ingress setting `address` would be ignored",
          remedy: "remove the anchor to use Tercet's ingress, or rename the key")
      }
      return nil
    }
    let names = element.isMapping ? element.fields()?.map(\.key) : nil
    guard let names, names.isEmpty || names.contains(where: { keys.known.contains($0) }) else {
      key.warning(
        .foreignExtension,
        "the key is ignored because it has no ingress setting",
        remedy: "write `x-ingress: {address: 203.0.113.10/24}`, or rename the key")
      return nil
    }
    guard let settings = Record(element, keys) else { return nil }
    var ingress = Ingress()
    for item in settings["address"]?.oneOrMore ?? [] {
      guard let text = item.nonEmptyText() else { return nil }
      ingress.addresses.append(IPPrefix(text)?.description ?? text)
      guard let error = ingress.error else { continue }
      item.error(error, remedy: "give unused addresses such as 203.0.113.10/24 or 2001:db8::10/64")
      return nil
    }
    ingress.interface = settings["interface"]?.nonEmptyText()
    if let error = ingress.error {
      settings["interface"]?.error(error, remedy: "name it as `ip link` does, or leave the key out")
    }
    ingress.propagationDelay = settings["propagation_delay"].flatMap(propagationDelay)
    ingress.rateLimit = settings["rate_limit"].flatMap(rateLimit)
    if let placement = settings["placement"].flatMap({ Record($0, placementKeys) }) {
      let constraints = (placement["constraints"]?.list() ?? []).compactMap(DeployReader.constraint)
      ingress.constraints = constraints.isEmpty ? nil : constraints
    }
    if !services.contains(where: { $0.job == nil && !$0.visitorPorts.isEmpty }) {
      key.error(
        "no service publishes a port",
        remedy: "add a route or `ports:` to the service that takes the visitors")
    }
    return ingress
  }

  private static func propagationDelay(_ element: Element) -> Duration? {
    guard let delay = element.duration() else { return nil }
    guard delay <= Ingress.longestPropagationDelay else {
      element.error("the delay is longer than 1h", remedy: "lower the TTL of the DNS record, and give that")
      return nil
    }
    return delay
  }

  private static func rateLimit(_ element: Element) -> RateLimit? {
    guard let text = element.nonEmptyText() else { return nil }
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    if parts.count == 2, let count = Int(parts[0]), let period = try? GoDuration.duration(String(parts[1])) {
      let limit = RateLimit(count: count, period: period)
      if limit.isValid { return limit }
    }
    element.error(
      "`\(text.prefix(60))` is not a rate limit",
      remedy: "write 2 to 100000 attempts and a period from 1s to 24h, such as 50/1h")
    return nil
  }
}
