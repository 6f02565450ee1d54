/// `POST /v1/missing-paths`: the request lists absolute paths, and the answer those that the node lacks.
public struct HostPaths: Hashable, Codable, Sendable {
  public static let maximumCount = 100

  public var paths: [String]

  public init(_ paths: [String]) { self.paths = paths }
}
