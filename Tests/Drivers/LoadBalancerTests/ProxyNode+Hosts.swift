import Cluster
import Eventually
import Foundation
import LoadBalancer
import ProgramRunner

extension ProxyNode {
  /// Sets one service's routes, given as `host/path`, and waits until its tasks serve. New hosts get a certificate.
  func route(_ locations: [String], to tasks: [Origin], as name: String = "web") async throws {
    let frontend = Balancing.Frontend(name, routes: locations, to: tasks)
    if frontends.isEmpty { frontends = [.redirecting] }
    frontends = (frontends.filter { $0.name != name } + [frontend]).sorted { $0.name < $1.name }
    let new = Set(frontend.routes.map(\.host)).subtracting(certificates.flatMap(\.hosts))
    if !new.isEmpty { certificates.append(try await .make(name, for: new.sorted())) }
    try await apply()
    try await eventually("the tasks serve") { try await balancer.servers().allSatisfy(\.isServing) }
  }

  func visit(site name: String, from source: String = Connection.visitor) async throws -> Connection {
    try await Connection(routing.gateway, 443, from: source, tls: (name, "http/1.1"))
  }

  /// The common name of the certificate that a new connection gets; nil if the handshake fails.
  func subject(for host: String, options: [String] = []) async throws -> String? {
    let command = ["openssl", "s_client", "-connect", "\(routing.gateway):443", "-servername", host]
    let lines = try await output(of: command + ["-no-CAfile", "-nameopt", "RFC2253"] + options).split(
      separator: "\n")
    return lines.first { $0.hasPrefix("subject=CN=") }.map { String($0.dropFirst("subject=CN=".count)) }
  }
}

extension Balancing.Frontend {
  init(_ name: String, routes locations: [String], to tasks: [Origin]) {
    self.init(name: name, port: 0, servers: tasks.map(\.server))
    routes = locations.map {
      HostRoute(host: String($0.prefix { $0 != "/" }), path: String($0.drop { $0 != "/" }), port: 8080)
    }
  }

  static var redirecting: Self {
    var frontend = Self(name: challengesOnly, port: 80, servers: [])
    frontend.applicationProtocol = .http
    return frontend
  }
}

extension Balancing.Certificate {
  /// Self-signed. Both parts hold the certificate and the key, as a combined file does.
  static func make(_ subject: String, for hosts: [String], rsaBits: Int? = nil) async throws -> Self {
    let key = rsaBits.map { ["rsa:\($0)"] } ?? ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    let text = try await output(
      of: ["openssl", "req", "-x509", "-nodes", "-subj", "/CN=\(subject)", "-keyout", "-", "-newkey"] + key)
    return Self(name: hosts[0], hosts: hosts, chain: Array(text.utf8), key: Array(text.utf8))
  }
}

func output(of command: [String]) async throws -> String {
  String(decoding: try await Program(command).run(outputLimit: 1 << 20).output, as: UTF8.self)
}
