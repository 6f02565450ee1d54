public import Cluster

/// `POST /v1/filled-volumes`: the request lists Docker's names of volumes, and the answer those in which the node has
/// files.
public struct VolumeNames: Hashable, Codable, Sendable {
  public static let maximumCount = 1_000

  public var volumes: [String]
  /// The volumes that exist with a plugin or a file system of their own. Only the answer has this key.
  public var unreadable: [String]?

  public init(_ volumes: [String]) { self.volumes = volumes }

  public init(answers: [String: VolumeSearch.Answer]) {
    volumes = answers.filter { $1 == .files }.keys.sorted()
    unreadable = answers.filter { $1 == .unreadable }.keys.sorted()
  }

  public func answer(for source: String) -> VolumeSearch.Answer {
    if volumes.contains(source) { return .files }
    return (unreadable ?? []).contains(source) ? .unreadable : .empty
  }
}
