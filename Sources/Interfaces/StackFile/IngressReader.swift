internal import Cluster

/// Reads `x-ingress`.
enum IngressReader {
  private static let keys = Keys(known: ["address", "interface"])

  static func read(_ record: Record, services: [Service]) -> Ingress? {
    guard let key = record.keyElement("x-ingress"), let element = record["x-ingress"] else { return nil }
    // Files for Swarm and for earlier versions may use any extension key to hold a YAML anchor.
    if element.definesAnchor(under: key) {
      if element.isMapping, element.value("address") != nil {
        key.warning(
          "the key is ignored because it defines a YAML anchor, although `address` is an ingress setting",
          remedy: "remove the anchor to use Tercet's ingress, or rename the key")
      }
      return nil
    }
    let names = element.isMapping ? element.fields()?.map(\.key) : nil
    guard let names, names.isEmpty || names.contains(where: { keys.known.contains($0) }) else {
      key.warning(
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
    if !services.contains(where: { $0.job == nil && !$0.template.ports.isEmpty }) {
      key.error("no service publishes a port", remedy: "add `ports:` to the service that takes the visitors")
    }
    return ingress
  }
}
