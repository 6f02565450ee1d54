import APIClient
import APIDocuments
import Foundation
import Support

/// The machines of `machines.json` as gateways to the operator API. It guards the logins that requests share.
actor SSHGateways: Gateways {
  private let logins: [String: KnownMachines.Login]
  /// Whether ssh may log in. False to use only the connections that ssh still has open, so that nothing asks
  /// for a password.
  private let mayLogIn: Bool
  /// `tunnels.json`, which saves the next command its direct attempts.
  private let file: String
  private var closedAddresses: Set<String>
  private var attempts: [String: (start: ContinuousClock.Instant, login: Task<Void, any Error>)] = [:]
  private var connected: Set<String> = []

  /// The interval is longer than ssh's connect timeout, and rare enough for `ufw limit`.
  private static let loginInterval = Duration.seconds(11)

  /// - Parameter logins: by node.
  init(_ logins: [String: KnownMachines.Login], in home: OperatorHome, mayLogIn: Bool = true) {
    self.mayLogIn = mayLogIn
    let file = home.path + "/tunnels.json"
    self.logins = logins
    self.file = file
    closedAddresses =
      FileManager.default.contents(atPath: file).flatMap {
        try? JSONDecoder().decode(Set<String>.self, from: $0)
      } ?? []
  }

  /// The gateways, or nil if the operator knows no machine. `tercet machine` reports an unreadable file.
  static func known(in home: OperatorHome, mayLogIn: Bool = true) -> SSHGateways? {
    guard let logins = try? KnownMachines.read(in: home).nodes, !logins.isEmpty else { return nil }
    return SSHGateways(logins, in: home, mayLogIn: mayLogIn)
  }

  /// Every node reaches the others. One that has a login of its own causes none elsewhere.
  func candidates(for node: NodeEndpoint) -> [String] {
    guard logins[node.name] == nil else { return [node.name] + connected.subtracting([node.name]).sorted() }
    return connected.sorted() + Set(logins.keys).subtracting(connected).sorted()
  }

  func socket(to node: NodeEndpoint, through gateway: String) async throws -> String {
    guard let login = logins[gateway] else { preconditionFailure("every candidate has a login") }
    do {
      let connection = try await SSHConnection(to: login.destination, options: login.options)
      var path = try await connection.socket(to: node.address, port: node.port)
      if path == nil, mayLogIn {
        try await logIn(at: gateway, connection)
        path = try await connection.socket(to: node.address, port: node.port)
      }
      guard let path else { throw NodeFailure("ssh keeps no shared connection; check its ControlPath") }
      connected.insert(gateway)
      return path
    } catch let failure as CommandFailure {
      throw NodeFailure(failure.message ?? "ssh has failed")
    }
  }

  /// The command's status does not matter, so an account without a shell will do.
  private func logIn(at gateway: String, _ connection: SSHConnection) async throws {
    let hasBroken = connected.remove(gateway) != nil
    if hasBroken || attempts[gateway].map({ ContinuousClock.now - $0.start > Self.loginInterval }) != false {
      attempts[gateway] = (.now, Task { _ = try await connection.run("true", isDetached: true) })
    }
    try await attempts[gateway]?.login.value
  }

  func areNeeded(for node: NodeEndpoint) -> Bool { closedAddresses.contains(node.address) }

  func record(areNeeded: Bool, for node: NodeEndpoint) { record(areNeeded: areNeeded, at: node.address) }

  /// A read-only directory, as in CI, is no error.
  func record(areNeeded: Bool, at address: String) {
    guard closedAddresses.contains(address) != areNeeded else { return }
    closedAddresses.formSymmetricDifference([address])
    try? AtomicFile(file, draft: .perProcess).write(
      Array(JSON.text(closedAddresses.sorted()).utf8), mode: 0o600)
  }
}
