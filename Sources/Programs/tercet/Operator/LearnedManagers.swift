import APIDocuments
import Foundation
import Support

/// The managers as the cluster last listed them, in `managers.json` beside `operator.yaml`. That file stays as its owner
/// wrote it, and counts again once it is edited.
struct LearnedManagers: Codable {
  var cluster: String
  var managers: [NodeEndpoint]

  /// In the order of `operator.yaml`, with new ones last; nil if nothing was learned since that was written.
  static func read(in home: String, of cluster: String, order: [String]) -> [NodeEndpoint]? {
    func modified(_ name: String) -> Date? {
      (try? FileManager.default.attributesOfItem(atPath: "\(home)/\(name)"))?[.modificationDate] as? Date
    }
    guard let own = modified("managers.json"), own >= modified("operator.yaml") ?? .distantFuture,
      let data = FileManager.default.contents(atPath: home + "/managers.json"),
      let learned = try? JSONDecoder().decode(Self.self, from: data), learned.cluster == cluster,
      !learned.managers.isEmpty
    else { return nil }
    return order.compactMap { name in learned.managers.first { $0.name == name } }
      + learned.managers.filter { !order.contains($0.name) }
  }

  /// A read-only directory, as in CI, is no error.
  func save(in home: String) {
    try? AtomicFile(home + "/managers.json", draft: .perProcess).write(
      Array(JSON.text(self).utf8), mode: 0o600)
  }
}
