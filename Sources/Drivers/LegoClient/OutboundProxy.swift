import AsyncHTTPClient
import Cluster
import Foundation

/// Reads the proxy variables as Go does, so that the daemon's requests take the same way as lego's.
enum OutboundProxy {
  static let variables = ["HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"]

  /// The proxy variables among the daemon's, under their upper-case names.
  static func settings(in environment: [String: String]) -> [String: String] {
    var result: [String: String] = [:]
    for name in variables {
      result[name] = [name, name.lowercased()].compactMap { environment[$0] }.first { !$0.isEmpty }
    }
    return result
  }

  /// Nil for a direct connection.
  static func proxy(for url: String, in environment: [String: String]) throws(OrderFailure)
    -> HTTPClient.Configuration.Proxy?
  {
    guard let text = environment["HTTPS_PROXY"], !text.isEmpty, let target = URLComponents(string: url),
      !isExempt(host(of: target), port: target.port ?? 443, by: environment["NO_PROXY"] ?? "")
    else { return nil }
    if let proxy = URLComponents(string: text.contains("://") ? text : "http://\(text)"), proxy.host != nil {
      if proxy.scheme == "http" {
        let login = proxy.user.map {
          HTTPClient.Authorization.basic(username: $0, password: proxy.password ?? "")
        }
        return .server(host: host(of: proxy), port: proxy.port ?? 80, authorization: login)
      }
      if proxy.scheme == "socks5", proxy.user == nil {
        return .socksServer(host: host(of: proxy), port: proxy.port ?? 1080)
      }
    }
    throw OrderFailure("HTTPS_PROXY must be http://[USER:PASSWORD@]HOST:PORT or socks5://HOST:PORT")
  }

  static func isExempt(_ host: String, port: Int, by list: String) -> Bool {
    let address = IPAddress(host)
    let entries = list.lowercased().split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
    return host == "localhost"
      || (entries + ["127.0.0.0/8", "::1"]).contains { entry in
        let name = entry.hasSuffix(":\(port)") ? String(entry.dropLast(":\(port)".count)) : entry
        if name == "*" { return true }
        if let address { return IPAddress(name) == address || IPPrefix(name)?.contains(address) == true }
        // With a leading dot, only the names below it.
        let domain = name.hasPrefix("*.") ? String(name.dropFirst()) : name
        return domain.hasPrefix(".") ? host.hasSuffix(domain) : ".\(host)".hasSuffix(".\(domain)")
      }
  }

  private static func host(of url: URLComponents) -> String {
    (url.host ?? "").lowercased().filter { $0 != "[" && $0 != "]" }
  }
}
