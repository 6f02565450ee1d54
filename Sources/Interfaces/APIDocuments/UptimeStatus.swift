public import Cluster

/// One uptime check, as all zones see it. Property names are the JSON keys.
public struct UptimeStatus: Hashable, Codable, Sendable {
  public enum State: OpenEnum {
    case up, partial, down
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .up: "up", .partial: "partial", .down: "down",
    ]
  }

  public var service: String
  public var name: String
  public var url: String
  /// `down` if most zones cannot reach it, and `partial` if only some cannot.
  public var state: State
  /// Such as `down from zone a` or `down for everyone`.
  public var summary: String
  public var certificateExpiresMilliseconds: Int64?
  /// The zones that have a result, sorted.
  public var zones: [Zone]

  public struct Zone: Hashable, Codable, Sendable {
    public var zone: String
    public var failure: String?
    public var latencyMilliseconds: Int?
  }

  /// Combines the managers' results, sorted by service and name. A zone is up if any of its managers says so.
  package static func all(from nodes: [NodeMonitoring]) -> [UptimeStatus] {
    let results = nodes.flatMap { node in node.probes.map { (zone: node.zone, probe: $0) } }
    return Dictionary(grouping: results) { [$0.probe.service, $0.probe.name] }.values.map(Self.init)
      .sorted { ($0.service, $0.name) < ($1.service, $1.name) }
  }

  private init(_ results: [(zone: String, probe: NodeMonitoring.Probe)]) {
    service = results[0].probe.service
    name = results[0].probe.name
    url = results[0].probe.url
    certificateExpiresMilliseconds = results.compactMap(\.probe.certificateExpiresMilliseconds).min()
    zones = Dictionary(grouping: results, by: \.zone).map { zone, results in
      let best = (results.first { $0.probe.failure == nil } ?? results[0]).probe
      return Zone(zone: zone, failure: best.failure, latencyMilliseconds: best.latencyMilliseconds)
    }.sorted { $0.zone < $1.zone }
    let down = zones.filter { $0.failure != nil }.map(\.zone)
    state = down.isEmpty ? .up : down.count * 2 > zones.count ? .down : .partial
    if down.isEmpty {
      summary = "up"
    } else if down.count == zones.count, zones.count > 1 {
      summary = "down for everyone"
    } else {
      summary = "down from \(down.count == 1 ? "zone" : "zones") \(down.joined(separator: ", "))"
    }
  }

  /// The first zone's reason, if any fails.
  package var failure: String? { zones.lazy.compactMap(\.failure).first }
}
