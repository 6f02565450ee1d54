import Cluster
import Foundation

extension Worker {
  /// An older request is taken for a stream or a download, which a planned stop does not wait for.
  private static let longestRequestSeconds = 30

  /// Replaces the patterns of an ACL atomically.
  func replaceList(_ list: Int, with patterns: [String]) async throws(LoadBalancerError) {
    // The answer reads `New version created: 1`.
    let answer = try await ask("prepare acl #\(list)")
    guard let version = answer.split(whereSeparator: \.isWhitespace).last.flatMap({ Int($0) }) else {
      throw .commandRefused("prepare acl #\(list)", answer: answer)
    }
    let commands = patterns.map { "add acl @\(version) #\(list) \($0)" } + ["commit acl @\(version) #\(list)"]
    for start in stride(from: 0, to: commands.count, by: 100) {
      try await command(commands[start...].prefix(100).joined(separator: "; "))
    }
  }

  /// Adds this worker's running requests and database clients.
  func addTraffic(to seen: inout HoldObservation) async throws(LoadBalancerError) {
    for line in try await ask("show sess").split(separator: "\n") {
      guard let route = Self.routeOfRunningRequest(line), seen.plan.routes.contains(route) else { continue }
      seen.running[route] = (seen.running[route] ?? 0) + 1
    }
    for database in seen.plan.databases {
      for address in DatabaseProxy.Address.allCases {
        let table = try await ask("show table \(DatabaseProxy.backendPrefix)\(database):\(address)")
        for word in table.split(separator: " ") where word.hasPrefix("key=") {
          guard let client = IPAddress(ipv4: String(word.dropFirst("key=".count))) else { continue }
          seen.clients.append(.init(database: database, address: client, usesReplica: address == .replica))
        }
      }
    }
  }

  /// Reads a line such as `0x55: … be=service:web:local:http srv=1_0 … age=2s … rq[…,an=8000h,…]
  /// rp[…,an=00h,…]`.
  private static func routeOfRunningRequest(_ line: Substring) -> String? {
    let words = line.utf8.split(separator: UInt8(ascii: " "))
    func value(_ key: String) -> String {
      words.first { $0.starts(with: key.utf8) }
        .map { String(decoding: $0.dropFirst(key.utf8.count), as: UTF8.self) } ?? ""
    }
    let backend = value("be=")
    guard backend.hasSuffix(":\(Route.Tier.local):\(Mode.http)"), !value("srv=").hasPrefix("tercet:"),
      // From a minute on it reads `1m3s`.
      let age = Int(value("age=").dropLast()), age < longestRequestSeconds
    else { return nil }
    // A WebSocket has no analysers left in either direction.
    if value("rq[").contains(",an=00h"), value("rp[").contains(",an=00h") { return nil }
    return Route.parse(backend: backend)?.name
  }
}
