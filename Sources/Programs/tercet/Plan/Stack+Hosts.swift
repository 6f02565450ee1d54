import Cluster

extension Stack {
  /// For each routed host: its paths with their services, and the origin of its certificate.
  var hostAttributes: [String: [Attribute]] {
    var hosts: [String: [Attribute]] = [:]
    var settings: [String: RouteTLS] = [:]
    for service in services {
      for route in service.routes {
        hosts[route.host, default: []].append(
          Attribute(route.path.isEmpty ? "/" : route.path, "\(service.name), port \(route.port)"))
        settings[route.host] = settings[route.host] ?? service.routeTLS
      }
    }
    for (host, paths) in hosts {
      let certificate = origin(ofCertificateFor: host, settings[host] ?? RouteTLS())
      hosts[host] = paths.sorted { $0.key < $1.key } + [Attribute("certificate", certificate)]
    }
    return hosts
  }

  private func origin(ofCertificateFor host: String, _ settings: RouteTLS) -> String {
    if !settings.pair.isEmpty { return "the secrets " + settings.pair.joined(separator: " and ") }
    if certificates?.contains(where: { $0.covers(host) }) == true { return "from x-certificates" }
    return settings.certificate(for: host).directory.map { "ordered from \($0)" } ?? "self-signed"
  }
}
