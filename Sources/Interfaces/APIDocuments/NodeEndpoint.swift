import Cluster

/// Where a node's operator API is reached. Each answer to an operator lists the current ones in two headers.
public struct NodeEndpoint: Hashable, Codable, Sendable {
  public var name: String
  public var zone: String
  /// An IP address.
  public var address: String
  public var port: Int

  public static let managersHeader = "tercet-managers"
  public static let workersHeader = "tercet-workers"

  public init(name: String, zone: String, address: String, port: Int) {
    self.name = name
    self.zone = zone
    self.address = address
    self.port = port
  }

  /// Reads `NAME ZONE ADDRESS PORT`.
  init?(line: some StringProtocol) {
    let words = line.split(separator: " ").map { String($0) }
    guard words.count == 4, let port = Int(words[3]), (1...65_535).contains(port),
      IPAddress(words[2]) != nil,
      words[0] == words[2] || isValidName(words[0])
    else { return nil }
    self.init(name: words[0], zone: words[1], address: words[2], port: port)
  }

  public static func list(in header: String) -> [NodeEndpoint] {
    header.split(separator: ",").compactMap { NodeEndpoint(line: $0) }
  }

  public static func header(_ nodes: [NodeEndpoint]) -> String {
    nodes.map { "\($0.name) \($0.zone) \($0.address) \($0.port)" }.joined(separator: ", ")
  }
}
