import APIDocuments
import Cluster
import Foundation

/// The keys of `GET /v1/status` that the runner reads. Unlike in `ClusterStatus`, nodes are zones here.
struct Status: Decodable {
  struct Leader: Decodable { var name: Zone }

  struct Node: Decodable {
    var name: Zone
    var availability: String
    var health: String
  }

  struct Service: Decodable {
    var name: String
    var desired: Int
    var serving: Int
    var converged: Bool
    var rollout: RolloutStatus?
    var pin: PinStatus?

    private enum CodingKeys: String, CodingKey {
      case name, serving, converged, rollout, pin
      case desired = "wanted"
    }
  }

  struct Database: Decodable {
    struct Request: Decodable {}

    var name: String
    var zones: [String]
    var mode: String
    var summary: String
    var primary: Zone?
    var writable: Bool
    var replicated: Bool
    var paused: Bool?
    var request: Request?

    var isSettled: Bool { mode == "sync" && writable && replicated && request == nil }
  }

  struct Cache: Decodable {
    var name: String
    var reachable: Bool
    var lag: Int?
  }

  struct Network: Decodable {
    struct Node: Decodable {
      var reaches: [String]
      var error: String?
    }

    var active: Bool
    var nodes: [Node]
  }

  var isCurrent: Bool
  var appliedIndex: UInt64
  var leader: Leader?
  var nodes: [Node]
  var services: [Service]
  var databases: [Database]
  var caches: [Cache]
  var network: Network?
  var problems: [String]
  var problemDetails: [ProblemDetail]?
  var jobs: [JobStatus]?
  var volumes: [VolumeStatus]?
  var ingresses: [IngressStatus]?
  var heldStacks: [String]?
  var operations: [OperationStatus]?

  func database(_ name: String) -> Database? { databases.first { $0.name == name } }
  func service(_ name: ServiceName) -> Service? { services.first { $0.name == name.description } }
}

/// The keys of `GET /v1/services` that the runner reads.
private struct ServiceList: Decodable {
  struct Service: Decodable {
    var name: String
    var tasks: [Task]
  }

  struct Task: Decodable {
    var node: String
    var phase: String
  }

  var services: [Service]
}

/// An operator's client of the managers' API. For one thread at a time.
final class OperatorAPI {
  private let layout: LabLayout
  private let client: HTTPClient

  /// As in the simulator: longer than a manager waits for a quorum.
  static let patience = 6.0

  init(_ layout: LabLayout, isCancelled: @escaping () -> Bool) {
    self.layout = layout
    client = HTTPClient(isCancelled: isCancelled)
    let home = layout.directory + "/cluster/operator"
    client.trust(home + "/authority.pem")
    client.identify(certificate: home + "/operator.pem", key: home + "/operator.key")
  }

  private func url(_ path: String, _ zone: Zone) -> String { "https://\(layout.address(zone)):7443\(path)" }

  func get(_ path: String, at zone: Zone, seconds: Double = patience) -> HTTPClient.Response {
    client.request("GET", url(path, zone), seconds: seconds)
  }

  /// Possibly stale; nil without an answer.
  func status(at zone: Zone) -> Status? {
    try? JSONDecoder().decode(Status.self, from: get("/v1/status", at: zone, seconds: 2).body)
  }

  /// The zones in which a task of the service serves; nil without an answer.
  func zones(serving name: ServiceName, at zone: Zone) -> [Zone]? {
    let response = get("/v1/services?stack=\(name.stack)", at: zone, seconds: 2)
    guard let list = try? JSONDecoder().decode(ServiceList.self, from: response.body) else { return nil }
    let tasks = list.services.first { $0.name == name.description }?.tasks ?? []
    return Zone.data.filter { zone in tasks.contains { $0.node == zone.rawValue && $0.phase == "serving" } }
  }

  func submit(_ intent: OperatorIntent, at zone: Zone) -> HTTPClient.Response {
    client.request(
      "POST", url("/v1/intents", zone), headers: ["Content-Type: application/json"],
      body: JSON.text(IntentRequest(requestID: .random(), intent: intent)), seconds: Self.patience)
  }

  /// Sends it to the zone endpoint.
  func purge(_ path: String, host: String, at zone: Zone) -> HTTPClient.Response {
    client.request(
      "PURGE", "http://\(layout.address(zone)):7480\(path)", headers: ["Host: \(host)"],
      seconds: Self.patience)
  }

  /// Hands over server-sent events until the stream ends.
  func stream<Event: Decodable>(_ path: String, at zone: Zone, _ take: @escaping (Event) -> Void) {
    var pending = Data()
    _ = client.request("GET", url(path, zone), seconds: 0) { data in
      let lines = (pending + data).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      pending = Data(lines.last ?? Data())
      for line in lines.dropLast() where line.starts(with: "data: ".utf8) {
        if let event = try? JSONDecoder().decode(Event.self, from: line.dropFirst(6)) { take(event) }
      }
    }
  }
}
