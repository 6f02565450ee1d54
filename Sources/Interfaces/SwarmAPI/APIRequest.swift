internal import Foundation

/// A request to the Docker API, decoded.
struct APIRequest: Sendable {
  let method: String
  /// From the path's prefix, such as `1.24`.
  private(set) var version: String?
  /// The segments after the version prefix, such as `/v1.24`.
  let path: [String]
  let query: [String: String]
  let userAgent: String?
  /// The header `X-Registry-Auth`.
  var registryAuthentication: String?

  init(method: String, target: String, userAgent: String?) {
    func decoded(_ text: Substring) -> String { String(text).removingPercentEncoding ?? String(text) }

    self.method = method
    self.userAgent = userAgent
    let location = target.prefix { $0 != "?" }
    // A proxy may send the absolute form, with scheme and host.
    var path = decoded(location).split(separator: "/").dropFirst(location.hasPrefix("/") ? 0 : 2)
    if let first = path.first, first.hasPrefix("v"),
      first.dropFirst().allSatisfy({ $0.isNumber || $0 == "." })
    {
      version = String(path.removeFirst().dropFirst())
    }
    self.path = path.map(String.init)
    let pairs = target[location.endIndex...].dropFirst().replacing("+", with: " ").split(separator: "&").map {
      pair in
      let name = pair.prefix { $0 != "=" }
      return (decoded(name), decoded(pair[name.endIndex...].dropFirst()))
    }
    query = Dictionary(pairs) { first, _ in first }
  }

  var isRead: Bool { method == "GET" || method == "HEAD" }

  /// Whether it names an API version below this one.
  func precedes(_ other: [Int]) -> Bool {
    version?.split(separator: ".").compactMap { Int($0) }.lexicographicallyPrecedes(other) ?? false
  }

  func flag(_ name: String) -> Bool { ["1", "t", "true"].contains(query[name]?.lowercased()) }
}
