/// `POST /v1/filled-volumes`: the request lists Docker's names of volumes, and the answer those in which the node has
/// files.
public struct VolumeNames: Hashable, Codable, Sendable {
  public static let maximumCount = 1_000

  public var volumes: [String]

  public init(_ volumes: [String]) { self.volumes = volumes }
}
