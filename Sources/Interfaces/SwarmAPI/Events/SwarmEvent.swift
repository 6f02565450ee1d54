/// An event of the scope `swarm`, as moby's `daemon/events.go` makes them.
struct SwarmEvent: Equatable, Sendable {
  let type: String
  let action: String
  let id: String
  let attributes: [String: String]
  let milliseconds: Int64

  var document: JSON {
    [
      "Type": type, "Action": action, "Actor": JSON(["ID": id, "Attributes": attributes]), "scope": "swarm",
      "time": milliseconds / 1_000, "timeNano": milliseconds &* 1_000_000,
    ]
  }
}

/// The parameters of `GET /events`. The engine reports any that are invalid.
struct EventQuery: Sendable {
  private static let nameFilters = [
    "config", "container", "daemon", "image", "network", "node", "plugin", "secret", "service", "volume",
  ]

  private let filters: Filters?
  private let since: Int64?
  private let until: Int64?

  init(_ request: APIRequest, at now: Int64) {
    filters = try? Filters(request, allowed: nil)
    since = request.query["since"].flatMap { SwarmView.milliseconds(of: $0, at: now) }
    until = request.query["until"].flatMap { SwarmView.milliseconds(of: $0, at: now) }
  }

  var includesPast: Bool { since != nil || until != nil }

  func includes(_ event: SwarmEvent) -> Bool {
    guard let filters, event.milliseconds >= since ?? .min, event.milliseconds <= until ?? .max else {
      return false
    }
    let name = event.attributes["name"] ?? ""
    return filters.accepts("type", event.type) && filters.accepts("event", event.action)
      && filters.accepts("scope", "swarm") && filters.accepts("label", labels: event.attributes)
      && Self.nameFilters.allSatisfy { key in
        filters.accepts(key) { event.id.hasPrefix($0) || name.hasPrefix($0) }
      }
  }
}
