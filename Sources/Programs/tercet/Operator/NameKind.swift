import APIDocuments
import Cluster
import Spelling

/// The kinds of names that commands look up, suggest and complete.
enum NameKind: String, CaseIterable {
  case stack, service, database, node

  /// An error lists at most this many names.
  private static let listedNames = 10

  func names(in status: ClusterStatus) -> [String] {
    switch self {
    case .stack: status.stacks
    case .service: status.services.map(\.name)
    case .database: status.databases.map(\.name)
    case .node: status.nodes.map(\.name)
    }
  }

  /// The error for a name that is not among the known ones.
  func failure(for name: String, among known: [String]) -> CommandFailure {
    let hint =
      Self.question(about: name, among: known)
      ?? (known.count > Self.listedNames
        ? "see `tercet \(listingCommand)`"
        : "the cluster has \(known.isEmpty ? "none" : known.joined(separator: ", "))")
    return CommandFailure(.error, "there is no \(rawValue) \(name); \(hint)")
  }

  /// A question such as "did you mean shop/web?"; nil if no name is similar. A service also matches without
  /// its stack.
  static func question(about name: String, among known: [String]) -> String? {
    let services = known.filter { ServiceName($0)?.service == name }
    let similar = services.isEmpty ? Suggestion.nearest(to: name, among: known).map { [$0] } : services
    return similar.map { "did you mean \($0.prefix(3).joined(separator: " or "))?" }
  }

  private var listingCommand: String {
    switch self {
    case .stack: "ls"
    case .service: "ps"
    case .database: "db ls"
    case .node: "node ls"
    }
  }
}

extension ClusterStatus {
  /// - Throws: `CommandFailure` with a suggestion, unless the cluster has the name.
  func require(_ kind: NameKind, named name: String) throws {
    let known = kind.names(in: self)
    guard known.contains(name) else { throw kind.failure(for: name, among: known) }
  }

  /// - Throws: `CommandFailure` with a suggestion.
  func database(named name: String) throws -> DatabaseStatus {
    if let database = databases.first(where: { $0.name == name }) { return database }
    throw NameKind.database.failure(for: name, among: databases.map(\.name))
  }
}
