internal import Cluster

extension DeployReader {
  static func readPlacement(_ element: Element, into placement: inout Placement) {
    guard let record = Record(element, ServiceKeys.placement) else { return }
    placement.constraints = (record["constraints"]?.list() ?? []).compactMap(constraint)
    placement.spread = (record["preferences"]?.list() ?? []).compactMap(spread)
    placement.maximumPerNode = record["max_replicas_per_node"]?.integer(0...Int(Int32.max)) ?? 0
  }

  static func constraint(_ element: Element) -> Constraint? {
    guard let text = element.nonEmptyText() else { return nil }
    guard let comparison = text.firstRange(of: "==") ?? text.firstRange(of: "!=") else {
      element.error(
        "`\(text)` is not a constraint", remedy: "write it as node.labels.name == value, or with !=")
      return nil
    }
    let name = trimmed(text[..<comparison.lowerBound])
    var value = trimmed(text[comparison.upperBound...])
    guard !value.isEmpty else {
      element.error("the constraint on `\(name)` has no value")
      return nil
    }
    guard let attribute = attribute(name) else {
      element.error(
        "`\(name)` is not a node attribute",
        remedy:
          "use node.id, node.hostname, node.ip, node.role, node.zone, node.labels.…, node.platform.os or .arch"
      )
      return nil
    }
    if attribute == .role { value = value.lowercased() }
    if attribute == .address, !EngineRules.isAddress(value), IPPrefix(ipv4Network: value) == nil {
      element.error("`\(value)` is neither an IP address nor an IPv4 subnet such as 10.0.1.0/24")
    }
    if text[comparison] == "!=", name.lowercased().hasPrefix("engine."), let label = label(name) {
      element.refuse(
        "the engine's labels are not read, so the constraint may exclude no node",
        remedy: "write `node.labels.\(label)`, and give the nodes that label")
    } else {
      warnOfEngineLabel(name, at: element)
    }
    if attribute == .role, !["manager", "worker"].contains(value) {
      element.error("`\(value)` is neither `manager` nor `worker`")
    } else if attribute == .role, (value == "manager") != (text[comparison] == "==") {
      element.warning(
        .taskMayWait,
        "only workers match this constraint", remedy: "remove it unless the cluster has workers")
    }
    return Constraint(attribute: attribute, isEqual: text[comparison] == "==", value: value)
  }

  private static func attribute(_ name: String) -> Constraint.Attribute? {
    switch name.lowercased() {
    case "node.ip": .address
    case "node.id": .id
    case "node.hostname": .hostname
    case "node.role": .role
    case "node.zone": .zone
    case "node.platform.os": .operatingSystem
    case "node.platform.arch": .architecture
    default: label(name).map { .label($0) }
    }
  }

  private static func spread(_ element: Element) -> String? {
    guard let record = Record(element, Keys(known: ["spread"])), let spread = record["spread"],
      let text = spread.nonEmptyText()
    else { return nil }
    warnOfEngineLabel(text, at: spread)
    if let label = label(text) { return label }
    if ["node.id", "node.hostname", "node.zone"].contains(text) {
      spread.warning(.withoutEffect, "tasks are spread over zones and nodes in any case")
    } else {
      spread.warning(
        .withoutEffect,
        "`\(text)` is not a label, so the preference has no effect", remedy: "write it as node.labels.name")
    }
    return nil
  }

  private static func label(_ name: String) -> String? {
    ["node.labels.", "engine.labels."].first { name.lowercased().hasPrefix($0) && name.count > $0.count }
      .map { String(name.dropFirst($0.count)) }
  }

  private static func warnOfEngineLabel(_ name: String, at element: Element) {
    guard name.lowercased().hasPrefix("engine."), let label = label(name) else { return }
    element.warning(
      .taskMayWait,
      "the engine's labels are not read: `node.labels.\(label)` is used instead",
      remedy: "give the nodes that label")
  }

  private static func trimmed(_ text: Substring) -> String {
    let start = text.drop(while: \.isWhitespace)
    return String(start.reversed().drop(while: \.isWhitespace).reversed())
  }
}
