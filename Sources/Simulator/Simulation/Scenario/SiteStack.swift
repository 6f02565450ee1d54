package import Cluster
package import Timing

/// A further stack of the site: a service on the example's network, and a database that has the stack's name.
public struct SiteStack: Hashable, Sendable {
  public enum Name: String, Hashable, Sendable, CaseIterable {
    case blog, wiki
  }

  /// The data zones of the stack's database.
  public enum Zones: String, Hashable, Sendable, CaseIterable {
    case both = "both-zones"
    /// Both zones, with the first primary in the second.
    case reversed
    case firstZone = "first-zone"
    case secondZone = "second-zone"
  }

  public var name: Name
  public var zones: Zones
  /// Whether the service has one task, and not two.
  public var isSingle: Bool

  public init(_ name: Name, zones: Zones = .both, isSingle: Bool = false) {
    self.name = name
    self.zones = zones
    self.isSingle = isSingle
  }

  package func stack(dataZones: [String], relaxAfter: Duration?, namesDatabase: Bool) -> Stack {
    let offset = Name.allCases.firstIndex(of: name) ?? 0
    var template = TaskTemplate(image: "site:1")
    template.ports = [Port(target: 8080, published: 8081 + offset)]
    template.healthcheck = Healthcheck(
      test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    template.networks = ["\(ExampleStack.web.stack)_default"]
    let chosen: [String] =
      switch zones {
      case .both: dataZones
      case .reversed: dataZones.reversed()
      case .firstZone: Array(dataZones.prefix(1))
      case .secondZone: Array(dataZones.suffix(1))
      }
    var database = DatabaseSpecification(
      name: name.rawValue, zones: chosen, port: 5442 + offset, owner: name.rawValue, relaxAfter: relaxAfter)
    if namesDatabase { database.service = ProvidedService(name: "\(name.rawValue)-db") }
    let service = Service(name: "app", template: template, mode: .replicated(isSingle ? 1 : 2))
    return Stack(name: name.rawValue, services: [service], databases: [database])
  }
}

extension Scenario {
  package var stacks: [SiteStack] {
    for case .stacks(let stacks) in settings { return stacks }
    return []
  }
}

extension ContainerObservation {
  var isOfSiteStack: Bool { SiteStack.Name(rawValue: identity.service.stack) != nil }
}
