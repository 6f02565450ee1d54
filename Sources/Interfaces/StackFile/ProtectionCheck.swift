internal import Cluster
internal import MonitoringLabels

/// Refuses each `ProtectionGap` at its place in the file, and warns of the other Traefik labels that a route ignores.
enum ProtectionCheck {
  static func check(_ fields: [Field], in stack: Stack) {
    for field in fields {
      guard let service = stack.services.first(where: { $0.name == field.key }) else { continue }
      let gaps = ProtectionGap.all(of: service, among: stack.services)
      let remarks = IgnoredTraefikLabels(of: service, among: stack.services).remarks
      guard !gaps.isEmpty || !remarks.isEmpty else { continue }
      let labels = labelPlaces(in: field.value)
      for gap in gaps {
        let place =
          switch gap.cause {
          case .label(let name): labels[name]
          case .port: field.value.value("ports")
          }
        (place ?? field.keyElement).refuse(gap.message, remedy: gap.remedy)
      }
      for remark in remarks {
        labels[remark.label]?.warning(.withoutEffect, remark.message, remedy: remark.remedy)
      }
    }
  }

  private static func labelPlaces(in service: Element) -> [String: Element] {
    var places: [String: Element] = [:]
    for labels in [service.value("labels"), service.value("deploy")?.value("labels")] {
      _ = labels?.settings(check: { place, label in places[label.name] = place })
    }
    return places
  }
}
