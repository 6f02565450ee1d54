package import Support
internal import Timing

/// The answer to `GET /info`.
package struct EngineInformation: Decodable, Sendable {
  @DefaultEmpty package var version: String
  /// Where the engine keeps images and volumes.
  package let rootDirectory: String?
  /// Pairs of name and value.
  private let driverStatus: [[String]]?
  private let firewall: Firewall?

  private struct Firewall: Decodable {
    let driver: String?
    enum CodingKeys: String, CodingKey { case driver = "Driver" }
  }

  private enum CodingKeys: String, CodingKey {
    case version = "ServerVersion"
    case rootDirectory = "DockerRootDir"
    case driverStatus = "DriverStatus"
    case firewall = "FirewallBackend"
  }

  /// Whether `docker load` deletes the image that had the tag before (moby/moby#48907).
  package var deletesReplacedImages: Bool {
    let numbers = version.split(separator: ".").prefix(2).compactMap { Int($0) }
    return usesContainerdStore && numbers.count == 2 && numbers.lexicographicallyPrecedes([28, 1])
  }

  package var usesContainerdStore: Bool {
    driverStatus?.contains { $0.last?.hasPrefix("io.containerd.snapshotter") == true } == true
  }

  /// Engines before API 1.49 do not say, and have no other backend.
  package var firewallBackend: String { firewall?.driver ?? "iptables" }
}

extension DockerEngine {
  package func information() async throws -> EngineInformation {
    var request = EngineRequest(.get, "/info", what: "ask for its settings")
    request.usesNewestVersion = true
    return try await client.send(request).decode(EngineInformation.self)
  }
}
