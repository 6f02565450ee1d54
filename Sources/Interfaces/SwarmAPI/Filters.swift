internal import Foundation
internal import NIOHTTP1

/// The `filters` parameter of a list. An object must match every filter: all values of a label filter, and one
/// value of any other.
struct Filters {
  private let values: [String: [String]]

  /// Reads both of Docker's forms: `{"name":{"web":true}}` and `{"name":["web"]}`.
  ///
  /// - Parameter allowed: nil allows all.
  init(_ request: APIRequest, allowed: [String]?) throws(APIError) {
    let data = Data((request.query["filters"] ?? "").utf8)
    if data.isEmpty {
      values = [:]
    } else if let sets = try? JSONDecoder().decode([String: [String: Bool]].self, from: data) {
      values = sets.mapValues { Array($0.keys) }
    } else if let lists = try? JSONDecoder().decode([String: [String]].self, from: data) {
      values = lists
    } else {
      throw APIError(.badRequest, #"invalid filters: expected JSON such as {"name":["web"]}"#)
    }
    if let allowed, let unknown = values.keys.sorted().first(where: { !allowed.contains($0) }) {
      throw APIError(
        .badRequest, "invalid filter '\(unknown)': use one of \(allowed.joined(separator: ", "))")
    }
  }

  subscript(name: String) -> [String] { values[name] ?? [] }

  func accepts(_ name: String, where matches: (String) -> Bool) -> Bool {
    self[name].isEmpty || self[name].contains(where: matches)
  }

  func accepts(_ name: String, _ value: String) -> Bool { accepts(name) { $0.lowercased() == value } }

  func accepts(_ name: String, prefixOf value: @autoclosure () -> String) -> Bool {
    self[name].isEmpty || self[name].contains(where: value().hasPrefix)
  }

  func accepts(_ name: String, labels: [String: String]) -> Bool {
    self[name].allSatisfy { filter in
      let parts = filter.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
        String.init)
      return parts.count == 1 ? labels[parts[0]] != nil : labels[parts[0]] == parts[1]
    }
  }
}
